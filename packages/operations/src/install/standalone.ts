// Makes a folder with Reknit's modules run on a Linux machine without Node.js. scripts/build-tarball.mjs uses it too.
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { OperationError, reasonOf } from '../common/operation-error.js';

const NODE_VERSION = '26.15.1';
export const NODE_INTEGRITY: Readonly<Record<string, string>> = {
  arm64: 'sha512-NK7EaNKQmgpHGI3bk48eZsXdgLUlg5Bj3kFw0xZqdDcNnZqlIZzcmUeR9NmMTIanFSIpVzrcTi9zOzfdFoyxFQ==',
  x64: 'sha512-82fwYN3CqtVzekJVN9X42nvUc15qwR7kfgT0+njmxH/edUbwyqicOE+8pZ0CMxFqb1lZRi6kUjpoN7JQ5fkmLQ==',
};

/** `exec` keeps the pid, which systemd and an init watch. Members and agents are started with the same binary. */
const LAUNCHER = `#!/bin/sh
self=$(command -p readlink -f "$0") || exit
home=\${self%/bin/*}
exec "$home/node/bin/node" "$home/dist/package/main.js" "$@"
`;

/** A package with the binary for one platform ends in that platform's name. */
const PLATFORM = /-(android|darwin|freebsd|linux|openharmony|wasm32|win32)-.+$/;

type Versions = Readonly<Record<string, string>>;

interface Manifest extends Record<'name' | 'version' | 'license' | 'type', string> {
  readonly dependencies?: Versions;
  readonly optionalDependencies?: Versions;
}

export interface Standalone {
  /** The checkout, package or unpacked tarball whose libraries are copied. */
  readonly root: string;
  readonly home: string;
  readonly arch: string;
  /** A binary of Node.js for that processor. Without it, one comes from the registry. */
  readonly node?: string | undefined;
}

export const manifestIn = (directory: string): Manifest => JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));

/** The program finds it two folders above its modules. */
export function writeManifest({ root, home }: Pick<Standalone, 'root' | 'home'>): void {
  const { name, version, license, type, dependencies } = manifestIn(root);
  writeFileSync(join(home, 'package.json'), `${JSON.stringify({ name, version, license, type, dependencies }, null, 2)}\n`);
}

/** Adds the launcher, Node.js, and the libraries that are not bundled. @throws OperationError */
export async function addRuntime(standalone: Standalone): Promise<void> {
  const { root, home, arch, node } = standalone;
  mkdirSync(join(home, 'bin'));
  writeFileSync(join(home, 'bin/reknit'), LAUNCHER, { mode: 0o755 });
  await addDependencies(standalone, { source: root, target: home });
  if (node !== undefined) return cpSync(node, join(home, 'node/bin/node'));
  await fetchNode({ arch, target: join(home, 'node') });
}

/** Puts the Node.js that Reknit ships at `bin/node` of the target. @throws OperationError */
async function fetchNode({ arch, target }: Record<'arch' | 'target', string>): Promise<void> {
  const files = ['package/bin/node', 'package/LICENSE'];
  await fetchPackage(`node-linux-${arch}@${NODE_VERSION}`, { integrity: NODE_INTEGRITY[arch], target, files });
}

async function addDependencies(standalone: Standalone, dependant: Record<'source' | 'target', string>): Promise<void> {
  const { root, home, arch } = standalone;
  const { dependencies, optionalDependencies } = manifestIn(dependant.source);
  for (const [name, version] of Object.entries({ ...dependencies, ...optionalDependencies })) {
    const platform = PLATFORM.exec(name)?.[0];
    if (platform !== undefined && platform.replace(/-gnu$/, '') !== `-linux-${arch}`) continue;
    const source = installedAt(dependant.source, name);
    const shared = join(home, 'node_modules', name);
    if (source !== undefined) await copyPackage(standalone, source, [shared, join(dependant.target, 'node_modules', name)]);
    else if (platform !== undefined)
      await fetchPackage(`${name}@${version}`, { integrity: lockedIn(root, name), target: shared });
    else if (optionalDependencies?.[name] === undefined) throw new OperationError(`${name} is not installed`, 'run  npm install');
  }
}

/** A second version of a package goes below its dependant. */
async function copyPackage(standalone: Standalone, source: string, [shared, nested]: readonly [string, string]): Promise<void> {
  if (existsSync(shared) && manifestIn(shared).version === manifestIn(source).version) return;
  const target = existsSync(shared) ? nested : shared;
  // An install script may have compiled a binary for this machine, which would be preferred to the right one.
  const skipped = ['node_modules', 'build/Release'].map((folder) => join(source, folder));
  cpSync(source, target, { recursive: true, filter: (path) => !skipped.includes(path) });
  await addDependencies(standalone, { source, target });
}

function installedAt(dependant: string, name: string): string | undefined {
  const folders = createRequire(join(dependant, 'package.json')).resolve.paths(name) ?? [];
  const found = folders.map((folder) => join(folder, name)).find((path) => existsSync(join(path, 'package.json')));
  return found && realpathSync(found);
}

/** Only a checkout has a lock file. Elsewhere npm compares with the registry's checksum. */
function lockedIn(root: string, name: string): string | undefined {
  const lock = join(root, 'package-lock.json');
  return existsSync(lock) ? JSON.parse(readFileSync(lock, 'utf8')).packages[`node_modules/${name}`]?.integrity : undefined;
}

interface Wanted {
  readonly integrity: string | undefined;
  readonly target: string;
  readonly files?: readonly string[];
}

async function fetchPackage(spec: string, { integrity, target, files = [] }: Wanted): Promise<void> {
  const run = promisify(execFile);
  mkdirSync(target, { recursive: true });
  const words = ['pack', '--loglevel=error', '--prefer-offline', '--pack-destination', target, spec];
  const { stdout } = await run('npm', words).catch((error: unknown) => {
    const cure = 'let npm reach its registry, or give  reknit install  a --tarball for that processor';
    throw new OperationError(`cannot fetch ${spec} with npm (${reasonOf(error).split('\n').slice(0, 2).at(-1)})`, cure);
  });
  const file = join(target, stdout.trim());
  if (integrity !== undefined && `sha512-${createHash('sha512').update(readFileSync(file)).digest('base64')}` !== integrity)
    throw new OperationError(`${spec} does not have the expected checksum`, 'check the registry that npm uses');
  await run('tar', ['-xzf', file, '-C', target, '--strip-components=1', ...files]);
  rmSync(file);
}
