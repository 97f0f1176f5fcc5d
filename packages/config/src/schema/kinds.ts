// Reads a component of any kind. The kind reads its own fields, and gives defaults for the fields that every component has.
import type { Action } from '@reknit/model';
import type { Field } from '../yaml/reader.js';
import { type ComponentFields, componentFields, DEFAULT_DRIVER } from './component.js';
import { checkKindFields } from './kind-values.js';
import { asOwned } from './owned.js';
import { didYouMean, text } from './scalars.js';
import { anyMap, field, named, type Schema, type Scope } from './schema.js';

export interface FieldProblem {
  /** The keys that lead from the component to the wrong value. */
  readonly path: readonly (string | number)[];
  readonly message: string;
}

/** The kinds that `driver:` can name. `@reknit/programs` implements this. */
export interface Kinds<Component> {
  readonly builtIn: readonly string[];
  expand(request: {
    readonly driver: string;
    readonly name: string;
    readonly directory: string;
    readonly fields: Readonly<Record<string, unknown>>;
  }):
    | { readonly ok: false; readonly problems: readonly FieldProblem[] }
    | {
        readonly ok: true;
        readonly ownFields: readonly string[];
        readonly defaults: Readonly<Record<string, unknown>>;
        readonly actions: readonly Action[];
        readonly replication?: Scope['replicationSupport'];
        complete(component: ComponentFields): Component;
      };
}

export function componentOf<Component>({ builtIn, expand }: Kinds<Component>): Schema<Component> {
  const driverField = field(text(builtIn.join(', ')), '', { required: true, ifEmpty: 'drop' });
  // An empty `driver:` does not get the default, because released versions leave such a component out.
  const driverIn = (given: Field, scope: Scope): string | undefined =>
    given.has('driver') ? driverField.read(given, 'driver', scope).value : DEFAULT_DRIVER;
  return named(
    'component',
    anyMap(componentFields.expected, componentFields.shape, (declared, scope) => {
      const given = asOwned(declared);
      const written = driverIn(given, scope);
      if (written === undefined) return undefined;
      const driver = builtIn.find((name) => name === written.toLowerCase()) ?? written;
      const fields = given.plain('value') as Readonly<Record<string, unknown>>;
      const kind = expand({ driver, name: scope.component ?? '', directory: scope.directory, fields });
      if (!kind.ok) {
        for (const { path, message } of kind.problems) {
          const place = path.reduce(below, given);
          place.fail(path[0] === 'driver' ? message + didYouMean(place, builtIn) : message);
        }
        return undefined;
      }
      checkKindFields(given, kind.ownFields, { isBuiltIn: builtIn.includes(driver) });
      if (kind.replication !== undefined && given.get('command').isPresent)
        given.get('command').fail('cannot be set, because a database must start read-only: use  bin:  and  settings:');
      // A mistake in a default is reported at `driver:`.
      const defaults = Object.entries(kind.defaults).map(
        ([name, value]) => [name, given.get('driver').withValue(value)] as const,
      );
      // Kinds could have a `proxy` of their own before components had one, and it keeps that meaning.
      const stated = given.names
        .filter((name) => name !== 'proxy' || !kind.ownFields.includes(name))
        .filter((name) => given.get(name).isPresent || !Object.hasOwn(kind.defaults, name));
      const merged = given.withEntries([...defaults, ...stated.map((name) => [name, given.get(name)] as const)]);
      for (const name of kind.ownFields) merged.get(name);
      const component = componentFields.read(merged, {
        ...scope,
        kindActions: kind.actions,
        replicationSupport: kind.replication,
      });
      return component && kind.complete(component);
    }),
  );
}

const below = (place: Field, key: string | number): Field =>
  typeof key === 'number' ? (place.items[key] ?? place) : place.get(key);
