// Decides from the folder and the hosts' facts what `reknit install` changes on each host, and what forbids it. It does no I/O.

import { isIP } from 'node:net';
import { isLoopback } from '@reknit/config';
import { graveRemovals } from '@reknit/host/agent';
import { type Problem, parseReknitFile, type ReknitFile } from '@reknit/host/components';
import { hostCommand } from '../cluster/deploy/fixed-settings.js';
import { whyUnfinished } from '../cluster/deployment/growth-record.js';
import { whyNotStartedFrom } from '../cluster/start/keep-running.js';
import { formatElapsed } from '../common/format.js';
import { hostsInText } from '../hosts/request.js';
import { type PortUse, portUsesIn } from '../machines/port-uses.js';
import { hostPort, type Machine } from '../machines/settings.js';
import { compareVersions } from '../upgrade/order.js';
import { areEquivalent, type FleetFolder, IDENTITY_FILES, type MachineFile, withDeclarationOf, YAML } from './fleet-folder.js';
import { HOMES } from './host-paths.js';
import { digestOf, type HostFacts, type InspectedMachine, isEdited, isOfThisCluster } from './inspect.js';
import type { Release } from './release.js';

export interface Member {
  /** It is empty until the member has started. */
  readonly name: string;
  readonly id: string;
  readonly peerUrls: readonly string[];
}

export interface Situation {
  readonly folder: FleetFolder;
  readonly machines: readonly InspectedMachine[];
  /** It is undefined on the way back. */
  readonly release: Omit<Release, 'tarballFor'> | undefined;
  /** It is undefined if no member answers. */
  readonly members: readonly Member[] | undefined;
  readonly force: boolean;
  readonly start: boolean;
}

export interface HostPlan {
  /** The files whose content changes, without reknit.yaml. */
  readonly files: readonly MachineFile[];
  /** The files that are right, but were copied by hand and so are not in the host's record. */
  readonly unrecorded: readonly MachineFile[];
  readonly yaml: string | undefined;
  /** The paths that are replaced although they were edited on the host. */
  readonly edited: readonly string[];
  /** With `upgrade`, the member has data, and so its program changes only while the cluster is healthy. */
  readonly program: 'install' | 'upgrade' | 'back' | undefined;
  readonly isRunning: boolean;
  readonly joins: boolean;
  readonly starts: boolean;
  /** Whether its agent and its member are restarted. */
  readonly restarts: boolean;
  /** Whether its next agent runs what reknit.yaml declares, and not a later revision of the fleet. */
  readonly obeysFile: boolean;
}

/** A certificate is not valid before it was issued, and agents refuse old commands. */
const CLOCK_SKEW_MS_MAX = 5 * 60_000;

export const portsOf = ({ settings }: FleetFolder, { name }: Machine): readonly PortUse[] =>
  portUsesIn(settings).filter(({ hosts }) => hosts.includes(name));

export function peerUrlOf(folder: FleetFolder, machine: Machine): string {
  const { port } = portsOf(folder, machine).find(({ purpose }) => purpose === 'peers')!;
  return `${folder.settings.tls === undefined ? 'http' : 'https'}://${hostPort(machine, port)}`;
}

const isMemberOn = (folder: FleetFolder, machine: Machine, { name, peerUrls }: Member): boolean =>
  name === machine.name || peerUrls.includes(peerUrlOf(folder, machine));

export function planHost(situation: Situation, machine: InspectedMachine): HostPlan {
  const { folder, members, start } = situation;
  const { facts } = machine;
  const files = machine.files.filter(({ path, content }) => facts.digests.get(path) !== digestOf(content));
  const yaml = nextYaml(situation, machine);
  const program = programChange(situation, machine);
  const isRunning = runs(facts);
  const isOutdated = program !== undefined || yaml !== undefined || facts.isPending;
  return {
    files,
    unrecorded: machine.files.filter((file) => !files.includes(file) && !facts.unedited.has(file.path)),
    yaml,
    edited: [...files.map(({ path }) => path), ...(yaml === undefined ? [] : [YAML])].filter((path) => isEdited(machine, path)),
    program,
    isRunning,
    joins: members !== undefined && !members.some((member) => isMemberOn(folder, machine, member)),
    obeysFile: yaml !== undefined || !facts.isOutlived,
    starts: start && !facts.isActive,
    restarts: isRunning ? isOutdated : !facts.isPending && (program === 'upgrade' || program === 'back'),
  };
}

const runs = ({ isActive, hasProcesses }: HostFacts): boolean => isActive || hasProcesses;

const isBeforeFloor = ({ builds: { current } }: HostFacts): boolean =>
  current !== undefined && compareVersions({ knows: 0, release: current.version }, { knows: 0, release: '0.7.0' }) < 0;

function programChange({ release, machines }: Situation, { facts }: InspectedMachine): HostPlan['program'] {
  if (release === undefined) return facts.builds.older === undefined ? undefined : 'back';
  if (facts.builds.current?.id === release.id && facts.otherProgram === undefined) return undefined;
  // No rolling upgrade starts from these versions, but their data open once none of them runs.
  if (isBeforeFloor(facts) && !machines.some((each) => isBeforeFloor(each.facts) && runs(each.facts))) return 'install';
  return facts.hasMemberData && (facts.builds.current ?? facts.otherProgram) !== undefined ? 'upgrade' : 'install';
}

/** While the fleet runs, a host keeps the declaration that was deployed, and a new host gets it. */
function nextYaml({ folder, machines }: Situation, { facts }: InspectedMachine): string | undefined {
  const running = machines.find((each) => each.facts.isActive && each.facts.yaml !== undefined);
  const deployed = running && ((facts.isActive || facts.hasMemberData ? facts.yaml : undefined) ?? running.facts.yaml);
  const wanted = deployed === undefined ? folder.text : withDeclarationOf(deployed, folder.text);
  return facts.yaml !== undefined && areEquivalent(facts.yaml, wanted) ? undefined : wanted;
}

/** Each problem names its cause and its cure. */
export function problemsOf(situation: Situation, machine: InspectedMachine, plan: HostPlan): readonly string[] {
  const unfit = whyUnfit(situation, machine) ?? whyForeign(situation.folder, machine);
  if (unfit !== undefined) return [unfit];
  const { folder, force } = situation;
  const { name, facts } = machine;
  const busy = plan.isRunning ? [] : portsOf(folder, machine).filter(({ port }) => facts.busyPorts.includes(port));
  return [
    ...busy.map(
      ({ port }) => `port ${port} is in use; stop what  ss -ltnp  shows there, or choose other ports with  reknit init`,
    ),
    ...(force ? [] : plan.edited).map(
      (path) =>
        `${folder.configDir}/${path} was changed on the host; copy it to ${path === YAML ? folder.file : `${folder.dir}/machines/${name}/${path}`}, or replace it with --force`,
    ),
    !force &&
      facts.otherProgram !== undefined &&
      `${facts.otherProgram} is another installation; remove it, or replace it by a link into ${HOMES.current} with --force`,
    Math.abs(facts.clockAheadMs) > CLOCK_SKEW_MS_MAX &&
      `its clock differs from this one by ${formatElapsed(Math.abs(facts.clockAheadMs))}; set the one that is wrong`,
    plan.joins &&
      facts.hasMemberData &&
      `it has data, but is not a member of the cluster; take it out of ${folder.file}, or stop it and move ${folder.data} away to add it anew`,
    plan.restarts && whyNoRestart(situation, machine),
    whyNotThisVersion(situation, machine),
    plan.yaml !== undefined && whyRemoving(situation, machine, plan.yaml),
    plan.yaml !== undefined && whyNotThisYaml(situation, machine, plan.yaml),
  ].filter((problem) => typeof problem === 'string');
}

function whyUnfit({ release }: Situation, { address, facts }: InspectedMachine): string | undefined {
  const { system, arch, missingTools, addresses } = facts;
  if (system !== 'Linux' || !['x64', 'arm64'].includes(arch)) return `it is ${system} on ${arch}; use Linux on x64 or arm64`;
  if (missingTools.length > 0) return `it lacks ${missingTools.join(', ')}; install that first`;
  if (release?.arches.includes(arch) === false)
    return `it is ${arch}, and the tarball is for ${release.arches.join(', ')}; add a --tarball from  npm run tarball -- --arch ${arch}`;
  if (isIP(address) === 0 || isLoopback(address) || addresses.length === 0 || addresses.includes(address)) return undefined;
  return `ssh reaches a machine that does not have the address ${address}; correct your ssh configuration, or the address`;
}

/** No flag overrides this. */
function whyForeign({ configDir, data, dir }: FleetFolder, machine: InspectedMachine): string | undefined {
  const { digests, hasData, isActive, otherUnit } = machine.facts;
  if (otherUnit !== undefined)
    return `${otherUnit} is not a link to ${configDir}/reknit.service; remove it, or use another machine; if it runs what is to grow, stop it and start it under another name`;
  if (isOfThisCluster(machine)) return undefined;
  const cure = `use another machine or other paths (--config-dir and --data of  reknit init ), or stop that cluster and move its files away; if it is this cluster, make ${configDir}/secret and ${dir}/machines/${machine.name}/secret equal`;
  if ([...IDENTITY_FILES, YAML].some((path) => digests.has(path))) return `${configDir} belongs to another cluster; ${cure}`;
  if (hasData) return `${data} holds the data of an unknown cluster; ${cure}`;
  return isActive ? `the unit reknit runs another cluster; ${cure}` : undefined;
}

function whyNoRestart({ start }: Situation, { files, facts }: InspectedMachine): string | undefined {
  if (!start) return 'its change needs a restart; leave --no-start out';
  const unit = Buffer.from(files.find(({ path }) => path === 'reknit.service')!.content);
  if (unit.includes('ExecStopPost=') || !/\blimits"?:/.test(facts.yaml ?? '')) return undefined;
  return 'its unit cannot restart beside programs with limits; renew the units as CHANGELOG.md says under 0.2.0';
}

function whyNotThisVersion({ release }: Situation, { facts: { builds, hasMemberData } }: InspectedMachine): string | undefined {
  if (release === undefined)
    return (builds.older ?? builds.next) === undefined
      ? `it has no earlier version in ${HOMES.older}; go back by hand with  reknit upgrade --back`
      : undefined;
  const version = hasMemberData ? builds.current?.version : undefined;
  return compareVersions({ knows: 0, release: version }, { knows: 0, release: release.version }) > 0
    ? `it has Reknit ${version}, which is newer than ${release.version}; use that version, or undo an upgrade with --back`
    : undefined;
}

/** Returns the mistake of a declaration that names a host which its settings lack. */
export function unknownHostIn(yaml: string, { configDir }: FleetFolder): Problem | undefined {
  const read = parseReknitFile(yaml, configDir);
  return read.ok ? undefined : read.problems.find(({ path }) => /\.hosts\b/.test(path));
}

/** Names the command that leads from the hosts of a deployed file to those of the folder. */
export function cureForOtherHosts({ text, settings }: FleetFolder, deployed: string): string {
  const [before, after] = [Object.keys(hostsInText(deployed)), Object.keys(hostsInText(text))];
  const [old, added] = [before.find((name) => !after.includes(name)), after.find((name) => !before.includes(name))];
  return settings.fleet?.remoteCommands === true && (old ?? added) !== undefined
    ? `run  ${hostCommand(old, added)}`
    : 'change the hosts by hand, as docs/fleets.md says';
}

const deployedYaml = ({ machines }: Situation): string => machines.find(({ facts }) => facts.isActive)?.facts.yaml ?? '';

function whyNotThisYaml(situation: Situation, { name, facts }: InspectedMachine, yaml: string): string | undefined {
  const { folder } = situation;
  const { configDir, file, settings } = folder;
  const clash = unknownHostIn(yaml, folder);
  if (clash !== undefined)
    return `the deployed ${clash.path} ${clash.text}; ${cureForOtherHosts(folder, facts.yaml ?? deployedYaml(situation))}`;
  const before = facts.yaml === undefined ? undefined : parseReknitFile(withDeclarationOf('', facts.yaml), configDir);
  if (!before?.ok || !(facts.hasMemberData || before.file.data !== settings.data)) return undefined;
  const fixedIn = ({ data, fleet, cluster, tls }: ReknitFile): Readonly<Record<string, unknown>> => ({
    data,
    tls: tls !== undefined,
    'fleet.name': fleet?.name,
    [`fleet.hosts.${name}`]: fleet?.hosts[name],
    'cluster.clientPort': cluster?.clientPort,
    'cluster.protocol': cluster?.protocol ?? 'raft',
  });
  const [field] = Object.entries(fixedIn(before.file)).find(([key, value]) => fixedIn(settings)[key] !== value) ?? [];
  return field && `${file} changes ${field}, which cannot change one host at a time; leave it as ${configDir}/${YAML} has it`;
}

/** A fleet that is stopped starts with the declaration of the folder. */
function whyRemoving({ folder, machines }: Situation, { facts }: InspectedMachine, yaml: string): string | undefined {
  if (facts.yaml === undefined || !facts.hasData || machines.some((each) => each.facts.isActive)) return undefined;
  const [present, next] = [parseReknitFile(facts.yaml, folder.configDir), parseReknitFile(yaml, folder.configDir)];
  if (!present.ok || !next.ok) return undefined;
  const names = graveRemovals({ present: present.file.components, declared: next.file.components, of: 'deployment' });
  return names.length === 0 ? undefined : whyNotStartedFrom(folder.file, names).join('; ');
}

export const whyGrowing = (machines: readonly InspectedMachine[]): string | undefined =>
  machines.map(({ facts }) => whyUnfinished(facts.growth)?.join('; ')).find(Boolean);

/** The problems that concern no single host. */
export function problemsOfFleet(situation: Situation): readonly string[] {
  const { folder, machines, members, start } = situation;
  const growth = whyGrowing(machines);
  // A stopped host may be what the growth waits for, so a run that only starts hosts goes ahead.
  const changes = ({ restarts, yaml }: HostPlan): boolean => restarts || yaml !== undefined;
  if (growth !== undefined && machines.some((machine) => changes(planHost(situation, machine)))) return [growth];
  const removed = Object.entries(folder.settings.fleet!.hosts).find((host) =>
    machines.some(({ facts }) => facts.isActive && facts.removedHosts?.includes(host.join(' '))),
  )?.[0];
  if (removed !== undefined)
    return [
      `host ${removed} was removed from the fleet; finish that with  reknit host remove ${removed} , or run  reknit host add ${removed}`,
    ];
  const cureFor = (name: string): string =>
    folder.settings.fleet?.remoteCommands === true && Object.hasOwn(hostsInText(deployedYaml(situation)), name)
      ? cureForOtherHosts(folder, deployedYaml(situation))
      : `run  reknit member remove ${name}  on a host`;
  const isEmpty = machines.length === folder.machines.length && machines.every(({ facts }) => !facts.hasMemberData);
  if (start && isEmpty && folder.settings.cluster?.state === 'existing')
    return [
      `no host has data, but ${folder.file} has  state: existing ; restore a backup after  reknit install --no-start , or delete that line to begin an empty cluster`,
    ];
  return (members ?? [])
    .filter((member) => !folder.machines.some((machine) => isMemberOn(folder, machine, member)))
    .map(({ name, id }) => name || id)
    .map((name) => `the member ${name} is not in ${folder.file}; add it there, or ${cureFor(name)}`);
}
