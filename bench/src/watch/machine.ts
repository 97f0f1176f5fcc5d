// The test machine, which lives among the tests. Node.js loads its source, so this file repeats the types that are needed.

import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

export const CHECKOUT: string = fileURLToPath(new URL('../../..', import.meta.url));

export interface TestMachine {
  spawn(script: string): ChildProcessWithoutNullStreams;
  try(script: string): Promise<{ readonly stdout: string }>;
  run(script: string): Promise<string>;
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
  const system = await (await load()).installedSystem();
  const folder = `${system}.packages`;
  const find = (): string | undefined => readdirSync(folder).find((file) => file.startsWith(`${name}_`));
  mkdirSync(folder, { recursive: true });
  if (find() === undefined) {
    // These settings use the lists of the machine, and write nothing into it.
    const settings = [
      `Dir=${system}/root`,
      `Dir::State::status=${system}/root/var/lib/dpkg/status`,
      'Dir::Cache::pkgcache=',
      'Dir::Cache::srcpkgcache=',
    ];
    await promisify(execFile)('apt-get', [...settings.flatMap((each) => ['-o', each]), 'download', name], { cwd: folder });
  }
  return readFileSync(join(folder, find()!));
}
