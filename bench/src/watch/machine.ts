// The test machine, which lives among the tests. Node.js loads its source, so this file repeats the types that are needed.

import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

export const CHECKOUT: string = fileURLToPath(new URL('../../..', import.meta.url));

export interface TestMachine {
  spawn(script: string): ChildProcessWithoutNullStreams;
  try(script: string): Promise<{ readonly stdout: string }>;
  run(script: string, input?: Uint8Array): Promise<string>;
  write(path: string, content: string | Uint8Array): Promise<void>;
  stop(): Promise<void>;
}

interface MachineModule {
  readonly Machine: { boot(options: object): Promise<TestMachine> };
  installedSystem(): Promise<string>;
}

const load = (): Promise<MachineModule> => import(pathToFileURL(join(CHECKOUT, 'tests/owners/machine.ts')).href);

export const bootMachine = async (options: object = {}): Promise<TestMachine> => (await load()).Machine.boot(options);

const downloads = new Map<string, Promise<Buffer>>();

/** Returns a package of the machine's Debian. It is downloaded once, and kept beside the installed system. */
export function debianPackage(name: string): Promise<Buffer> {
  if (!downloads.has(name)) downloads.set(name, download(name));
  return downloads.get(name)!;
}

async function download(name: string): Promise<Buffer> {
  return (await downloadAll([name]))[0]!;
}

async function downloadAll(names: readonly string[]): Promise<readonly Buffer[]> {
  const folder = await packageFolder();
  const find = (name: string): string | undefined => readdirSync(folder).find((file) => file.startsWith(`${name}_`));
  const missing = names.filter((name) => find(name) === undefined);
  if (missing.length > 0) await aptGet('download', ...missing);
  return names.map((name) => readFileSync(join(folder, find(name)!)));
}

async function packageFolder(): Promise<string> {
  const folder = `${await (await load()).installedSystem()}.packages`;
  mkdirSync(folder, { recursive: true });
  return folder;
}

async function aptGet(...words: readonly string[]): Promise<string> {
  const system = await (await load()).installedSystem();
  // These settings use the lists of the machine, and write nothing into it.
  const settings = [
    `Dir=${system}/root`,
    `Dir::State::status=${system}/root/var/lib/dpkg/status`,
    'Dir::Cache::pkgcache=',
    'Dir::Cache::srcpkgcache=',
  ];
  const options = { cwd: await packageFolder() };
  return (await promisify(execFile)('apt-get', [...settings.flatMap((each) => ['-o', each]), ...words], options)).stdout;
}

/** Gives the machine these packages and all that they need. To install them is dear, so that is done once, and the files are kept. */
export async function addPackages(machine: TestMachine, names: readonly string[]): Promise<void> {
  const file = join(await packageFolder(), `${createHash('sha256').update(names.join()).digest('hex').slice(0, 8)}.tar`);
  if (!existsSync(file)) {
    writeFileSync(`${file}.${process.pid}`, await installedFiles(names));
    renameSync(`${file}.${process.pid}`, file);
  }
  await machine.run('tar -x -C /', readFileSync(file));
}

async function installedFiles(names: readonly string[]): Promise<Buffer> {
  const plan = await aptGet('install', '--simulate', '--no-install-recommends', ...names);
  const packages = await downloadAll([...plan.matchAll(/^Inst (\S+)/gm)].map((match) => match[1]!));
  const machine = await bootMachine();
  try {
    for (const [index, content] of packages.entries()) await machine.write(`/tmp/${index}.deb`, content);
    const archive = await machine.run(`touch /tmp/before
      DEBIAN_FRONTEND=noninteractive dpkg --install /tmp/*.deb >&2
      find /etc /usr /var/lib -cnewer /tmp/before | tar -c --no-recursion -T - | base64`);
    return Buffer.from(archive, 'base64');
  } finally {
    await machine.stop();
  }
}
