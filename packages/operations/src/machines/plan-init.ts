// Decides what `reknit init` writes, from its flags and from what earlier runs left in the directory. It writes nothing.
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { shellWord } from '@reknit/base';
import { valuesOf } from '@reknit/config/read';
import { AgentError, readSecret } from '@reknit/host/agent';
import { parseReknitFile, type ReknitFile, readReknitText, withChangedHosts } from '@reknit/host/components';
import { lineOf } from '../cluster/layout/settings.js';
import { orElse } from '../common/files.js';
import { invalidError, OperationError, systemReason } from '../common/operation-error.js';
import { type Files, monitoringFiles, reknitYaml, serviceFiles } from './machine-files.js';
import { hostPort, INIT_DEFAULTS, type InitSettings, type Machine } from './settings.js';
import { type FleetWatch, watchFiles } from './watch-files.js';

export interface InitPlan {
  readonly settings: InitSettings;
  /** Every file but the certificates, by its path. Some may exist already. */
  readonly files: ReadonlyMap<string, string | Uint8Array>;
  /** The machines that get a folder now, although they did not found the cluster. */
  readonly joining: readonly Machine[];
  /** The fleet only watches its hosts, so no program depends on its store. */
  readonly isWatch: boolean;
  /** The shared reknit.yaml with the new list of hosts, if it exists and lacks a joining machine. */
  readonly extended: string | undefined;
}

interface InitRecord {
  readonly format: 1;
  readonly settings: InitSettings;
  readonly founders: readonly Machine[];
}

const SECRET_BYTES = 32;

export const machineFolder = (dir: string, name: string): string => join(dir, 'machines', name);
export const sharedYamlPath = (dir: string): string => join(dir, 'reknit.yaml');
export const yamlPath = (dir: string, name: string): string => join(machineFolder(dir, name), 'reknit.yaml');

/** @throws OperationError */
export function planInit(
  dir: string,
  machines: readonly Machine[],
  { watch, pages, ...given }: Partial<InitSettings> & FleetWatch,
): InitPlan {
  const record = readRecord(dir) ?? { format: 1, settings: { ...INIT_DEFAULTS, ...given }, founders: machines };
  const { settings, founders } = record;
  refuseOtherSettings(dir, settings, given);
  if (Math.abs(settings.clientPort - settings.agentPort) < 2)
    throw invalidError('--client-port and --agent-port overlap', 'each also takes the next port, so leave a gap');
  const fresh = machines.filter(({ name }) => !existsSync(yamlPath(dir, name)));
  for (const machine of machines) if (!fresh.includes(machine)) refuseOtherAddress(dir, settings, machine);
  const ofWatch = watchFiles({ watch, pages }, machineFolder(dir, knownMachines(dir)[0] ?? machines[0]!.name));
  const latest = latestYaml(dir, settings) ?? reknitYaml(settings, founders) + ofWatch.sections;
  refuseOtherSections(dir, latest, ofWatch.sections);
  // A founder that was removed comes back as a new machine.
  const isListed = ({ name }: Machine): boolean => Object.hasOwn(parsed(latest, settings).fleet?.hosts ?? {}, name);
  const isFounding = fresh.every(isListed) && isDeepStrictEqual(agentsOf(settings, machines), agentsOf(settings, founders));
  const yaml = isFounding ? latest : withChangedHosts(latest, agentsOf(settings, machines));
  const file = parsed(yaml, settings);
  const secret = secretOf(dir);
  const within = (folder: string, files: Files) =>
    Object.entries(files).map(([name, text]) => [join(folder, name), text] as const);
  const files = new Map<string, string | Uint8Array>([
    [join(dir, 'init.json'), `${JSON.stringify(record, null, 2)}\n`],
    [join(dir, 'secret'), secret],
    [sharedYamlPath(dir), yaml],
    ...machines.flatMap((machine) => [
      [join(machineFolder(dir, machine.name), 'secret'), secret] as const,
      ...within(machineFolder(dir, machine.name), {
        ...serviceFiles(settings, machine, file),
        ...ofWatch.files,
        'reknit.yaml': yaml,
      }),
    ]),
    ...within(join(dir, 'monitoring'), monitoringFiles(settings, machines)),
  ]);
  const joining = isFounding ? [] : fresh;
  const isWatch = file.watch !== undefined && file.components.every(({ policy }) => policy.isOwned);
  return {
    settings,
    files,
    joining,
    isWatch,
    extended: joining.length === 0 ? undefined : extendedYaml(dir, settings, machines),
  };
}

function extendedYaml(dir: string, settings: InitSettings, machines: readonly Machine[]): string | undefined {
  const path = sharedYamlPath(dir);
  if (!isShared(path)) return undefined;
  const text = readText(path);
  parsed(text, settings, path);
  const extended = withChangedHosts(text, agentsOf(settings, machines));
  return extended === text ? undefined : extended;
}

/** The directory may have had a reknit.yaml for something else before `init` wrote into it. */
const isShared = (path: string): boolean => existsSync(path) && readText(path).includes('per-host');

const agentsOf = ({ agentPort }: InitSettings, machines: readonly Machine[]): Readonly<Record<string, string>> =>
  Object.fromEntries(machines.map((machine) => [machine.name, hostPort(machine, agentPort)]));

export function readRecord(dir: string): InitRecord | undefined {
  const path = join(dir, 'init.json');
  if (!existsSync(path) && knownMachines(dir).length === 0) return undefined;
  try {
    const { format, settings: stored, founders }: InitRecord = JSON.parse(readFileSync(path, 'utf8'));
    // The records of earlier versions lack this setting.
    const settings = { ...stored, remoteCommands: stored.remoteCommands === true };
    const isComplete = Object.entries(INIT_DEFAULTS).every(
      ([key, value]) => typeof settings[key as keyof InitSettings] === typeof value,
    );
    if (format === 1 && isComplete && founders.every(({ name, address }) => name.length > 0 && address.length > 0))
      return { format, settings, founders };
  } catch {
    // Every kind of damage has the same cure.
  }
  throw invalidError(`${path} is missing, damaged or of a later version`, 'restore it, or name another directory');
}

function refuseOtherSettings(dir: string, settings: InitSettings, given: Partial<InitSettings>): void {
  for (const key of Object.keys(given) as (keyof InitSettings)[]) {
    if (given[key] === settings[key]) continue;
    const flag = `--${key.replace(/[A-Z]/g, (capital) => `-${capital.toLowerCase()}`)}`;
    if (key === 'remoteCommands')
      throw invalidError(
        `${dir} was made without ${flag}`,
        `leave it out, add  remoteCommands: true  below  fleet:  in ${sharedYamlPath(dir)}, and run  reknit install`,
      );
    const how = key === 'insecure' ? `without ${flag}` : `with ${flag} ${settings[key]}`;
    throw invalidError(`${dir} was made ${how}`, `leave ${flag} out, or name another directory for another cluster`);
  }
}

/** The same flags may be given again, to add a machine. `watch:` may have got settings since. */
function refuseOtherSections(dir: string, yaml: string, sections: string): void {
  const [present, asked] = [Object(valuesOf(yaml)), Object(valuesOf(sections))];
  const lacksWatch = asked.watch === true && !present.watch;
  if (!lacksWatch && (asked.pages === undefined || isDeepStrictEqual(asked.pages, present.pages))) return;
  throw invalidError(
    `${dir} was made ${lacksWatch ? 'without --watch' : 'with other channels'}`,
    `leave that out, write  ${lacksWatch ? 'watch: true' : 'pages:'}  in ${sharedYamlPath(dir)}, and run  reknit apply --fleet`,
  );
}

function refuseOtherAddress(dir: string, settings: InitSettings, machine: Machine): void {
  const path = yamlPath(dir, machine.name);
  const known = parsed(readText(path), settings, path).fleet?.hosts[machine.name];
  if (known === hostPort(machine, settings.agentPort)) return;
  throw invalidError(
    `${path} has ${machine.name} at ${known ?? 'no address'}, not at ${machine.address}`,
    `give a new machine a new name; to correct a mistake before the cluster has begun, use  rm -r ${shellWord(dir)} , run this again with all its flags, and copy each machine's folder anew; a machine that had started then prints the  mv  command that it needs`,
  );
}

export const knownMachines = (dir: string): readonly string[] =>
  orElse(() => readdirSync(join(dir, 'machines')).filter((name) => existsSync(yamlPath(dir, name))), []);

/** A new machine gets the file that was changed last, with whatever the operator has added to it. */
function latestYaml(dir: string, settings: InitSettings): string | undefined {
  const paths = knownMachines(dir).map((name) => yamlPath(dir, name));
  if (paths.length > 0 && isShared(sharedYamlPath(dir))) paths.push(sharedYamlPath(dir));
  const [path] = paths.sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs);
  if (path === undefined) return undefined;
  const text = readText(path);
  parsed(text, settings, path);
  return text;
}

/** @param path is absent for a text that is not written yet */
function parsed(text: string, { configDir }: InitSettings, path?: string): ReknitFile {
  const read = parseReknitFile(text, configDir);
  if (read.ok && read.file.cluster?.perHost) return read.file;
  if (read.ok) throw invalidError(`${path} no longer has  nodes: per-host`, 'restore it, or add the machine by hand');
  const problem = read.problems[0]!;
  if (path === undefined) throw invalidError(`the ${problem.path} ${problem.text}`, 'change --hosts');
  throw invalidError(lineOf(path, problem), 'correct that file first');
}

function readText(path: string): string {
  try {
    return readReknitText(path);
  } catch (error) {
    throw new OperationError(`cannot read ${path}: ${systemReason(error)}`, 'check the path and its permissions');
  }
}

/** A second secret would lock the new machine out, so one is made only for a new cluster. */
function secretOf(dir: string): Uint8Array {
  const path = join(dir, 'secret');
  if (!existsSync(path) && knownMachines(dir).length === 0) return randomBytes(SECRET_BYTES);
  try {
    return readSecret(path);
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    throw invalidError(error.message, `if the cluster runs, copy the secret of one of its machines to ${path}`);
  }
}
