// Runs a command from the operator's machine: over ssh, on the first host that runs. For `apply` the file goes along.

import { parseJson } from '@reknit/base';
import { valuesOf, withSectionsOf } from '@reknit/config/read';
import type { PlannedRelease } from '@reknit/host/agent';
import { whyUnfinished } from '../cluster/deployment/growth-record.js';
import { EXIT_OF, readFromEach, requireHost } from '../cluster/fleet/fleet-commands.js';
import { invalidError, OperationError, reasonOf, unreachableError } from '../common/operation-error.js';
import { warnings } from '../common/progress.js';
import {
  areEquivalent,
  type FleetFolder,
  type FleetMachine,
  IDENTITY_FILES,
  readFleetFolder,
  readLogin,
  UNIT,
  withDeclarationOf,
  YAML,
} from './fleet-folder.js';
import { isEdited, isOfThisCluster } from './inspect.js';
import { cureForOtherHosts, unknownHostIn } from './plan.js';
import { RemoteHost, stagedName } from './remote-host.js';
import { type AskPassword, type OnLine, Ssh } from './ssh.js';

interface Forwarded {
  /** The command line after `reknit`, without its file. */
  readonly words: readonly string[];
  readonly file: string | undefined;
  /** Whether the command reads the declaration in the file, and whether it deploys it. */
  readonly use: 'none' | 'dry-run' | 'deploy';
  readonly askPassword: AskPassword;
  readonly onLine: OnLine;
  /** Gets the releases of a dry run first, and returns whether to add `--yes`, or throws. The host has no terminal to ask at. */
  readonly confirm?: ((releases: readonly PlannedRelease[]) => Promise<boolean>) | undefined;
  /** Any host can answer it, also a stopped one, and without `fleet.remoteCommands`. An endless one runs until this process ends. */
  readonly query?: { readonly host: string | undefined; readonly isForAll: boolean; readonly isEndless: boolean };
}

type Run = Pick<Forwarded, 'words' | 'confirm' | 'onLine'>;

const warn = (text: string): void => warnings.publish(`warning: ${text}`);

/** @returns the exit code @throws OperationError */
export async function forwardToFleet(dir: string, command: Forwarded): Promise<number> {
  const { use, query, onLine } = command;
  const folder = readFleetFolder(dir, command.file, use === 'none' ? 'settings' : 'all');
  const names = folder.machines.map(({ name }) => name);
  requireHost(query?.host, names);
  if (query === undefined && folder.settings.fleet?.remoteCommands !== true)
    throw invalidError(
      'the hosts of this fleet take no commands from each other',
      `add  remoteCommands: true  below  fleet:  in ${folder.file}, and run  reknit install`,
    );
  using ssh = new Ssh(readLogin(dir), command.askPassword);
  const hosts = await (use !== 'none' || query?.isForAll ? allInstalled(ssh, folder, dir) : chooseHost(ssh, folder, query?.host));
  const runners = query === undefined ? hosts.filter(isActive).slice(0, 1) : hosts;
  if (runners[0] === undefined)
    throw unreachableError(
      `no running host of ${dir} can be reached`,
      'fix what is named above, or start them with  reknit install',
    );
  if (use === 'deploy') refuseUnfinishedGrowth(hosts);
  if (command.words[0] === 'status') await warnOfGrowth(ssh, folder, runners[0]);
  onLine('stderr', `The fleet of ${folder.file}, through host ${runners.map(({ name }) => name).join(', ')}:`);
  if (use !== 'none') return await applyThrough(runners[0], hosts, folder, command);
  if (query === undefined) return await runConfirmed(runners[0], command);
  const options = { onLine, isEndless: query.isEndless };
  const code = await readFromEach(hosts, async (host) => (await host.reknit(command.words, options)).code, options);
  return Math.max(code, query.isForAll && hosts.length < names.length ? EXIT_OF.unreachable : 0);
}

/** The folder may lack what the fleet has taken over, or still have what it has given back. */
function refuseUnfinishedGrowth(hosts: readonly RemoteHost[]): void {
  const obstacle = hosts.map(({ machine }) => whyUnfinished(machine.facts.growth)).find(Boolean);
  if (obstacle !== undefined) throw invalidError(...obstacle);
}

/** The machine that grows tells that itself. The others are asked only while no file with components has been deployed. */
async function warnOfGrowth(ssh: Ssh, folder: FleetFolder, { name, machine: { facts } }: RemoteHost): Promise<void> {
  if (facts.growth !== undefined || Object(valuesOf(facts.yaml!)).components) return;
  const others = folder.machines.filter((each) => each.name !== name);
  const opened = await Promise.all(others.map((machine) => openHost(ssh, folder, folder.dir, machine)));
  for (const obstacle of opened.flat().map(({ machine }) => whyUnfinished(machine.facts.growth)))
    if (obstacle) warn(obstacle.join('; '));
}

async function runConfirmed(runner: RemoteHost, { words, confirm, onLine }: Run): Promise<number> {
  if (confirm === undefined) return (await runner.reknit(words, { onLine })).code;
  const [first = ''] = (await runner.reknit([...words, '--dry-run', '--json'])).output.trim().split(/^(?=\{)/m);
  const isConfirmed = await confirm(Object(parseJson(first)).releases ?? []);
  return (await runner.reknit(isConfirmed ? [...words, '--yes'] : words, { onLine })).code;
}

const isActive = ({ machine }: RemoteHost): boolean => machine.facts.isActive;

/** Warns of a host that cannot be reached, or that has no part in the cluster. */
async function openHost(ssh: Ssh, folder: FleetFolder, dir: string, machine: FleetMachine): Promise<readonly RemoteHost[]> {
  try {
    // Each file that is inspected costs some processes there.
    const files = machine.files.filter(({ path }) => IDENTITY_FILES.includes(path) || path === UNIT);
    const host = await RemoteHost.open(await ssh.connect(machine), folder, { ...machine, files });
    if (isOfThisCluster(host.machine) && host.machine.facts.yaml !== undefined) return [host];
    warn(`${host.name}: the cluster of ${dir} is not installed there`);
  } catch (error) {
    warn(reasonOf(error));
  }
  return [];
}

/** Returns the named host, or the first that runs. If none runs, a stopped one still has its logs and records. */
export async function chooseHost(ssh: Ssh, folder: FleetFolder, wanted?: string): Promise<readonly RemoteHost[]> {
  const stopped: RemoteHost[] = [];
  for (const machine of folder.machines.filter(({ name }) => name === (wanted ?? name))) {
    const opened = await openHost(ssh, folder, folder.dir, machine);
    if (opened[0]?.machine.facts.isActive) return opened;
    stopped.push(...opened);
  }
  return stopped.slice(0, 1);
}

export const allInstalled = async (ssh: Ssh, folder: FleetFolder, dir: string): Promise<readonly RemoteHost[]> =>
  (await Promise.all(folder.machines.map((machine) => openHost(ssh, folder, dir, machine)))).flat();

/** Every host gets the file, for its next start. It counts only once it is deployed. */
export async function applyThrough(
  runner: RemoteHost,
  hosts: readonly RemoteHost[],
  folder: FleetFolder,
  command: Run & Pick<Forwarded, 'use'>,
): Promise<number> {
  const { words, use, onLine } = command;
  if (use === 'deploy' && hosts.some(({ machine }) => machine.facts.isLocked))
    throw new OperationError('reknit install  is running on this fleet', 'wait until it has finished');
  const yamls = new Map(hosts.map((host) => [host, yamlFor(host, folder)]));
  if (unknownHostIn(yamls.get(runner)!, folder) !== undefined)
    throw invalidError(
      `${folder.file} declares components on a host that the fleet does not have`,
      cureForOtherHosts(folder, runner.machine.facts.yaml!),
    );
  if (hosts.some((host) => yamls.get(host) !== folder.text))
    warn(`the other settings in ${folder.file} differ from those of the hosts; roll them out with  reknit install`);
  const staged = stagedName();
  const path = `${folder.configDir}/${staged}`;
  const tolerate = (error: unknown): void => warn(reasonOf(error));
  const leftOver = new Set(hosts);
  try {
    const staging = hosts.map((host) => host.stage(staged, yamls.get(host)!));
    await Promise.allSettled(staging.map((each, at) => (hosts[at] === runner ? each : each.catch(tolerate))));
    await staging[hosts.indexOf(runner)];
    if (use === 'deploy') await Promise.all(hosts.map((host) => host.grantAccess('keep').catch(tolerate)));
    const code = await runConfirmed(runner, {
      ...command,
      words: [...words, '-f', path],
      onLine: (stream, line) => onLine(stream, line.replaceAll(path, folder.file)),
    });
    // The command also exits with 1 if it has changed only some hosts.
    const keep = async (host: RemoteHost): Promise<void> => {
      const isDeployed = code === 0 || (code === 1 && isActive(host) && (await host.differenceFrom(staged)) === undefined);
      if (isDeployed && (await commit(host, { staged, yaml: yamls.get(host)! }, folder))) leftOver.delete(host);
      if (isDeployed) await host.orderAfterMounts(yamls.get(host)!);
    };
    if (use === 'deploy') await Promise.all(hosts.map((host) => keep(host).catch(tolerate)));
    return code;
  } finally {
    await Promise.allSettled([...leftOver].map((host) => host.discard(staged)));
  }
}

/** Returns the folder's declaration with the host's settings. `apply` also creates keyspaces. */
function yamlFor({ machine }: RemoteHost, { text }: FleetFolder): string {
  const merged = withSectionsOf(withDeclarationOf(text, machine.facts.yaml!), {
    source: text,
    paths: [['cluster', 'keyspaces']],
  });
  return areEquivalent(merged, text) ? text : merged;
}

/** Returns whether the staged file has become the host's own. */
async function commit(
  host: RemoteHost,
  { staged, yaml }: Record<'staged' | 'yaml', string>,
  folder: FleetFolder,
): Promise<boolean> {
  const wasEdited = isEdited(host.machine, YAML);
  if (yaml === host.machine.facts.yaml && !wasEdited) return false;
  // It was away when the hosts changed, and could not start from this mixture.
  if (unknownHostIn(yaml, folder) !== undefined) {
    warn(`${host.name}: its ${YAML} has other hosts; ${cureForOtherHosts(folder, yaml)}`);
    return false;
  }
  if (wasEdited && yaml !== host.machine.facts.yaml)
    warn(`${host.name}: ${YAML} was edited on the host, and that version is kept as ${await host.keepCopy(YAML)}`);
  await host.commit(staged, wasEdited && yaml !== folder.text ? 'edited' : 'installed');
  return true;
}
