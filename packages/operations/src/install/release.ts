// The version that `reknit install` brings to the hosts: the named tarballs, or else the program that runs this command.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, createReadStream, createWriteStream, existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { constants, createGzip } from 'node:zlib';
import { MAIN } from '../cluster/layout/installation.js';
import { invalidError, OperationError, reasonOf } from '../common/operation-error.js';
import { type Build, digestOf } from './inspect.js';
import { addManual } from './manual.js';
import { addRuntime, manifestIn, NODE_INTEGRITY, writeManifest } from './standalone.js';

export interface Release extends Build {
  /** The processors that it is available for. */
  readonly arches: readonly string[];
  /** Call it once for each processor. @throws OperationError */
  tarballFor(arch: string): Promise<string>;
}

const MODULES = 'dist/package';
/** The values of `e_machine`, which follows the first 18 bytes of an ELF file. */
const ELF_MACHINES: Readonly<Record<number, string>> = { 62: 'x64', 183: 'arm64' };

/** @param scratch an empty directory, which the caller removes @throws OperationError */
export async function openRelease(tarballs: readonly string[], scratch: string): Promise<Release> {
  if (tarballs.length === 0) return await ownRelease(scratch);
  const read = await Promise.all(tarballs.map((file, at) => readTarball(file, join(scratch, `${at}`))));
  const { id, version } = read[0]!;
  if (read.some((each) => each.id !== id))
    throw invalidError(`${tarballs.join(' and ')} are different builds`, 'name one tarball of the same build for each processor');
  const arches = read.map(({ arch }) => arch);
  return { id, version, arches, tarballFor: (arch) => Promise.resolve(tarballs[arches.indexOf(arch)]!) };
}

/** inspect.ts computes the same on a host. */
function buildIn(home: string): Build {
  const modules = readdirSync(join(home, MODULES)).filter((name) => name.endsWith('.js'));
  const files = ['package.json', ...modules.sort().map((name) => join(MODULES, name))];
  return { id: digestOf(Buffer.concat(files.map((file) => readFileSync(join(home, file))))), version: manifestIn(home).version };
}

async function readTarball(file: string, scratch: string): Promise<Build & { readonly arch: string }> {
  if (!existsSync(file)) throw invalidError(`${file} does not exist`, 'correct --tarball');
  try {
    mkdirSync(scratch);
    const parts = ['package.json', MODULES, 'node/bin/node'].map((part) => `reknit/${part}`);
    await promisify(execFile)('tar', ['-xzf', resolve(file), '-C', scratch, ...parts]);
    const header = await buffer(createReadStream(join(scratch, parts[2]!), { end: 19 }));
    return { ...buildIn(join(scratch, 'reknit')), arch: ELF_MACHINES[header.readUInt16LE(18)] ?? 'an unknown processor' };
  } catch (error) {
    const reason = reasonOf(error).split(/\n+/).slice(0, 2).at(-1);
    throw invalidError(
      `${file} is not a tarball of Reknit (${reason})`,
      'build one with  npm run tarball , or leave --tarball out',
    );
  }
}

async function ownRelease(scratch: string): Promise<Release> {
  const isCheckout = basename(dirname(MAIN)) !== 'package';
  const root = resolve(MAIN, isCheckout ? '../../../..' : '../../..');
  const common = join(scratch, 'common');
  if (isCheckout) {
    const { bundleStandalone } = await import(pathToFileURL(join(root, 'scripts/package/code.mjs')).href);
    await bundleStandalone(root, common);
  } else cpSync(dirname(MAIN), join(common, MODULES), { recursive: true, filter: (path) => basename(path) !== 'types' });
  writeManifest({ root, home: common });
  const tarballFor = async (arch: string): Promise<string> => {
    const home = join(scratch, arch, 'reknit');
    cpSync(common, home, { recursive: true });
    for (const part of ['LICENSE', 'SECURITY.md', 'completion', 'deploy', 'node/LICENSE', 'schemas'])
      if (existsSync(join(root, part))) cpSync(join(root, part), join(home, part), { recursive: true });
    addManual({ root, home });
    await addRuntime({ root, home, arch, node: isPortableTo(arch) ? process.execPath : undefined });
    return await pack(home);
  };
  return { ...buildIn(common), arches: Object.keys(NODE_INTEGRITY), tarballFor };
}

/** A Node.js that a distribution has built needs libraries that a host may lack. */
function isPortableTo(arch: string): boolean {
  const isShared = Object.entries(process.config.variables).some(([name, value]) => /^node_shared/.test(name) && value === true);
  const hasGlibc = (): boolean => /\/libc[.-][\w.]*so/.test(readFileSync('/proc/self/maps', 'utf8'));
  return process.platform === 'linux' && process.arch === arch && !isShared && hasGlibc();
}

async function pack(home: string): Promise<string> {
  const tarball = `${home}.tar.gz`;
  // Without this variable the tar of macOS adds a file of attributes for each file.
  const env = { ...process.env, COPYFILE_DISABLE: '1' };
  const tar = spawn('tar', ['-cf', '-', '-C', dirname(home), basename(home)], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  const gzip = createGzip({ level: constants.Z_BEST_SPEED, chunkSize: 2 ** 20 });
  const [[code]] = await Promise.all([once(tar, 'close'), pipeline(tar.stdout, gzip, createWriteStream(tarball))]);
  if (code === 0) return tarball;
  throw new OperationError(`tar has exited with ${code} while it packed Reknit`, 'see its message above');
}
