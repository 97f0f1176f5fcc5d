// Draws a deployment and the edits of its reknit.yaml from a seed. Pure.
import { Prng } from '@reknit/runtime/simulated';
import type { VirtualWorld } from '../virtual/virtual-world.js';
import { pick } from '../walk.js';
import { HOSTS, type Host, type Plan } from '../world.js';
import { HOST_LISTS, OF_DATABASE, OF_FILE, OF_PROGRAM, OUTWARD } from './fields.js';

type Tree = Record<string, unknown>;
export type Declared = Tree & { hosts?: string[]; instances?: number; replication?: Tree };
export type File = Tree & { components: Record<string, Declared> };

export interface Edit {
  readonly text: string;
  readonly file: File;
  /** `fleet` is `apply --fleet`. The others take one host after the other, with `apply` or with `down` and `up -f`. */
  readonly way: 'fleet' | 'apply' | 'up';
  /** The command is typed on the first. */
  readonly hosts: readonly Host[];
  /** It is lost before the edit, and comes back afterwards. */
  readonly lost?: Host | undefined;
  readonly whileDown?: (world: VirtualWorld) => void;
}

export interface EditPlan extends Omit<Plan, 'steps'> {
  readonly first?: (file: File) => void;
  /** Each gets the file that is in force. */
  readonly edits: readonly ((present: File) => Edit)[];
}

const isTree = (value: unknown): value is Tree => typeof value === 'object' && value !== null;
const tableOf = (name: string) => (name === 'db' ? OF_DATABASE : OF_PROGRAM);

function shuffled<Item>(random: Prng, items: readonly Item[]): Item[] {
  const left = [...items];
  return items.map(() => left.splice(random.below(left.length), 1)[0]!);
}

/** An undefined value removes the field. */
function set(file: File, path: string, value: unknown): string {
  const keys = path.split('.');
  let parent: Tree = file;
  for (const key of keys.slice(0, -1)) parent = parent[key] = isTree(parent[key]) ? parent[key] : {};
  parent[keys.at(-1)!] = value;
  return value === undefined ? `remove ${path}` : `set ${path} to ${JSON.stringify(value)}`;
}

const valueAt = (file: File, path: string): unknown =>
  path.split('.').reduce((part: unknown, key) => (isTree(part) ? part[key] : undefined), file);

function fieldsOf({ components }: File): (readonly [string, readonly unknown[]])[] {
  const own = (name: string) => Object.entries(tableOf(name)).map(([key, all]) => [`components.${name}.${key}`, all] as const);
  return [...Object.entries(OF_FILE), ...Object.keys(components).flatMap(own)];
}

const presentFields = (file: File): string[] =>
  fieldsOf(file).flatMap(([path]) => (valueAt(file, path) === undefined ? [] : path));
const programsOf = (file: File): string[] => Object.keys(file.components).filter((name) => name !== 'db');

const PROGRAM: Declared = {
  ...{ driver: 'process', command: ['true'], cwd: '/', instances: 2, ports: 1181, env: { VERSION: 'v1' } },
  detect: [{ tcp: `127.0.0.1:\${port}` }],
};

/** Each changes the file, and says how. */
const KINDS = {
  change(file, random) {
    const [path, values] = pick(random, fieldsOf(file));
    return set(file, path, pick(random, values));
  },
  hosts(file, random) {
    const name = 'db' in file.components && random.chance(0.8) ? 'db' : pick(random, Object.keys(file.components));
    if (file.fleet === undefined) return set(file, `components.${name}.instances`, 1 + random.below(3));
    return set(file, `components.${name}.hosts`, pick(random, HOST_LISTS));
  },
  add: (file) => set(file, 'components.extra', PROGRAM),
  remove(file, random) {
    const components = Object.keys(file.components).map((name) => `components.${name}`);
    return set(file, pick(random, components.length > 1 && random.chance(0.4) ? components : presentFields(file)), undefined);
  },
  rename(file, random) {
    if (programsOf(file).length === 0) return set(file, 'components.extra', PROGRAM);
    const name = pick(random, programsOf(file));
    set(file, `components.new-${name}`, file.components[name]);
    set(file, `components.${name}`, undefined);
    return `rename ${name}`;
  },
  /** The order of these says nothing. */
  reorder(file, random) {
    const paths = [...presentFields(file).filter((path) => /\.(hosts|env|dependsOn|neverPromote)$/.test(path)), 'components'];
    for (const path of paths.filter((each) => each !== 'fleet.hosts' || random.chance(0.5))) {
      const value = valueAt(file, path) as Tree;
      set(
        file,
        path,
        Array.isArray(value) ? shuffled(random, value) : Object.fromEntries(shuffled(random, Object.entries(value))),
      );
    }
    return `reorder: fleet ${Object.keys(valueAt(file, 'fleet.hosts') ?? {})}, db ${file.components.db?.hosts ?? ''}`;
  },
} satisfies Record<string, (file: File, random: Prng) => string>;

const WEIGHTS: Readonly<Record<keyof typeof KINDS, number>> = { change: 10, hosts: 5, add: 1, remove: 2, rename: 1, reorder: 3 };
const DRAWN = Object.entries(WEIGHTS).flatMap(([kind, weight]) =>
  Array<keyof typeof KINDS>(weight).fill(kind as keyof typeof KINDS),
);

function drawEdit(random: Prng, present: File, all: readonly Host[]): Edit {
  const file = structuredClone(present);
  const kind = pick(random, DRAWN);
  const text = KINDS[kind](file, random);
  const hosts = shuffled(random, all);
  const edit = { text, hosts, file: JSON.parse(JSON.stringify(file)) };
  if (all.length === 1) return { ...edit, way: 'apply' };
  // A restart erases the only instance of a database in memory, whatever the file says.
  if (kind === 'reorder' && file.components.db?.hosts?.length !== 1 && random.chance(0.4)) return { ...edit, way: 'up' };
  if ((kind === 'reorder' || text.startsWith('set components.db.hosts')) && random.chance(0.3)) return { ...edit, way: 'apply' };
  return { ...edit, way: 'fleet', lost: kind === 'hosts' && random.chance(0.25) ? hosts.at(-1) : undefined };
}

function drawOutwardEdit(random: Prng, present: File, all: readonly Host[]): Edit {
  const file = structuredClone(present);
  const text = changeOutward(file, random);
  return {
    text,
    hosts: shuffled(random, all),
    file: JSON.parse(JSON.stringify(file)),
    way: all.length === 1 || text.startsWith('set fleet.store') ? 'apply' : 'fleet',
  };
}

function changeOutward(file: File, random: Prng): string {
  const { db } = file.components;
  if (db !== undefined && random.chance(0.1)) {
    set(file, 'components.new-db', db);
    set(file, 'components.db', undefined);
    return 'rename db';
  }
  const name = db === undefined ? programsOf(file)[0] : 'db';
  const [prefix, table] =
    name === undefined || random.chance(0.3) ? ['', OUTWARD.file] : [`components.${name}.`, OUTWARD[db ? 'database' : 'program']];
  const [path, value] = pick(
    random,
    Object.entries(table).flatMap(([key, values]) => values.map((each) => [key, each] as const)),
  );
  return set(file, prefix + path, value);
}

/** Half as many edits of `OUTWARD` follow the `count` others. */
export function drawEdits(seed: number, count: number): EditPlan {
  const random = new Prng(`truth edits ${seed}`);
  const hosts = random.chance(0.75) ? HOSTS : (['a'] as const);
  const workload = pick(random, ['programs', 'redis', 'postgres'] as const);
  const store = hosts.length > 1 && random.chance(0.7) ? 'external' : 'members';
  const [hasProxy, hasProgram] = [random.chance(0.5), random.chance(0.3)];
  const first = (file: File): void => {
    if (workload !== 'programs' && hasProxy) set(file, 'components.db.replication.proxy', 1151);
    if (workload !== 'programs' && hasProgram) set(file, 'components.web', { ...PROGRAM, ports: 1111 });
  };
  const edits = [
    ...Array(count).fill((present: File) => drawEdit(random, present, hosts)),
    ...Array(Math.ceil(count / 2)).fill((present: File) => drawOutwardEdit(random, present, hosts)),
  ];
  return { seed, hosts, store, workload, first, edits };
}
