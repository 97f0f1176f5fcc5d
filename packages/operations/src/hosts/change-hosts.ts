// `reknit host add`, `replace` and `remove` on a host of the fleet. Each run derives its steps from what it finds, so it can be interrupted
// and repeated, also on another host.
import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { say } from '@reknit/base/codes';
import { type AgentConfig, rosterIn } from '@reknit/host/agent';
import { readReknitText } from '@reknit/host/components';
import { runningComponents } from '../cluster/deploy/changed-hosts.js';
import { deploymentIn, nearestDirectory } from '../cluster/deployment/deployment.js';
import { clusterIn, findCluster } from '../cluster/deployment/find-cluster.js';
import { isPerHost } from '../cluster/layout/layout.js';
import { readSettingsFile } from '../cluster/layout/settings.js';
import { type ClusterStatus, readStatus } from '../cluster/status/status.js';
import { isLed } from '../cluster/store/members.js';
import { invalidError, OperationError } from '../common/operation-error.js';
import { type ExecuteOptions, Executor } from './executor.js';
import { type Consent, type HostPlan, planChange, refuseImpossible, requireConsent, type Situation } from './plan.js';
import { type HostRequest, resolveRequest } from './request.js';
import { StagedFile } from './staged-file.js';
import { isListed, memberOn, reportOf, survey } from './survey.js';

export interface HostChangeOptions extends ExecuteOptions, Consent {
  readonly file?: string | undefined;
  readonly dryRun?: boolean | undefined;
  /** If false, it returns when the new host has to be started. */
  readonly wait?: boolean | undefined;
  readonly onPlanned: (plan: HostPlan) => void;
  /** Tells the operator how to start the new host. */
  readonly onAwaited: (advice: string) => void;
}

export interface HostsChanged extends HostPlan {
  readonly outcome: 'done' | 'dry-run' | 'awaits-host';
  /** The conditions that are not ok afterwards. */
  readonly problems: readonly string[];
  /** What the operator must still do. */
  readonly next: readonly string[];
}

/** @throws OperationError */
export async function changeHosts(request: HostRequest, options: HostChangeOptions): Promise<HostsChanged> {
  const work = await prepare(request, options);
  const { dataDir, plan, file } = work;
  options.onPlanned(plan);
  if (options.dryRun === true) return { ...plan, outcome: 'dry-run', problems: [], next: [] };
  requireConsent(plan, options);
  const executor = new Executor(work, options);
  const start = `Copy ${file.path} and the files that it names to ${plan.added?.name}, and run there:  reknit up -f FILE --host ${plan.added?.name}`;
  for (const { kind, text } of plan.steps) {
    if (kind === 'start' && options.wait === false)
      return { ...plan, outcome: 'awaits-host', problems: [], next: [start, 'Then run this command again.'] };
    options.onStep('begun', text);
    if (kind === 'start') options.onAwaited(start);
    await executor.run(kind).catch((error: unknown) => {
      throw error instanceof OperationError ? new OperationError(error.message, 'run this command again to continue') : error;
    });
  }
  const { conditions } = await readStatus(clusterIn(dataDir), 'fleet');
  const problems = conditions
    .filter(({ state }) => state !== 'ok')
    .map(({ id, state, reason }) => `${id} is ${state}: ${reason}`);
  return {
    ...plan,
    outcome: 'done',
    problems,
    next: [`${file.path} has the new hosts. Copy it to the others before you edit theirs.`],
  };
}

async function prepare(request: HostRequest, options: HostChangeOptions): Promise<ConstructorParameters<typeof Executor>[0]> {
  const { dataDir, layout, config } = deploymentIn(findCluster(undefined).dataDir ?? nearestDirectory(undefined));
  const path = fileOf(config, options.file);
  const written = await readSettingsFile(path, 'nothing was changed');
  if (written.fleet === undefined) throw invalidError(`${path} declares no fleet`, "name the fleet's file with -f");
  const change = resolveRequest(request, rosterIn(config), readReknitText(path));
  if (request.old === config.gossip?.host)
    throw invalidError(`this is host ${request.old}`, 'type the command on a host that stays');
  const status = await readStatus(clusterIn(dataDir), 'fleet');
  requireStore(status);
  const [running, seen] = [await runningComponents(dataDir), await survey(dataDir)];
  // Before the first revision of the fleet, only the file knows what a dead host had alone.
  const components = written.components.map((each) => running.find(({ name }) => name === each.name) ?? each);
  const situation = { ...change, seen, components, isPerHost: isPerHost(layout) };
  refuseImpossible(situation);
  refuseHalfDead(situation, status);
  const file = new StagedFile({ path, dataDir, by: options.by }, change);
  const plan = planChange(situation, file.files.final.components);
  await file.check(plan.steps.some(({ kind }) => kind === 'extend') ? 'both' : 'final', seen.roster, running);
  return { dataDir, situation, plan, file };
}

export const withoutRemoteCommands = (): OperationError =>
  invalidError(
    'the hosts of this fleet take no commands from each other',
    'set  fleet.remoteCommands: true  on each, or change the hosts by hand as docs/fleets.md says',
  );

function fileOf({ gossip, source }: AgentConfig, named: string | undefined): string {
  if (gossip === undefined) throw invalidError(say('command.no-fleet'), 'declare  fleet:  in reknit.yaml');
  if (gossip.remoteCommands !== true) throw withoutRemoteCommands();
  if (named !== undefined) return resolve(named);
  if (source === undefined) throw invalidError("this host has not recorded the fleet's file", 'name it with -f');
  if (!existsSync(join(dirname(source.path), '.installed'))) return source.path;
  throw invalidError(
    'this fleet was set up by  reknit install , whose folder has to change too',
    `type the command where you ran  reknit init ; if that folder is lost, add  -f ${source.path}`,
  );
}

function requireStore({ members, upgrade }: ClusterStatus): void {
  if (members.length > 0 && !members.some(isLed))
    throw new OperationError(
      'the store has no quorum',
      'bring hosts back, or let one continue alone as  reknit incidents  proposes',
    );
  if (upgrade !== undefined)
    throw new OperationError(
      'the upgrade is not finished',
      'run  reknit upgrade finish , for a dead host after  reknit member remove',
    );
}

/** Programs outlive their agent, and a member that answers shows that the machine is on. */
function refuseHalfDead({ seen, old }: Situation, { members }: ClusterStatus): void {
  if (old === undefined || !isListed(seen, old) || reportOf(seen, old.name) !== undefined) return;
  if (members.some(({ name, id }) => name === memberOn(seen, old)?.name && id !== undefined)) throw stillRuns(old.name);
}

export const stillRuns = (host: string): OperationError =>
  new OperationError(
    `the agent of ${host} does not report, but Reknit still runs there`,
    'let its agent reach the others again, or stop everything there with  reknit down',
  );
