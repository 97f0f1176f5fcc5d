// `watch:` asks the agent to find the units and containers of its machine, and to check the machine itself.
import * as v from 'valibot';
import { flag, textOf } from './scalars.js';
import { convert, either, field, map, type Output, omitEmpty, oneOrMany, type Schema } from './schema.js';

const EXPECTED = 'true, or a map such as { ignore: [NAME] }';

const ignored = textOf(
  'the name of a service or a mount point, such as nginx, "runner-*" or /mnt/old',
  v.pipe(v.string(), v.regex(/^[ -~\u00a0-\uffff]{1,255}$/)),
);

export const watchSettings = map(EXPECTED, {
  ignore: field(
    omitEmpty(oneOrMany(ignored)),
    'What the watch leaves out: services by either of their names, mount points and certificates. `*` stands for any text.',
  ),
  handshakes: field(
    flag,
    'With `false` the agent never connects to a local listener to read its certificate. An https probe still warns of its own. The default is `true`.',
  ),
  discover: field(
    flag,
    'With `false` no units and containers are added to the declared components, and the other fields still hold. The default is `true`.',
  ),
});

export type WatchSettings = Output<typeof watchSettings>;

/** Each service that is found becomes a copy of the template, so the agent needs no reader for YAML. */
export type Watch<Component> = WatchSettings & { readonly template: Component };

export function watchOf<Component>(component: Schema<Component>): Schema<Watch<Component>> {
  const short = convert({ ...flag, expected: EXPECTED }, (isOn, given, scope) =>
    isOn ? watchSettings.read(given.withValue({}), scope) : undefined,
  );
  return convert(either({ other: short, map: watchSettings }), (settings, given) => {
    const template = component.read(given.withValue({ unit: 'service' }), { directory: '/', component: 'service' });
    return template && { ...settings, template };
  });
}
