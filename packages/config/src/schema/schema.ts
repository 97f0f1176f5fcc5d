// The parts from which the schema of reknit.yaml is built.
//
// Each part has a valibot schema, its `shape`. It validates the scalars, and the JSON schema and the field reference are generated
// from it. Maps and lists are walked here, because valibot sees plain values: it knows neither positions, nor how a number was
// spelled, nor warnings, and it skips the checks across fields once one field is wrong.
//
// A wrong value is reported and then reads as if it were absent, so that all mistakes are found in one pass. Nothing that was
// read from a file with mistakes may be used.
import type { Action, ReplicationMode } from '@reknit/model';
import * as v from 'valibot';
import type { Field } from '../yaml/reader.js';
import * as stored from './stored-form.js';

/** What a field needs to know of those before it. */
export interface Scope {
  /** The absolute path against which relative paths are resolved. */
  readonly directory: string;
  /** It is told of each path that was resolved against the directory, with its place in the file. */
  readonly onPath?: ((place: string, path: string) => void) | undefined;
  readonly hasTls?: boolean;
  /** The hosts of the fleet. They are absent if this machine is the only one. */
  readonly hasExistingEtcd?: boolean;
  readonly fleetHosts?: readonly string[] | undefined;
  /** The `host:port` of each host's agent. */
  readonly fleetAddresses?: Readonly<Record<string, string>> | undefined;
  /** It is present if the component's kind has a primary and replicas. */
  readonly replicationSupport?:
    | {
        readonly modes: readonly [ReplicationMode, ...ReplicationMode[]];
        readonly asyncRestartForMs: number;
        readonly hasSentinel?: boolean;
        readonly hasContinuousBackup?: boolean;
      }
    | undefined;
  readonly isWatching?: boolean;
  /** The names of all components, for the sections that follow them. They are unknown if the watch finds more. */
  readonly componentNames?: readonly string[];
  readonly component?: string;
  readonly instances?: number | undefined;
  readonly hasPorts?: boolean;
  readonly sparePorts?: number;
  /** The hosts on which the component may run. */
  readonly hosts?: readonly string[] | undefined;
  readonly canReload?: boolean;
  /** The repair actions that the component's kind adds. */
  readonly kindActions?: readonly Action[];
  /** The URL of a probe. */
  readonly url?: string | undefined;
}

export type Read<Value> = (field: Field, scope: Scope) => Value | undefined;

export interface Schema<Value> {
  /** Completes "expected …". */
  readonly expected: string;
  /** What may be written. */
  readonly shape: v.GenericSchema;
  /** What `read` gives, as an agent checks it. Without this any value passes. */
  readonly stored?: stored.Form | undefined;
  /** Returns undefined if the field is absent or wrong. */
  readonly read: Read<Value>;
}

export type Output<Of> = Of extends Schema<infer Value> ? Value : never;

interface EntryOptions<Value, Name = string | undefined, Default = unknown, Required = true | string> {
  /** The name of the value in the result, if it is not the key. */
  readonly as?: Name;
  /** It is written as in the file. */
  readonly default?: Default;
  /** The map is wrong without it. A text replaces the schema's `expected`. */
  readonly required?: Required;
  /** What `key:` without a value means, if not the same as no key. With `drop`, the map is left out with a warning. */
  readonly ifEmpty?: 'refuse' | 'drop';
  /** Tells the later fields of the same map, and all below them. */
  readonly provides?: (value: Value | undefined, map: Field, scope: Scope) => Partial<Scope>;
}

/** One field of a map. */
export interface Entry<Value = unknown, Name = unknown, IsAlways = boolean> {
  readonly name: Name;
  readonly isAlways: IsAlways;
  readonly storedFields: (key: string) => v.ObjectEntries;
  readonly shapes: (key: string) => v.ObjectEntries;
  readonly read: (map: Field, key: string, scope: Scope) => { readonly value: Value | undefined; readonly scope: Scope };
}

export type Entries = Readonly<Record<string, Entry>>;

type NameOf<Of extends Entry, Key> = Of['name'] extends string ? Of['name'] : Key;
type ValueOf<Of> = Of extends Entry<infer Value> ? Value : never;
type Flat<Of> = { [Key in keyof Of]: Of[Key] } & {};

/** The result of a map. A value that is absent has no key, so a new optional field changes no existing configuration. */
export type Values<Of extends Entries> = Flat<
  { readonly [Key in keyof Of as Of[Key]['isAlways'] extends true ? NameOf<Of[Key], Key> : never]: ValueOf<Of[Key]> } & {
    readonly [Key in keyof Of as Of[Key]['isAlways'] extends true ? never : NameOf<Of[Key], Key>]?: ValueOf<Of[Key]>;
  }
>;

/** @param description is shown by editors and in the field reference */
export function field<
  Value,
  const Name extends string | undefined = undefined,
  Default = never,
  Required extends true | string = never,
>(
  schema: Schema<Value>,
  description: string,
  options?: EntryOptions<Value, Name, Default, Required>,
): Entry<Value, NoInfer<Name>, [Default | Required] extends [never] ? false : true>;
export function field<Value>(schema: Schema<Value>, description: string, options: EntryOptions<Value> = {}): Entry<Value> {
  const { as, default: fallback, required, ifEmpty, provides } = options;
  const shape = required === undefined ? v.optional(schema.shape, fallback) : v.union([schema.shape]);
  const form = schema.stored ?? v.unknown();
  return {
    name: as,
    // A field with a default may be younger than the version that has stored the map.
    storedFields: (key) => ({ [as ?? key]: required === undefined ? v.optional(form) : form }),
    isAlways: required !== undefined || fallback !== undefined,
    shapes: (key) => ({ [key]: v.pipe(shape, v.description(description)) }),
    read(map, key, scope) {
      const given = map.get(key);
      const needsValue = map.has(key) && ifEmpty !== undefined ? ifEmpty === 'refuse' : required !== undefined;
      if (needsValue && !given.isPresent) given.wrong(typeof required === 'string' ? required : schema.expected);
      if (ifEmpty === 'drop' && map.has(key) && !given.isPresent) given.warn(`is empty, so ${map.path} is ignored`);
      let value = schema.read(given, scope);
      if (value === undefined && fallback !== undefined) value = schema.read(given.withValue(fallback), scope);
      return { value, scope: provides === undefined ? scope : { ...scope, ...provides(value, map, scope) } };
    },
  };
}

/** Some fields of a map, which give one value together. */
export interface Group<Value> {
  readonly shapes: v.ObjectEntries;
  readonly stored?: stored.Form | undefined;
  readonly read: Read<Value>;
}

/** @param check compares fields with each other. It runs even if some are wrong. */
export function group<Of extends Entries>(
  entries: Of,
  check?: (values: Partial<Values<Of>>, map: Field, scope: Scope) => void,
): Group<Values<Of>> {
  return {
    shapes: Object.assign({}, ...Object.entries(entries).map(([key, entry]) => entry.shapes(key))),
    stored: stored.object(Object.assign({}, ...Object.entries(entries).map(([key, entry]) => entry.storedFields(key)))),
    read(map, outer) {
      const values: Record<string, unknown> = {};
      let scope = outer;
      let isComplete = true;
      for (const [key, entry] of Object.entries(entries)) {
        const read = entry.read(map, key, scope);
        scope = read.scope;
        if (read.value !== undefined) values[String(entry.name ?? key)] = read.value;
        else if (entry.isAlways) isComplete = false;
      }
      check?.(values as Partial<Values<Of>>, map, scope);
      return isComplete ? (values as Values<Of>) : undefined;
    },
  };
}

/** Puts the fields of a group into a map, and their value under one name. */
export const inline = <Value>({ shapes, read }: Group<Value>): Entry<Value, undefined, false> => ({
  name: undefined,
  isAlways: false,
  shapes: () => shapes,
  storedFields: () => ({}),
  read: (map, _key, scope) => ({ value: read(map, scope), scope }),
});

/** A map with the given fields and no others. */
export function map<Of extends Entries>(
  expected: string,
  entries: Of,
  check?: (values: Partial<Values<Of>>, map: Field, scope: Scope) => void,
): Schema<Values<Of>> {
  const fields = group(entries, check);
  const schema = anyMap(expected, v.strictObject(fields.shapes), (given, scope) => {
    const values = fields.read(given, scope);
    given.refuseUnknown();
    return values;
  });
  return storedAs(fields.stored, schema);
}

export const storedAs = <Value>(form: stored.Form | undefined, schema: Schema<Value>): Schema<Value> => ({
  ...schema,
  stored: form,
});

/** A map whose keys `read` checks. */
export const anyMap = <Value>(expected: string, shape: v.GenericSchema, read: Read<Value>): Schema<Value> => ({
  expected,
  shape,
  read: (given, scope) => (given.isMap ? read(given, scope) : given.isPresent ? given.wrong(expected) : undefined),
});

/** A list. Items that are wrong or empty are left out. `min` is only for editors, because each list has its own message for it. */
export function list<Value>(
  expected: string,
  item: Schema<Value>,
  { min, max, noun = 'entries' }: { readonly min?: number; readonly max?: number; readonly noun?: string } = {},
): Schema<readonly Value[]> {
  const limits = [...(min === undefined ? [] : [v.minLength(min)]), ...(max === undefined ? [] : [v.maxLength(max)])];
  return {
    expected,
    shape: v.pipe(v.array(item.shape), ...(limits as [])),
    stored: stored.list(item.stored ?? v.unknown()),
    read(given, scope) {
      if (!given.isList) return given.isPresent ? given.wrong(expected) : undefined;
      if (given.items.length > (max ?? Number.POSITIVE_INFINITY))
        given.fail(`has ${given.items.length} ${noun}: expected ${max} at the most`);
      return given.items
        .slice(0, max)
        .map((each) => item.read(each, scope))
        .filter((value) => value !== undefined);
    },
  };
}

/** A value with several forms. `other` reads whatever has no form of its own. It is stored as the map, or else as the list. */
export function either<Value>(forms: {
  readonly other: Schema<Value>;
  readonly list?: Schema<Value>;
  readonly map?: Schema<Value>;
}): Schema<Value> {
  return {
    expected: forms.other.expected,
    stored: (forms.map ?? forms.list)?.stored,
    shape: v.union(Object.values(forms).map(({ shape }) => shape)),
    read: (given, scope) => ((given.isMap ? forms.map : given.isList ? forms.list : undefined) ?? forms.other).read(given, scope),
  };
}

export const oneOrMany = <Value>(item: Schema<Value>, limits: { readonly min?: number } = {}): Schema<readonly Value[]> =>
  either<readonly Value[]>({ other: convert(item, (value) => [value]), list: list('a list', item, limits) });

/** A map, or only the value of its field `key`, which has the schema `short`. */
export const shorthand = <Value>(key: string, short: Schema<unknown>, long: Schema<Value>): Schema<Value> =>
  either({
    other: {
      ...short,
      read: (given, scope) => (given.isPresent ? long.read(given.withEntries([[key, given]]), scope) : undefined),
    },
    map: long,
  });

type FormChange = (form: stored.Form | undefined) => stored.Form | undefined;

/** Converts a value that was read without a mistake. @param changeForm gives the stored form of the result */
export function convert<Value, Result>(
  schema: Schema<Value>,
  change: (value: Value, field: Field, scope: Scope) => Result | undefined,
  changeForm?: FormChange,
): Schema<Result>;
export function convert<Value, Result>(
  schema: Group<Value>,
  change: (value: Value, field: Field, scope: Scope) => Result | undefined,
  changeForm?: FormChange,
): Group<Result>;
export function convert<Value, Result>(
  schema: Pick<Schema<Value>, 'read' | 'stored'>,
  change: (value: Value, field: Field, scope: Scope) => Result | undefined,
  changeForm?: FormChange,
): Pick<Schema<Result>, 'read' | 'stored'> {
  return {
    ...schema,
    stored: changeForm?.(schema.stored),
    read(given, scope) {
      const value = schema.read(given, scope);
      return value === undefined ? undefined : change(value, given, scope);
    },
  };
}

/** Checks or normalises a value, which keeps its stored form. */
export const refine = <Value>(
  schema: Schema<Value>,
  change: (value: Value, field: Field, scope: Scope) => NoInfer<Value> | undefined,
): Schema<Value> => convert(schema, change, (form) => form);

/** Refuses an item of a list that has no value. */
export const notEmpty = <Value>(schema: Schema<Value>, expected: string = schema.expected): Schema<Value> => ({
  ...schema,
  read: (given, scope) => (given.isPresent ? schema.read(given, scope) : given.wrong(expected)),
});

export const unlessEmpty = <Value extends object>(value: Value): Value | undefined =>
  Object.keys(value).length === 0 ? undefined : value;

/** Reads an empty list or map as absent. */
export const omitEmpty = <Value extends object>(schema: Schema<Value>): Schema<Value> => refine(schema, unlessEmpty);

/** Adds keywords to the JSON schema, for rules that code checks. */
export const withKeywords = <Value>(schema: Schema<Value>, keywords: Readonly<Record<string, unknown>>): Schema<Value> => ({
  ...schema,
  shape: v.pipe(v.union([schema.shape]), v.metadata(keywords)),
});

/** Makes it one definition of the JSON schema and one section of the field reference, however often it is used. */
export const named = <Value>(name: string, schema: Schema<Value>): Schema<Value> => ({
  ...schema,
  shape: v.pipe(v.union([schema.shape]), v.title(name)),
});

/** Puts these keys first. Agents compare declarations as JSON texts, so the order must stay as released versions wrote it. */
export const inOrder = <Value extends object>(value: Value, ...first: readonly (keyof Value)[]): Value => ({
  ...Object.fromEntries(first.filter((key) => key in value).map((key) => [key, undefined])),
  ...value,
});

/** Leaves out the keys whose value is undefined. */
export const defined = <Value extends object>(value: Value) =>
  Object.fromEntries(Object.entries(value).filter(([, each]) => each !== undefined)) as {
    readonly [Key in keyof Value]?: Exclude<Value[Key], undefined>;
  };
