// The hosts of `reknit grow`, and what it asks of them in both directions.
import { join } from 'node:path';
import { parseJson, shellWord } from '@reknit/base';
import { valuesOf, withSectionsOf } from '@reknit/config/read';
import type { HealthCondition } from '@reknit/health';
import { parseReknitFile, type ReknitFile } from '@reknit/host/components';
import { type GrowthRecord, isLedByMachine, type Stage, whyUnfinished } from '../cluster/deployment/growth-record.js';
import { requireHost } from '../cluster/fleet/fleet-commands.js';
import { describeProblems } from '../cluster/layout/settings.js';
import { invalidError, OperationError } from '../common/operation-error.js';
import type { OnStep } from '../common/progress.js';
import { withoutRemoteCommands } from '../hosts/change-hosts.js';
import { saveText } from '../hosts/staged-file.js';
import { type FleetFolder, readFleetFolder, withDeclarationOf } from '../install/fleet-folder.js';
import { allInstalled, applyThrough } from '../install/forward.js';
import { LOCKS } from '../install/host-paths.js';
import { RemoteHost } from '../install/remote-host.js';
import { type AskPassword, failureOf, type OnLine, type Ssh } from '../install/ssh.js';
import { SingleMachine } from './single-machine.js';

export interface GrowOptions {
  readonly host: string;
  /** The absolute path of the reknit.yaml that runs there. */
  readonly path: string;
  readonly data?: string | undefined;
  /** It stops before the takeover. */
  readonly prepare?: boolean | undefined;
  /** It gives the deployment back to the single machine. */
  readonly undo?: boolean | undefined;
  /** The databases in memory and the variables that may be lost, or the components that `undo` may take back to old settings. */
  readonly confirm?: readonly string[] | undefined;
  readonly askPassword: AskPassword;
  readonly onStep: OnStep;
  readonly onLine: OnLine;
}

export interface Fleet {
  readonly options: GrowOptions;
  /** The command line, as the operator repeats it. */
  readonly command: string;
  /** The folder as the command has found it. */
  readonly present: FleetFolder;
  readonly draftFile: string;
  /** It is undefined unless a takeover has begun. */
  readonly record: GrowthRecord | undefined;
  readonly single: SingleMachine;
  /** The host of the single machine. */
  readonly first: RemoteHost;
  /** The hosts that answer. */
  readonly hosts: readonly RemoteHost[];
}

export interface Growth extends Fleet {
  /** Its text is that of the grown file. */
  readonly folder: FleetFolder;
  readonly grown: ReknitFile;
}

const absentHostsOf = ({ present, hosts }: Pick<Fleet, 'present' | 'hosts'>): readonly string[] =>
  present.machines.map(({ name }) => name).filter((name) => hosts.every((each) => each.name !== name));

const absentError = (names: readonly string[], need: string, then: string = ''): OperationError =>
  new OperationError(
    `the fleet does not answer on ${names.join(', ')}, and ${need}`,
    `bring back a host that cannot be reached; for any other, run  reknit install${then && ` ${then}`}`,
  );

/** @throws OperationError */
export async function openFleet(ssh: Ssh, dir: string, options: GrowOptions): Promise<Fleet> {
  const { host, path, data } = options;
  const present = readFleetFolder(dir);
  requireHost(
    host,
    present.machines.map(({ name }) => name),
  );
  if (present.settings.fleet?.remoteCommands !== true) throw withoutRemoteCommands();
  const hosts = (await allInstalled(ssh, present, dir)).filter(({ machine }) => machine.facts.isActive);
  if (hosts.every(({ name }) => name !== host)) throw absentError([host], 'that host knows how far it has grown');
  for (const { growth } of hosts.map(({ machine }) => machine.facts)) {
    const obstacle = growth?.host === host && growth.path === path ? undefined : whyUnfinished(growth);
    if (obstacle !== undefined) throw invalidError(...obstacle);
  }
  const words = [`${host}:${path}`, ...(dir === 'fleet' ? [] : [dir]), ...(data === undefined ? [] : ['--data', data])];
  const command = `reknit grow ${words.map(shellWord).join(' ')}`;
  return await withMachine({ options, command, present, draftFile: join(dir, 'grow.yaml'), hosts });
}

async function withMachine(found: Omit<Fleet, 'first' | 'single' | 'record'>): Promise<Fleet> {
  const { options, hosts, present } = found;
  const first = hosts.find(({ name }) => name === options.host)!;
  const { growth } = first.machine.facts;
  const recorded = growth?.path === options.path ? growth : undefined;
  const single = await SingleMachine.open(first, options.path, options.data ?? recorded?.dataDir);
  const fleet = { ...found, first, single, record: undefined };
  if (recorded !== undefined) {
    // Somebody has given the file its name back, because the fleet is no longer wanted.
    const isVoid = !single.isRetired && (recorded.stage === 'copying' || recorded.stage === 'grown');
    return isVoid ? fleet : { ...fleet, record: recorded };
  }
  // Version 0.7.0 has recorded nothing. Its folder had components once the takeover was through, and its hosts after the replicas.
  const [isDeployed, isTakenOver] = [hasComponents(installedOn(first)), hasComponents(present.text)];
  if (!single.isRetired || !(isDeployed || isTakenOver)) return fleet;
  return {
    ...fleet,
    record: isDeployed ? newRecord(fleet, 'grown', installedOn(first)) : newRecord(fleet, 'copying', present.text),
  };
}

/** Each host may have a copy of the data. @throws OperationError */
export function requireAllHosts(fleet: Fleet): void {
  const absent = absentHostsOf(fleet);
  if (absent.length > 0) throw absentError(absent, 'all hosts are needed');
}

/** A rollout of all hosts needs their controller. @throws OperationError */
export function requireMajority({ present, hosts, record, command }: Fleet): void {
  if (hosts.length * 2 > present.machines.length) return;
  const undo = record?.isAlone ? `; or go back without them with  ${command} --undo` : '';
  throw absentError(absentHostsOf({ present, hosts }), 'the replicas need a majority', undo);
}

export function newRecord({ single, command, present }: Fleet, stage: Stage, text: string): GrowthRecord {
  const { host, path, text: originText } = single.origin;
  return { stage, host, path, originText, dataDir: single.dataDir, command, configDir: present.configDir, text };
}

const TAKE_TURN = `exec 9> ${LOCKS.takeover}
flock -n 9 || { echo "  $(hostname) is at work on this by itself; waiting for it" >&2; flock 9; }`;

/**
 * Gives the machine a record, and lets it take the steps that follow from that.
 * @returns the fleet as it is afterwards @throws OperationError
 */
export async function orderMachine(fleet: Fleet, order: GrowthRecord | 'go-on' | 'forget'): Promise<Fleet> {
  const { first, options } = fleet;
  const from = first.machine.facts.growth?.stage;
  const input = order === 'go-on' ? '' : JSON.stringify({ from, record: order === 'forget' ? undefined : order });
  const words = ['takeover', '--data', fleet.present.data];
  const { code } = await first.reknit(words, { before: TAKE_TURN, input, onLine: options.onLine });
  const present = readFleetFolder(fleet.present.dir);
  const again = await reopen(first, present);
  const { growth } = again.machine.facts;
  if (isLedByMachine(growth?.stage))
    throw new OperationError(
      `this command has lost its process on ${first.name}, where ${whyUnfinished(growth)![0]}`,
      `${first.name} goes on by itself; run this again to follow it`,
    );
  if (code !== 0)
    throw new OperationError(
      `${first.name} has refused this step, and has stopped nothing`,
      'correct what it names above; if it does not know the command, upgrade it with  reknit install',
    );
  return await withMachine({ ...fleet, present, hosts: fleet.hosts.map((each) => (each === first ? again : each)) });
}

/** Returns the fleet's file as it was last deployed to a host. */
export const installedOn = ({ machine }: RemoteHost): string => machine.facts.yaml!;

export const hasComponents = (text: string): boolean => componentNamesIn(text).length > 0;

export const withoutComponents = (text: string): string => withSectionsOf(text, { source: '', paths: [['components']] });

/** Returns the newest file that the fleet has got. */
export const deployedText = ({ first, record }: Fleet): string => [installedOn(first)].find(hasComponents) ?? record!.text;

/** Reads the folder's file after the takeover. A folder that has missed it gets the declaration first. @throws OperationError */
export function takenOver(fleet: Fleet): Growth {
  const { present } = fleet;
  if (!hasComponents(present.text)) saveText(present.file, withDeclarationOf(deployedText(fleet), present.text));
  return readGrowth(fleet, present.file);
}

export const componentNamesIn = (text: string): readonly string[] => Object.keys(Object(valuesOf(text)).components ?? {});

/** The settings are those of the folder, which may have changed since the file was written. @throws OperationError */
export function readGrowth(fleet: Fleet, file: string): Growth {
  const { present } = fleet;
  const named = readFleetFolder(present.dir, file);
  const text = withDeclarationOf(named.text, present.text);
  const read = parseReknitFile(text, present.configDir);
  if (!read.ok) throw invalidError(describeProblems(file, read.problems), 'nothing was changed');
  const machines = present.machines.map((each) => named.machines.find(({ name }) => name === each.name) ?? each);
  return { ...fleet, folder: { ...present, file, text, machines }, grown: read.file };
}

/** Inspects a host again, because each rollout changes its file. */
export const reopen = ({ shell, name }: RemoteHost, folder: FleetFolder): Promise<RemoteHost> =>
  RemoteHost.open(shell, folder, folder.machines.find((each) => each.name === name)!);

/** Returns whether all hosts run the folder's text. A host that has gone since the command began is left out. */
export async function deploy({ first, hosts, options }: Fleet, folder: FleetFolder): Promise<boolean> {
  const others = await Promise.allSettled(hosts.filter((each) => each !== first).map((host) => reopen(host, folder)));
  const runner = await reopen(first, folder);
  const opened = [runner, ...others.flatMap((each) => (each.status === 'fulfilled' ? each.value : []))];
  return (
    (await applyThrough(runner, opened, folder, { words: ['apply', '--fleet'], use: 'deploy', onLine: options.onLine })) === 0
  );
}

/** @throws OperationError */
export async function conditionsOn(host: RemoteHost): Promise<readonly HealthCondition[]> {
  const ended = await host.reknit(['status', '--json']);
  const { conditions, agent } = Object(parseJson(ended.output));
  if (agent && Array.isArray(conditions)) return conditions;
  throw new OperationError(`${host.name} has no status: ${failureOf(ended)}`, 'run this again when its agent answers');
}
