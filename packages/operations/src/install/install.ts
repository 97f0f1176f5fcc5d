// `reknit install`: checks all hosts of a folder of `reknit init`, and then brings them to what it holds. Each run derives its steps
// from what the hosts have, so it can be interrupted and repeated.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { invalidError, OperationError, reasonOf } from '../common/operation-error.js';
import type { OnStep } from '../common/progress.js';
import { checkFencing } from './check-fencing.js';
import { checkLevel } from './check-level.js';
import { checkNetwork, type PlannedHost, type Problem, problemOf } from './check-network.js';
import { confirmWatch } from './confirm-watch.js';
import { type ExecuteOptions, Executor } from './executor.js';
import {
  areEquivalent,
  type FleetFolder,
  readFleetFolder,
  readLogin,
  saveLogin,
  withDeclarationOf,
  YAML,
} from './fleet-folder.js';
import { HostError } from './host-error.js';
import { isOfThisCluster } from './inspect.js';
import { type Member, planHost, problemsOf, problemsOfFleet, whyGrowing } from './plan.js';
import { openRelease, type Release } from './release.js';
import { RemoteHost } from './remote-host.js';
import { type AskPassword, type Login, Ssh } from './ssh.js';
import { stayingAfterUpgrade } from './staying-instances.js';
import { deployedUnsafe, refusedAtFirstStart } from './unsafe-settings.js';

export interface InstallOptions extends Login, ExecuteOptions {
  readonly tarball?: readonly string[];
  /** The hosts to leave alone. */
  readonly skip?: readonly string[];
  readonly force?: boolean;
  readonly dryRun?: boolean;
  readonly askPassword: AskPassword;
  readonly onPlanned: (hosts: readonly HostReport[]) => void;
}

export type Action = 'install' | 'upgrade' | 'back' | 'write' | 'join' | 'start' | 'restart';

export interface HostReport {
  readonly name: string;
  readonly arch: string;
  readonly from: string | null;
  readonly to: string | null;
  readonly actions: readonly Action[];
  readonly files: readonly string[];
}

export interface Installed {
  /** After `refused` nothing was changed. */
  readonly outcome: 'installed' | 'unchanged' | 'dry-run' | 'refused' | 'stopped';
  readonly hosts: readonly HostReport[];
  readonly problems: readonly Problem[];
  /** What the operator may do next. */
  readonly next: readonly string[];
}

/** @throws OperationError if the folder, a tarball or an option is wrong */
export async function installFleet(dir: string, options: InstallOptions): Promise<Installed> {
  const { tarball = [], skip = [], onStep } = options;
  const folder = readFleetFolder(dir);
  const names = folder.machines.map(({ name }) => name);
  if (skip.some((name) => !names.includes(name)) || names.every((name) => skip.includes(name)))
    throw invalidError(`--skip is ${skip.join(',')}`, `name some of ${names.join(', ')}`);
  const { user, sshConfig } = { ...readLogin(dir), ...options };
  using ssh = new Ssh({ user, sshConfig }, options.askPassword);
  const scratch = mkdtempSync(join(tmpdir(), 'reknit-install-'));
  const removeScratch = (): void => rmSync(scratch, { recursive: true, force: true });
  process.once('exit', removeScratch);
  try {
    const release = options.back === true ? undefined : await openRelease(tarball, scratch);
    const [hosts, problems]: [RemoteHost[], Problem[]] = [[], []];
    for (const machine of folder.machines.filter(({ name }) => !skip.includes(name))) {
      onStep('begun', `${machine.name}: checking the host`);
      try {
        hosts.push(await RemoteHost.open(await ssh.connect(machine), folder, machine));
      } catch (error) {
        if (!(error instanceof OperationError) || error.code === 'invalid') throw error;
        problems.push(problemOf(machine.name, error));
      }
    }
    const planned = await planAll(folder, hosts, release, options);
    problems.push(...planned.problems);
    const reports = planned.hosts.map((each) => reportOf(each, release));
    if (problems.length > 0) return { outcome: 'refused', hosts: reports, problems, next: [] };
    options.onPlanned(reports);
    if (options.dryRun === true) return { outcome: 'dry-run', hosts: reports, problems, next: [] };
    saveLogin(dir, { user, sshConfig });
    const ended = await carryOut(folder, planned.hosts, release, options);
    const isUnchanged = ended.outcome === 'installed' && reports.every(({ actions }) => actions.length === 0);
    return { ...ended, ...(isUnchanged && { outcome: 'unchanged' }), hosts: reports };
  } finally {
    process.off('exit', removeScratch);
    removeScratch();
  }
}

async function planAll(
  folder: FleetFolder,
  hosts: readonly RemoteHost[],
  release: Release | undefined,
  { force = false, start = true, confirm }: InstallOptions,
): Promise<{ readonly hosts: readonly PlannedHost[]; readonly problems: readonly Problem[] }> {
  const machines = hosts.map(({ machine }) => machine);
  const situation = { folder, machines, release, force, start, members: await membersOf(hosts) };
  const planned = hosts.map((host) => ({ host, plan: planHost(situation, host.machine) }));
  const ofHosts = await Promise.all(
    planned.map(async ({ host, plan }) => {
      const { isActive, isPending, isLocked } = host.machine.facts;
      const texts = isLocked ? ['another  reknit install  is running; wait for it'] : problemsOf(situation, host.machine, plan);
      const mayDrift = texts.length === 0 && plan.restarts && plan.obeysFile && isActive && !isPending && !force;
      const loss = texts.length === 0 && plan.restarts && isActive ? await host.whyRestartLoses(confirm) : undefined;
      return [mayDrift ? await driftOf(folder, host) : texts, loss ?? []].flat().map((text) => ({ host: host.name, text }));
    }),
  );
  const ofFleet = [...problemsOfFleet(situation), ...refusedAtFirstStart(folder, machines)];
  return { hosts: planned, problems: [...ofHosts.flat(), ...ofFleet.map((text) => ({ host: null, text }))] };
}

async function membersOf(hosts: readonly RemoteHost[]): Promise<readonly Member[] | undefined> {
  for (const host of hosts.filter(({ machine }) => machine.facts.isActive && isOfThisCluster(machine))) {
    const { code, output } = await host.reknit(['member', 'list', '--json']);
    if (code === 0) return JSON.parse(output).members;
  }
  return undefined;
}

/** A new agent starts from the host's file, which could undo a `rollback` or a `scale`. */
async function driftOf({ file, configDir }: FleetFolder, host: RemoteHost): Promise<readonly string[]> {
  const difference = await host.differenceFrom(YAML);
  if (difference === undefined) return [];
  return [
    `it does not run what ${configDir}/${YAML} declares (${difference}); declare what should run in ${file} and run  reknit apply --fleet , or restart it anyway with --force`,
  ];
}

function reportOf({ host: { name, machine }, plan }: PlannedHost, release: Release | undefined): HostReport {
  const { arch, builds } = machine.facts;
  const files = [...plan.files.map(({ path }) => path), ...(plan.yaml === undefined ? [] : [YAML])];
  const steps = { write: files.length > 0, join: plan.joins && plan.starts, start: plan.starts, restart: plan.restarts };
  const others = (['write', 'join', 'start', 'restart'] as const).filter((action) => steps[action]);
  const actions = plan.program === undefined ? others : [plan.program, ...others];
  const to = (release ?? builds.older ?? builds.current)?.version ?? null;
  return { name, arch, from: builds.current?.version ?? null, to, actions, files };
}

async function carryOut(
  folder: FleetFolder,
  hosts: readonly PlannedHost[],
  release: Release | undefined,
  options: InstallOptions,
): Promise<Omit<Installed, 'hosts'>> {
  const locks: AsyncDisposable[] = [];
  let outcome: Installed['outcome'] = 'refused';
  try {
    for (const { host } of hosts) locks.push(await host.lock());
    const problems = release === undefined ? [] : await uploadAndTry(folder, hosts, release, options.onStep);
    if (problems.length > 0) return { outcome, problems, next: [] };
    await checkLevel(hosts);
    await checkFencing(hosts, folder.configDir, options.confirm);
    outcome = 'stopped';
    const advice = await new Executor(folder, hosts, options).run();
    const unsafe = options.start === false ? [] : await deployedUnsafe(hosts.map(({ host }) => host));
    const staying = options.start === false ? [] : await stayingAfterUpgrade(hosts, folder.configDir);
    const ofWatch = options.start === false ? [] : await confirmWatch(folder, hosts, options.onStep);
    return {
      outcome: 'installed',
      problems,
      next: [...advice, ...ofWatch, ...unsafe, ...staying, ...adviceOn(folder, hosts, options)],
    };
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    const name = hosts.find(({ host }) => error instanceof HostError && error.host === host.name)?.host.name;
    return { outcome, problems: [name === undefined ? { host: null, text: reasonOf(error) } : problemOf(name, error)], next: [] };
  } finally {
    for (const lock of locks) await lock[Symbol.asyncDispose]();
  }
}

/** The last checks need the new program on the hosts. It lies apart from what runs, and is removed again if one fails. */
export async function uploadAndTry(
  folder: FleetFolder,
  hosts: readonly PlannedHost[],
  release: Release,
  onStep: OnStep,
): Promise<readonly Problem[]> {
  const lacking = hosts
    .filter(({ host, plan }) => plan.program !== undefined && host.machine.facts.builds.next?.id !== release.id)
    .map(({ host }) => host);
  const tarballs = new Map<string, string>();
  for (const arch of new Set(lacking.map(({ machine }) => machine.facts.arch))) {
    onStep('begun', `preparing Reknit ${release.version} with Node.js for ${arch}`);
    tarballs.set(arch, await release.tarballFor(arch));
  }
  const problems: Problem[] = [];
  const upload = (host: RemoteHost): Promise<void> =>
    host.upload(tarballs.get(host.machine.facts.arch)!).then(
      () => onStep('done', `${host.name}: the uploaded version works`),
      (error: unknown) => void problems.push(problemOf(host.name, error)),
    );
  if (lacking.length > 0) onStep('begun', `uploading to ${lacking.map(({ name }) => name).join(', ')}`);
  await Promise.all(lacking.map(upload));
  if (problems.length === 0 && hosts.some(({ plan }) => !plan.isRunning)) {
    onStep('begun', 'testing the ports between the hosts');
    problems.push(...(await checkNetwork(folder, hosts)));
  }
  if (problems.length > 0) await Promise.allSettled(lacking.map((host) => host.discardUpload()));
  return problems;
}

function adviceOn(
  { dir, file, text, settings }: FleetFolder,
  hosts: readonly PlannedHost[],
  { start }: InstallOptions,
): readonly string[] {
  if (start === false) return ['Nothing was started. To start the hosts, run this again without --no-start.'];
  const growth = whyGrowing(hosts.map(({ host }) => host.machine));
  if (growth !== undefined) return [`Note that ${growth}`];
  const apply = `reknit apply --fleet${dir === 'fleet' ? '' : ` -f ${file}`}`;
  const how =
    settings.fleet?.remoteCommands === true
      ? `run  ${apply}`
      : `set  fleet.remoteCommands: true , and run this again and  ${apply}`;
  if (hosts.some(({ host, plan }) => !areEquivalent(plan.yaml ?? host.machine.facts.yaml ?? '', text)))
    return [`The components, pages, backup or watch in ${file} are not deployed yet: ${how}`];
  return withDeclarationOf('', text) === text ? [`To deploy a program, declare it in ${file}, and ${how}`] : [];
}
