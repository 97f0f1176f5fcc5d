// These tests enforce what neither the compiler nor the linter knows: the floors of the packages, that only the outermost ones choose
// the platform, and that no files import each other in a cycle, even for types alone. purity.test.ts covers the linter's rules.

import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { PACKAGE_FOLDER, packageFolders } from '../packages/cli/bin/package-folders.mjs';

const root = join(import.meta.dirname, '..');
const architecture = readFileSync(join(root, 'ARCHITECTURE.md'), 'utf8');

/**
 * A package imports only from lower floors; packages of one floor do not know each other. ARCHITECTURE.md says which stands
 * where: the page is the rule, so the two cannot differ.
 */
const floors: ReadonlyMap<string, number> = new Map(
  [...architecture.matchAll(/^\| (\d+) \| `(?:\w+\/)?([\w-]+)`(?: \(published as `(\w+)`\))?/gm)].map(
    ([, floor, name, published]) => [published ?? name!, Number(floor)],
  ),
);
/** Entry points that touch the platform; only the outermost packages choose them. */
const platformEntries = ['runtime/node', 'mvcc/lmdb', 'mvcc/copy-thread', 'grpc/node', 'grpc/node-http2', 'grpc/framed'];
const outermost = ['host', 'operations', 'drill', 'reknit'];

interface Package {
  readonly name: string;
  readonly dependencies: readonly string[];
  readonly exports: readonly string[];
  readonly references: readonly string[];
}
interface Source {
  readonly package: string;
  readonly path: string;
  readonly text: string;
}

/** Not a number for a package without a floor: every comparison with it fails, and it is reported. */
const floorOf = (name: string): number => floors.get(name) ?? Number.NaN;
const shortName = (name: string): string => name.replace('@reknit/', '');
const isOurs = (name: string): boolean => /^(@reknit\/|reknit$)/.test(name);

const importsOf = (text: string): readonly string[] =>
  [...text.matchAll(/^(?:import|(?:import|export)\b[^'";=/]*?\bfrom) ['"]([^'"]+)['"]|\bimport\(\s*['"]([^'"]+)['"]/gm)].map(
    (found) => found[1] ?? found[2]!,
  );

function layering(all: readonly Package[]): readonly string[] {
  return all.flatMap(({ name, dependencies, references }) => [
    ...(Number.isNaN(floorOf(name)) ? [`${name} stands on no floor`] : []),
    ...dependencies.filter((other) => !(floorOf(other) < floorOf(name))).map((other) => `${name} must not depend on ${other}`),
    ...dependencies
      .filter((other) => !references.includes(other))
      .map((other) => `tsconfig of ${name} lacks a reference to ${other}`),
    ...references
      .filter((other) => !dependencies.includes(other))
      .map((other) => `package.json of ${name} lacks a dependency on ${other}`),
  ]);
}

/** The first file of a process of its own has nobody above it. */
const isProgram = ({ path }: Source): boolean => path.endsWith('-program.ts');

function forbiddenImports(files: readonly Source[], all: readonly Package[]): readonly string[] {
  const violation = (source: Source, target: string): string | undefined => {
    if (target.startsWith('.')) return escapes(source.path, target) ? 'leaves its package' : undefined;
    if (!isOurs(target)) return undefined;
    const [, name, entry] = /^(?:@reknit\/)?([^/]+)(\/.+)?$/.exec(target)!;
    const owner = all.find((one) => one.name === source.package)!;
    if (!owner.dependencies.includes(name!)) return 'is not among its dependencies';
    if (!all.find((one) => one.name === name)?.exports.includes(`.${entry ?? ''}`)) return 'is no public entry point';
    if (platformEntries.includes(`${name}${entry}`) && !outermost.includes(owner.name) && !isProgram(source))
      return 'chooses the platform below the host';
    if (target === '@reknit/runtime/proc' && !source.path.startsWith('packages/drivers/')) return 'is for the drivers only';
    return undefined;
  };
  return files.flatMap((source) =>
    importsOf(source.text).flatMap((target) => {
      const reason = violation(source, target);
      return reason === undefined ? [] : [`${source.path} imports ${target}: ${reason}`];
    }),
  );
}

const homeOf = (path: string): string | undefined => PACKAGE_FOLDER.exec(path)?.[0];
const escapes = (path: string, target: string): boolean => !join(path, '..', target).startsWith(`${homeOf(path)}/src/`);

const CLUSTER = 'packages/operations/src/cluster/';
/** The folders of operations on a cluster, as the README of `operations` orders them. */
const clusterOrder: readonly string[] = [
  ...readFileSync(join(root, 'packages/operations/README.md'), 'utf8').matchAll(/^\| `cluster\/([\w-]+)` \|/gm),
].map(([, folder]) => folder!);
const clusterFolderOf = (path: string): string => path.slice(CLUSTER.length).split('/')[0]!;

function importsOfLaterFolders(files: readonly Source[]): readonly string[] {
  const rankOf = (path: string): number => (path.startsWith(CLUSTER) ? clusterOrder.indexOf(clusterFolderOf(path)) : -1);
  return files.flatMap(({ path, text }) =>
    importsOf(text)
      .filter((target) => target.startsWith('.') && rankOf(join(path, '..', target)) > rankOf(path))
      .map((target) => `${path} imports ${target}`),
  );
}

/** Returns a path for each import that closes a cycle. Imports of types count too. */
function cycles(files: readonly Source[]): readonly string[] {
  const paths = new Set(files.map(({ path }) => path));
  const sourceOf = (module: string): string => module.replace(/\.js$/, paths.has(module.replace(/js$/, 'tsx')) ? '.tsx' : '.ts');
  const targets = new Map(
    files.map(({ path, text }) => [
      path,
      importsOf(text)
        .filter((target) => target.startsWith('.'))
        .map((target) => sourceOf(join(path, '..', target))),
    ]),
  );
  const finished = new Set<string>();
  const visit = (path: string, trail: readonly string[]): readonly string[] => {
    if (trail.includes(path)) return [[...trail.slice(trail.indexOf(path)), path].join(' → ')];
    if (finished.has(path)) return [];
    const found = (targets.get(path) ?? []).flatMap((target) => visit(target, [...trail, path]));
    finished.add(path);
    return found;
  };
  return files.flatMap(({ path }) => visit(path, []));
}

interface Manifest {
  readonly name: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly exports?: Readonly<Record<string, unknown>>;
}
const readJson = <T>(path: string): T => JSON.parse(readFileSync(path, 'utf8'));
const manifestOf = (folder: string): Manifest => readJson<Manifest>(join(folder, 'package.json'));

/** A reference may lead to a project inside a package: its adapter folder. */
const packageFolderOf = (path: string): string => join(root, homeOf(`${relative(root, path)}/`)!);

const folders = packageFolders(root);

const packages: readonly Package[] = folders.map((home) => {
  const folder = join(root, home);
  const manifest = manifestOf(folder);
  const { references = [] } = readJson<{ references?: { path: string }[] }>(join(folder, 'tsconfig.json'));
  return {
    name: shortName(manifest.name),
    dependencies: Object.keys(manifest.dependencies ?? {})
      .filter(isOurs)
      .map(shortName),
    exports: Object.keys(manifest.exports ?? {}),
    references: [...new Set(references.map(({ path }) => shortName(manifestOf(packageFolderOf(join(folder, path))).name)))],
  };
});

const sources: readonly Source[] = folders.flatMap((home, at) =>
  readdirSync(join(root, home, 'src'), { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.tsx?$/.test(file))
    .map((file) => join(home, 'src', file))
    .map((path) => ({ package: packages[at]!.name, path, text: readFileSync(join(root, path), 'utf8') })),
);

test('packages depend on lower floors only, and the compiler builds them in that order', () => {
  expect(layering(packages)).toEqual([]);
});

test('sources import declared packages by their public entry points, and only the outermost choose the platform', () => {
  expect(forbiddenImports(sources, packages)).toEqual([]);
});

test('no sources import each other in a cycle, not even for types', () => {
  expect(cycles(sources)).toEqual([]);
  const file = (name: string, text: string): Source => ({ package: 'store', path: `src/${name}.ts`, text });
  const files = [file('a', "import { b } from './b.js';"), file('b', "import type { A } from './a.js';")];
  expect(cycles(files)).toEqual(['src/a.ts → src/b.ts → src/a.ts']);
});

test('each folder of the operations on a cluster is listed, and imports only from earlier ones, even for types', () => {
  const files = sources.filter(({ path }) => path.startsWith(CLUSTER) && path !== `${CLUSTER}index.ts`);
  expect(new Set(files.map(({ path }) => clusterFolderOf(path)))).toEqual(new Set(clusterOrder));
  expect(importsOfLaterFolders(files)).toEqual([]);
  const [first, second, third] = clusterOrder;
  const path = `${CLUSTER}${second}/a.ts`;
  const text = `import { b } from '../${first}/b.js';\nimport type { C } from '../${third}/c.js';`;
  expect(importsOfLaterFolders([{ package: 'operations', path, text }])).toEqual([`${path} imports ../${third}/c.js`]);
});

test('drivers open and change the files of other users only through guarded-fs.ts', () => {
  // These work in /proc, in /sys, or on files of the agent itself.
  const ofAgent =
    /\/(proc-inspect|cgroup-limits|cgroups|command-output|listeners|proc-table|module-main|descriptors|examiner)\.ts$/;
  const harmless = /^(type \w+|constants|(access|exists|f?stat|statfs|readlink|close|read|ftruncate)(Sync)?)$/;
  const namesFrom = (text: string, module: string): readonly string[] =>
    [...text.matchAll(new RegExp(`^import (?!type)([^;]+) from '${module}'`, 'gm'))].flatMap(
      ([, names]) => names!.match(/\w[\w ]*\w/g) ?? [],
    );
  const raw = sources
    .filter(
      ({ path }) =>
        /drivers\/(postgres|redis|databases|launch|kinds|examine|\w+\/src\/(process|processes|probes|kinds))\/|\/(logs\/log-file|bundle\/collection)\.ts/.test(
          path,
        ) && !ofAgent.test(path),
    )
    .flatMap(({ path, text }) => {
      const ofProc = /\/(postgres|redis)\//.test(path) ? namesFrom(text, '@reknit/linux') : [];
      return [
        ...namesFrom(text, 'node:fs(?:/promises)?').filter((name) => !harmless.test(name)),
        ...ofProc.filter((name) => /^(readText|listDirectory)/.test(name)),
      ].map((name) => `${path}: ${name}`);
    });
  // The rotation passes it only open files.
  expect(raw).toEqual(['packages/drivers/programs/src/process/rotate.ts: writeFile']);
});

test('no source imports the rig, so it is not published', () => {
  expect(sources.filter(({ text }) => /'[@.]\S*\/rig[/']/.test(text)).map(({ path }) => path)).toEqual([]);
});

test('no source switches a rule of purity off', () => {
  const excused =
    /biome-ignore(-all|-start)? lint\/(style\/noRestricted|nursery\/noJsRestricted|correctness\/noNodejs|suspicious\/noImportCycles)/;
  expect(sources.filter(({ text }) => excused.test(text)).map(({ path }) => path)).toEqual([]);
});

test('each rule of the floors can be broken', () => {
  const entry = { exports: ['.'], references: [] as string[] };
  const store: Package = { ...entry, name: 'store', dependencies: ['runtime', 'engine'], references: ['runtime', 'wal'] };
  const runtime: Package = { ...entry, name: 'runtime', dependencies: ['wal'], exports: ['.', './node'] };
  expect(layering([store, runtime, { ...entry, name: 'cellar', dependencies: [] }])).toEqual([
    'store must not depend on engine',
    'tsconfig of store lacks a reference to engine',
    'package.json of store lacks a dependency on wal',
    'runtime must not depend on wal',
    'tsconfig of runtime lacks a reference to wal',
    'cellar stands on no floor',
  ]);
  const text = ['../../wal/src/x.js', '@reknit/wal', '@reknit/runtime/src/clock.js', '@reknit/runtime/node', './fine.js']
    .map((target) => `import {\n  a,\n} from '${target}';\n`)
    .join('');
  expect(forbiddenImports([{ package: 'store', path: 'packages/store/store/src/a.ts', text }], [store, runtime])).toEqual([
    'packages/store/store/src/a.ts imports ../../wal/src/x.js: leaves its package',
    'packages/store/store/src/a.ts imports @reknit/wal: is not among its dependencies',
    'packages/store/store/src/a.ts imports @reknit/runtime/src/clock.js: is no public entry point',
    'packages/store/store/src/a.ts imports @reknit/runtime/node: chooses the platform below the host',
  ]);
});

test('commands do not read the states of a supervisor, because the agent judges their goals', () => {
  const commands = sources.filter(({ path }) => /^packages\/(?:cli|operations)\/src\//.test(path));
  expect(commands.length).toBeGreaterThan(100);
  const states = /state (?:[!=]==) '(?:living|parked|halted|held|launching|fencing|diagnosing)'|'(?:parked|halted)'/;
  expect(commands.filter(({ text }) => states.test(text)).map(({ path }) => path)).toEqual([]);
});
