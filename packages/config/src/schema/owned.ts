// `unit:` and `container:` name a service that systemd or Docker runs, in place of `command:`.
import * as v from 'valibot';
import type { Field } from '../yaml/reader.js';
import { duration, flag, textOf } from './scalars.js';
import { either, field, map, refine } from './schema.js';

/** It stands where a program would. Agents compare declarations as texts, so it stays as 0.7.0 has written it. */
const NO_PROGRAM = '(a unit or a container needs a newer Reknit on this host)';
/** The owner keeps the output, so Reknit needs only a copy of its end. */
const COPY_OF_OUTPUT = { maxSize: '1MiB', keep: 1 };
const OTHER_UNIT_TYPE = /\.(?:socket|timer|target|mount|automount|swap|path|slice|scope|device)$/;

export const unit = refine(
  textOf(
    'the name of a systemd service, such as nginx or postgresql@15-main',
    v.pipe(v.string(), v.regex(/^\w[\w:.\\@-]{0,254}$/)),
  ),
  (name, given) => {
    if (name.endsWith('.timer')) return given.fail(`is "${name}", which runs no program: expected the service that it starts`);
    if (OTHER_UNIT_TYPE.test(name)) return given.fail(`is "${name}", which runs no program: expected a service`);
    if (/@(?:\.service)?$/.test(name)) return given.fail(`is the template "${name}": expected one of its instances`);
    return name.replace(/\.service$/, '');
  },
);

export const container = textOf(
  "a Compose project and service such as shop/web, or a container's name",
  v.pipe(v.string(), v.regex(/^\w[\w.-]{0,254}(?:\/\w[\w.-]{0,254}(?:\/\d{1,4})?)?$/)),
);

/** An upgrade of a package, which may stop its service meanwhile, is over by then. */
const PAGE_AFTER = '5m';

const mustRunSettings = map('true, or a map such as { pageAfter: 10m }', {
  pageAfter: field(duration({ minMs: 1000 }), 'How long it may stay stopped on request before that is paged.', {
    default: PAGE_AFTER,
    as: 'pageAfterMs',
  }),
});

const isTrue = ({ source = '' }: Field): boolean => /^(?:true|yes|on)$/i.test(source);

export const mustRun = either({
  other: {
    ...flag,
    expected: mustRunSettings.expected,
    read(given, scope) {
      if (isTrue(given)) return mustRunSettings.read(given.withEntries([]), scope);
      return !given.isPresent || /^(?:false|no|off)$/i.test(given.source ?? '')
        ? undefined
        : given.wrong(mustRunSettings.expected);
    },
  },
  map: mustRunSettings,
});

const OF_THE_OWNER = ['cwd', 'env', 'user', 'group', 'envFile', 'expandEnv', 'limits', 'restart', 'stop', 'log', 'reload'];
const OF_OWN_PROGRAMS = [
  'oneShot',
  'oncePerFleet',
  'schedule',
  'whenCutOff',
  'proxy',
  'upstreams',
  'rollout',
  'replication',
  'backup',
];
const ACTIONS_OF_OWN_PROGRAMS = /^(?:stop|fence|relocate|roll-?back)$/i;

/** Returns the component with what the common fields need, and without the fields that it has refused. */
export function asOwned(given: Field): Field {
  const [kind, second] = ['unit', 'container'].filter((name) => given.has(name));
  if (kind === undefined && given.has('mustRun'))
    given.failAt(
      'mustRun',
      'applies only to a unit or a container, because Reknit keeps its own programs running anyway: remove it',
    );
  if (kind === undefined) return given;
  const [owner, place] = kind === 'unit' ? ['systemd', 'the unit'] : ['Docker', "the container's definition"];
  const refusals = new Map<string, string>([
    ...[second, 'command', 'driver'].map((name) => [name ?? '', `${kind}:  names what runs; keep one of them`] as const),
    ...OF_THE_OWNER.map((name) => [name, `${owner} runs it; set that in ${place}`] as const),
    ...OF_OWN_PROGRAMS.map((name) => [name, `${owner} runs it; remove this field, or declare a  command:`] as const),
    ['instances', 'it is one service on each of its hosts; declare a component for each further one'],
  ]);
  for (const [name, why] of refusals) if (given.has(name)) given.failAt(name, `cannot be combined with ${kind}, because ${why}`);
  if (!given.get(kind).isPresent) given.failAt(kind, `is empty: expected ${(kind === 'unit' ? unit : container).expected}`);
  refuseStartsAndStops(given, `${owner} runs it`);
  const recover = given.get('recover');
  const hasMode = recover.isPresent && (!recover.isMap || recover.get('mode').isPresent);
  const declared = given.get('mustRun');
  const mode = given.withValue(declared.isMap || isTrue(declared) ? 'active' : 'observe');
  const added: Readonly<Record<string, Field>> = {
    command: given.withValue([NO_PROGRAM]),
    log: given.withValue(COPY_OF_OUTPUT),
    recover: hasMode ? recover : recover.withEntries([...entriesOf(recover), ['mode', mode]]),
  };
  return given.withEntries([...entriesOf(given).filter(([name]) => !refusals.has(name)), ...Object.entries(added)]);
}

const entriesOf = (map: Field): readonly (readonly [string, Field])[] => map.names.map((name) => [name, map.get(name)]);

function refuseStartsAndStops(given: Field, because: string): void {
  const hooks = given.get('hooks');
  for (const name of ['beforeStart', 'afterStop'].filter((each) => hooks.has(each)))
    hooks.failAt(name, `would never run, because ${because}: remove it`);
  const rungs = given.get('recover').get('ladder').items;
  for (const step of rungs.flatMap((rung) => (rung.isList ? rung.items : [rung])))
    if (ACTIONS_OF_OWN_PROGRAMS.test(step.source ?? ''))
      step.fail(`is "${step.source}", but ${because}: expected wait, restart, run or page`);
}
