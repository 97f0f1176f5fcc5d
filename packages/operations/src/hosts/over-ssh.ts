// A change of hosts from the folder of `reknit init`. A host that stays carries the plan out. This side installs the new machine, turns the
// old one's unit off, and keeps the folder and each host's reknit.yaml in step.
import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ownValue } from '@reknit/base';
import { addressIn, type RosterHost } from '@reknit/host/agent';
import { portIn } from '../cluster/layout/layout.js';
import { invalidError, OperationError, reasonOf, unreachableError } from '../common/operation-error.js';
import { warnings } from '../common/progress.js';
import { writeOwnedFile } from '../install/env-files.js';
import { Executor } from '../install/executor.js';
import { areEquivalent, type FleetFolder, readFleetFolder, readLogin, readMachine, YAML } from '../install/fleet-folder.js';
import { allInstalled } from '../install/forward.js';
import { isEdited, isOfThisCluster } from '../install/inspect.js';
import { uploadAndTry } from '../install/install.js';
import { planHost, problemsOf } from '../install/plan.js';
import { openRelease, type Release } from '../install/release.js';
import { RemoteHost, stagedName } from '../install/remote-host.js';
import { type AskPassword, failureOf, Ssh } from '../install/ssh.js';
import { initMachines } from '../machines/init.js';
import { machineFolder, readRecord, sharedYamlPath } from '../machines/plan-init.js';
import type { Machine } from '../machines/settings.js';
import { type HostChangeOptions, type HostsChanged, stillRuns, withoutRemoteCommands } from './change-hosts.js';
import { findLackingFiles, type LackingFiles } from './lacking-files.js';
import { type HostPlan, requireConsent } from './plan.js';
import { type HostRequest, hostsInText, stagesOf } from './request.js';
import { saveText } from './staged-file.js';

interface Options extends HostChangeOptions {
  readonly tarball?: readonly string[] | undefined;
  readonly askPassword: AskPassword;
}

interface Site {
  readonly ssh: Ssh;
  readonly folder: FleetFolder;
  /** The hosts that were there before, stay, and can be reached. */
  readonly hosts: readonly RemoteHost[];
  readonly runner: RemoteHost;
  readonly options: Options;
}

const machineOf = ({ name, address }: RosterHost): Machine => ({ name, address: addressIn(address).replace(/^\[|\]$/g, '') });
const has = ({ steps }: HostPlan, step: HostPlan['steps'][number]['kind']): boolean => steps.some(({ kind }) => kind === step);

/** @throws OperationError */
export async function changeHostsOverSsh(dir: string, request: HostRequest, options: Options): Promise<HostsChanged> {
  const folder = readFleetFolder(dir, undefined, 'settings', [request.old, request.added?.split('=')[0]]);
  if (folder.settings.fleet?.remoteCommands !== true) throw withoutRemoteCommands();
  using ssh = new Ssh(readLogin(dir), options.askPassword);
  const hosts = await allInstalled(ssh, folder, dir);
  const runner = hosts.find(({ machine }) => machine.facts.isActive);
  if (runner === undefined)
    throw unreachableError(`no other running host of ${dir} can be reached`, 'start them with  reknit install');
  const site = { ssh, folder, hosts, runner, options };
  const listed = request.added && ownValue(hostsInText(folder.text), request.added);
  const complete = listed ? { ...request, added: `${request.added}=${listed}` } : request;
  const plan = await runOnHost(site, complete, ['--dry-run']);
  options.onPlanned(plan);
  const [old, added] = await Promise.all([
    plan.old && open(site, plan.old).catch(() => undefined),
    plan.added && open(site, plan.added),
  ]);
  const leaving = old !== undefined && isOfThisCluster(old.machine) ? old : undefined;
  if (plan.isUnreachable && leaving?.machine.facts.hasProcesses === true) throw stillRuns(leaving.name);
  const scratch = mkdtempSync(join(tmpdir(), 'reknit-install-'));
  const removeScratch = (): void => rmSync(scratch, { recursive: true, force: true });
  const locks: AsyncDisposable[] = [];
  process.once('exit', removeScratch);
  try {
    const newcomer = added && (await checkNewHost(site, plan, { added, leaving }, scratch));
    if (options.dryRun === true) return plan;
    requireConsent(plan, options);
    for (const host of hosts) locks.push(await host.lock());
    if (!existsSync(sharedYamlPath(dir))) writeFileSync(sharedYamlPath(dir), folder.text);
    if (newcomer !== undefined) await addMachine(site, { ...newcomer, plan, request: complete });
    const { problems } = await runOnHost(site, complete, []);
    await writeFiles(site, plan, 'final');
    await leaving?.disable();
    if (plan.old !== undefined) takeOutOfFolder(dir, plan.old.name);
    return {
      ...plan,
      outcome: 'done',
      problems,
      next: [`${sharedYamlPath(dir)} has the new hosts. Correct the addresses in your clients and in Prometheus.`],
    };
  } finally {
    process.off('exit', removeScratch);
    removeScratch();
    for (const lock of locks) await lock[Symbol.asyncDispose]();
  }
}

/** The machine may have no folder, and every host has the same secret. */
async function open({ ssh, folder, runner }: Site, host: RosterHost): Promise<RemoteHost> {
  const machine = { ...machineOf(host), files: runner.machine.files.filter(({ path }) => path === 'secret'), copy: undefined };
  return await RemoteHost.open(await ssh.connect(machine), folder, machine);
}

/** It works on a copy of what is deployed, so edits in the folder that are not deployed yet stay so. */
async function runOnHost(
  { folder, runner, options }: Site,
  { old, added }: HostRequest,
  flags: readonly string[],
): Promise<HostsChanged> {
  const { confirmOff, acceptLoss, timeout, onStep } = options;
  const staged = stagedName();
  const path = `${folder.configDir}/${staged}`;
  const verb = old === undefined ? 'add' : added === undefined ? 'remove' : 'replace';
  const given = [old, added, confirmOff && '--confirm-off', acceptLoss && '--accept-loss', timeout && `--timeout=${timeout}ms`];
  await runner.stage(staged, runner.machine.facts.yaml!);
  const ended = await runner.reknit(
    ['host', verb, ...given.filter((word) => typeof word === 'string'), ...flags, '--json', '-f', path],
    {
      onLine: (stream, line) => stream === 'stderr' && line.startsWith('  ') && onStep('note', line.slice(2)),
    },
  );
  await runner.discard(staged);
  if (ended.code === 0) return JSON.parse(ended.output);
  const errors = ended.errors.slice(Math.max(0, ended.errors.search(/^reknit: /m))).replaceAll(path, folder.file);
  const [reason = '', ...cure] = failureOf({ ...ended, errors }).split('; ');
  throw new OperationError(
    reason,
    cure.join('; ') || `see  reknit status  on ${runner.name}`,
    ended.code === 2 ? 'invalid' : 'failed',
  );
}

/** The new machine is installed as the only host of a folder that holds what is deployed. */
function installationOf({ folder, runner }: Site, change: HostPlan, host: RemoteHost, release: Release) {
  const text = stagesOf(runner.machine.facts.yaml!, change)[has(change, 'extend') ? 'both' : 'final'];
  const settings = { ...folder.settings, fleet: { ...folder.settings.fleet!, hosts: hostsInText(text) } };
  const situation = {
    folder: { ...folder, text, settings },
    machines: [host.machine],
    release,
    members: undefined,
    force: false,
    start: false,
  };
  return { situation, plan: planHost(situation, host.machine) };
}

/** @returns what to install, or undefined if the machine runs already */
async function checkNewHost(
  site: Site,
  change: HostPlan,
  { added: host, leaving }: { readonly added: RemoteHost; readonly leaving: RemoteHost | undefined },
  scratch: string,
): Promise<Pick<Addition, 'added' | 'release' | 'lacking'> | undefined> {
  const { folder, runner, options } = site;
  const { name, facts } = host.machine;
  const { agentPort } = readRecord(folder.dir)!.settings;
  if (portIn(change.added!.address) !== agentPort)
    throw invalidError(`all agents of ${folder.dir} use port ${agentPort}`, 'leave the port out');
  if (has(change, 'join') && facts.hasData)
    throw new OperationError(
      `${name}: ${folder.data} is not empty`,
      'stop Reknit there, and move that directory and the data of its databases away',
    );
  if (!has(change, 'join') && facts.isActive) return undefined;
  const release = await openRelease(options.tarball ?? [], scratch);
  const running = runner.machine.facts.builds.current?.version ?? release.version;
  if (running !== release.version)
    throw invalidError(
      `the fleet runs Reknit ${running}, and ${name} would get ${release.version}`,
      'name that version with --tarball',
    );
  const { situation, plan } = installationOf(site, change, host, release);
  refuse(problemsOf(situation, host.machine, plan).map((text) => ({ host: name, text })));
  const others = [...site.hosts, ...(leaving ? [leaving] : [])];
  const lacking = await findLackingFiles(situation.folder, { added: host, old: change.old?.name, others });
  return { added: host, release, lacking };
}

function refuse(problems: readonly { readonly host: string | null; readonly text: string }[]): void {
  if (problems.length > 0)
    throw new OperationError(problems.map(({ host, text }) => `${host}: ${text}`).join('\n  '), 'then run this again');
}

interface Addition {
  readonly plan: HostPlan;
  readonly added: RemoteHost;
  readonly release: Release;
  readonly lacking: LackingFiles;
  readonly request: HostRequest;
}

/** The fleet hears of the machine only once that has the program, reaches the others and can use the file. */
async function addMachine(site: Site, { plan: change, added, release, lacking, request }: Addition): Promise<void> {
  const { folder, hosts, options } = site;
  const { dir } = folder;
  const { onStep } = options;
  const stage = has(change, 'extend') ? 'both' : 'final';
  const hadFolder = existsSync(machineFolder(dir, added.name));
  try {
    const text = stagesOf(folder.text, change)[stage];
    saveText(sharedYamlPath(dir), text);
    await initMachines(
      dir,
      Object.entries(hostsInText(text)).map(([name, address]) => machineOf({ name, address })),
      {},
    );
    if (change.old !== undefined) inheritFiles(dir, change.old.name, added.name);
    for (const { from, to } of lacking.inFolder) cpSync(from, to);
    const host = await RemoteHost.open(added.shell, folder, readMachine(dir, machineOf(change.added!)));
    const { situation, plan } = installationOf(site, change, host, release);
    const running = hosts
      .filter(({ machine }) => machine.facts.isActive)
      .map((each) => ({ host: each, plan: { ...plan, program: undefined, isRunning: true } }));
    refuse(await uploadAndTry(situation.folder, [...running, { host, plan }], release, onStep));
    await new Executor(situation.folder, [{ host, plan }], { start: false, onStep }).run();
    for (const file of lacking.onHosts) {
      await writeOwnedFile(host, file);
      onStep('done', `${added.name}: ${file.path} is copied from the other hosts`);
    }
  } catch (error) {
    saveText(sharedYamlPath(dir), folder.text);
    if (!hadFolder) takeOutOfFolder(dir, added.name);
    throw error;
  }
  await runOnHost(site, request, ['--no-wait']);
  await writeFiles(site, change, stage);
  onStep('begun', `${added.name}: starting the unit`);
  await added.enable();
  await added.start();
}

/** A host that cannot be reached keeps its old file, which the fleet's roster and revision outlive. */
async function writeFiles(site: Site, change: HostPlan, stage: 'both' | 'final'): Promise<void> {
  const { folder, hosts } = site;
  saveText(sharedYamlPath(folder.dir), stagesOf(folder.text, change)[stage]);
  const write = async (host: RemoteHost): Promise<void> => {
    const [before, staged] = [host.machine.facts.yaml!, stagedName()];
    const yaml = stagesOf(before, change)[stage];
    if (areEquivalent(before, yaml)) return;
    await host.stage(staged, yaml);
    await host.commit(staged, isEdited(host.machine, YAML) ? 'edited' : 'installed');
  };
  const all = [...hosts, ...(change.added && stage === 'final' ? [await open(site, change.added)] : [])];
  const warn = (error: unknown): void => warnings.publish(`warning: ${reasonOf(error)}`);
  await Promise.all(all.map((host) => write(host).catch(warn)));
}

/** The machine's folder may hold files of the operator, so it is only moved out of the way. */
function takeOutOfFolder(dir: string, name: string): void {
  rmSync(join(dir, 'monitoring', 'targets', `${name}.json`), { force: true });
  if (!existsSync(machineFolder(dir, name))) return;
  mkdirSync(join(dir, 'removed'), { recursive: true, mode: 0o700 });
  renameSync(machineFolder(dir, name), join(mkdtempSync(join(dir, 'removed', `${name}-`)), name));
}

/** The new machine needs the operator's own files too, such as env files. */
function inheritFiles(dir: string, old: string, added: string): void {
  const from = machineFolder(dir, old);
  const filter = (path: string): boolean => ![join(from, `${old}.env`), join(from, 'certs')].includes(path);
  if (existsSync(from)) cpSync(from, machineFolder(dir, added), { recursive: true, force: false, filter });
}
