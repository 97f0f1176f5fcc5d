// Writes the frozen data sets that are missing, or those that are named: node tests/frozen/freeze.ts [NAME…]
import assert from 'node:assert/strict';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { buildRelease, launcherIn } from '../support/released-version.ts';
import { RELEASES } from '../support/releases.ts';
import { Sandbox } from './sandbox.ts';
import { dataFile, type FrozenSet, isInStateFiles, pack, SETS } from './sets.ts';

/** What would tell the machine on which a set was made. A short host name alone occurs by chance in compressed files. */
const PRIVATE = [fileURLToPath(new URL('../..', import.meta.url)), `${tmpdir()}/reknit-frozen`, `root@${hostname()}`];

/** JSON with one line for each element of a list. */
function format(value: unknown, indent: string = ''): string {
  const inner = `${indent}  `;
  const block = (lines: readonly string[]): string => `${lines.map((line) => `\n${inner}${line}`).join()}\n${indent}`;
  if (Array.isArray(value)) return `[${block(value.map((each) => JSON.stringify(each)))}]`;
  if (typeof value !== 'object') return JSON.stringify(value);
  return `{${block(Object.entries(value!).map(([name, each]) => `${JSON.stringify(name)}: ${format(each, inner)}`))}}`;
}

async function freeze({ name, shape, creator, writer }: FrozenSet): Promise<void> {
  using sandbox = new Sandbox();
  const folderOf = (version: string): string => `reknit-${version.replace(' ', '-')}`;
  for (const version of new Set([creator, writer])) sandbox.install(buildRelease(RELEASES[version]), folderOf(version));
  const launchers = [creator, writer].map((version) => launcherIn(`/srv/${folderOf(version)}`));
  const program = shape === 'machine' || shape === 'fleet' ? 'write.ts' : `write-${shape}.ts`;
  const content = await sandbox.run(program, name, ...launchers);
  const [lastWrite] = /(?<=shop\/name = )written last-\w/.exec(content) ?? [];
  assert.ok(
    lastWrite === undefined || !isInStateFiles(sandbox.project, lastWrite),
    `${name} was flushed as it crashed; try again`,
  );
  const archive = pack(sandbox.project, name);
  const leaks = PRIVATE.filter((text) => archive.includes(text) || content.includes(text));
  if (leaks.length > 0) rmSync(dataFile(`${name}.tar.zst`));
  assert.deepEqual(leaks, [], `${name} names this machine`);
  writeFileSync(dataFile(`${name}.json`), `${format(JSON.parse(content))}\n`);
  console.log(`${name} is frozen`);
}

const names = process.argv.slice(2);
const unknown = names.filter((name) => !SETS.some((set) => set.name === name));
assert.deepEqual(unknown, [], `choose among these sets: ${SETS.map(({ name }) => name).join(' ')}`);
for (const set of SETS)
  if (names.length > 0 ? names.includes(set.name) : !existsSync(dataFile(`${set.name}.json`))) await freeze(set);
