// Reads the folder of `reknit init`. Its reknit.yaml has two parts: `reknit apply` deploys the declaration, and `reknit install` rolls
// out the rest, the settings. Each command leaves the other's part as it is on the hosts.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, resolve, sep } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { attempt, readJson } from '@reknit/base';
import { valuesOf, withSectionsOf } from '@reknit/config/read';
import { parseReknitFile, type ReknitFile, readReknitText } from '@reknit/host/components';
import { replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';
import { hostAddressesOf } from '../cluster/layout/fleet-host.js';
import { describeProblems } from '../cluster/layout/settings.js';
import { invalidError, systemReason } from '../common/operation-error.js';
import { warnings } from '../common/progress.js';
import { declaredDirectories, withMountOrder } from '../machines/mount-order.js';
import { knownMachines, machineFolder, readRecord, sharedYamlPath, yamlPath } from '../machines/plan-init.js';
import type { InitSettings, Machine } from '../machines/settings.js';
import type { Login } from './ssh.js';

export interface MachineFile {
  /** What the folder has, if `content` adds to that. */
  readonly inFolder?: Uint8Array;
  /** It is relative to the configuration directory. */
  readonly path: string;
  readonly content: Uint8Array;
  readonly mode: number;
}

export interface FleetMachine extends Machine {
  /** All files of its folder but reknit.yaml. */
  readonly files: readonly MachineFile[];
  /** The reknit.yaml of its folder, which somebody may have copied to it by hand. */
  readonly copy: string | undefined;
}

export interface FleetFolder extends Pick<InitSettings, 'configDir' | 'data' | 'program'> {
  readonly dir: string;
  readonly file: string;
  readonly text: string;
  /** The file without its declaration. */
  readonly settings: ReknitFile;
  readonly machines: readonly FleetMachine[];
}

export const UNIT = 'reknit.service';
export const YAML = 'reknit.yaml';
/** A host belongs to this cluster if it has one of these files as the folder has it. */
export const IDENTITY_FILES: readonly string[] = ['secret', 'certs/key.pem'];
const DECLARATION = [['components'], ['pages'], ['backup'], ['watch']];
const LOGIN = v.strictObject({ user: v.optional(v.string()), sshConfig: v.optional(v.string()) });

/**
 * @param checked a mistake in the declaration must not keep anybody from a rollback
 * @param leftOut machines that need no folder, because they come or go
 * @throws OperationError
 */
export function readFleetFolder(
  dir: string,
  named?: string,
  checked: 'all' | 'settings' = 'all',
  leftOut: readonly (string | undefined)[] = [],
): FleetFolder {
  const record = readRecord(dir);
  if (record === undefined)
    throw invalidError(
      `${dir} is not a folder of  reknit init`,
      'name that folder, or make one with  reknit init --hosts … ; for a service on this machine alone, use  reknit unit',
    );
  const { configDir, program } = record.settings;
  const file = named ?? sharedFileIn(dir);
  const text = reading(file, () => readReknitText(file));
  if (checked === 'all') parseForHosts(file, text, configDir);
  const settings = parseForHosts(file, withDeclarationOf('', text), configDir);
  if (settings?.fleet === undefined || !settings.cluster?.perHost || settings.data === undefined)
    throw invalidError(`${file} lacks  data: ,  fleet:  or  nodes: per-host`, 'keep what  reknit init  wrote, and add to it');
  const machines = hostAddressesOf(settings.fleet)
    .filter(({ host }) => !leftOut.includes(host))
    .map(({ host, address }) => readMachine(dir, { name: host, address: address.replace(/^\[|\]$/g, '') }))
    .map((machine) => ({ ...machine, files: machine.files.map((each) => withMountsOf(text, each, configDir)) }));
  for (const { name, copy = text } of named === undefined ? machines : [])
    if (copy !== text && statSync(yamlPath(dir, name)).mtimeMs > statSync(file).mtimeMs)
      warnings.publish(`warning: ${yamlPath(dir, name)} is not used; make your change in ${file}`);
  return { dir, file, text, settings, machines, configDir, program, data: settings.data };
}

/** Components are declared after `reknit init` has written the unit, so it gets their mounts on its way. Other files stay as they are. */
export function withMountsOf(yaml: string, file: MachineFile, configDir: string): MachineFile {
  const read = file.path === UNIT ? parseReknitFile(yaml, configDir) : undefined;
  if (!read?.ok) return file;
  const text = withMountOrder(Buffer.from(file.content).toString(), declaredDirectories(read.file));
  return { ...file, inFolder: file.content, content: Buffer.from(text) };
}

/** Returns undefined if the file names a driver's module, which may exist only on the hosts. @throws OperationError */
function parseForHosts(file: string, text: string, configDir: string): ReknitFile | undefined {
  const read = parseReknitFile(text, configDir);
  if (read.ok) return read.file;
  if (read.problems.some(({ path }) => path.endsWith('.driver')) && /driver"?: *["']?[./@]/.test(text)) return undefined;
  throw invalidError(describeProblems(file, read.problems), 'nothing was changed');
}

/** The folder of an earlier version has only the machines' copies. */
function sharedFileIn(dir: string): string {
  const shared = sharedYamlPath(dir);
  const copies = knownMachines(dir).map((name) => yamlPath(dir, name));
  if (existsSync(shared) || copies.length === 0) return shared;
  if (new Set(copies.map((path) => reading(path, () => readReknitText(path)))).size === 1) return copies[0]!;
  throw invalidError(`the machines in ${dir} differ in their ${YAML}`, `copy the one that all should have to ${shared}`);
}

export function readMachine(dir: string, machine: Machine): FleetMachine {
  const folder = machineFolder(dir, machine.name);
  const missing = [UNIT, 'secret'].map((path) => join(folder, path)).find((path) => !existsSync(path));
  if (missing !== undefined)
    throw invalidError(
      `${missing} is missing`,
      `run  reknit init  with all machines in --hosts, or  reknit host replace OLD ${machine.name}`,
    );
  const files = reading(folder, () =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).flatMap((path) => {
      const stats = statSync(join(folder, path));
      if (!stats.isFile() || path === YAML) return [];
      // Git and some file systems do not keep a file private.
      const mode = /^secret$|key\.pem$|\.(env|key)$/.test(path) ? 0o600 : path.endsWith('.service') ? 0o644 : stats.mode & 0o755;
      return [{ path: path.replaceAll(sep, '/'), content: readFileSync(join(folder, path)), mode }];
    }),
  );
  // These are written first, so that a later run recognises an interrupted installation.
  const rank = ({ path }: MachineFile): number => (IDENTITY_FILES.includes(path) ? 0 : 1);
  files.sort((left, right) => rank(left) - rank(right) || left.path.localeCompare(right.path));
  return { ...machine, files, copy: attempt(() => readReknitText(join(folder, YAML))) };
}

/** Returns `text` with the components, pages, backup and watch of `source`. */
export const withDeclarationOf = (source: string, text: string): string => withSectionsOf(text, { source, paths: DECLARATION });

export const areEquivalent = (left: string, right: string): boolean => isDeepStrictEqual(valuesOf(left), valuesOf(right));

/** Returns the flags that the last `reknit install` logged in with. @throws OperationError */
export function readLogin(dir: string): Login {
  const path = join(dir, 'ssh.json');
  if (!existsSync(path)) return {};
  const login = readJson(LOGIN, () => readReknitText(path));
  if (login !== undefined) return login;
  throw invalidError(`${path} is damaged`, 'delete it, and give --user or --ssh-config to  reknit install  again');
}

export function saveLogin(dir: string, { user, sshConfig }: Login): void {
  const login = JSON.stringify({ user, sshConfig: sshConfig && resolve(sshConfig) });
  if (login !== JSON.stringify(readLogin(dir))) replaceNodeFile(join(dir, 'ssh.json'), `${login}\n`, { mode: 0o644 });
}

function reading<Value>(path: string, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    throw invalidError(`cannot read ${path}: ${systemReason(error)}`, 'check the path and its permissions');
  }
}
