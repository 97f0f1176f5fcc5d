// Leads through a rolling upgrade, or back. Each run derives the next step from what the members and agents run, so
// it can be interrupted and repeated anywhere. The only record is a key in `_system` with the older version and the snapshot.
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { newestLevel, nextBackOffMs, utf8Decode } from '@reknit/base';
import { connectTo } from '../cluster/deployment/connections.js';
import { type FoundCluster, findCluster } from '../cluster/deployment/find-cluster.js';
import { privateMemberIn } from '../cluster/layout/layout.js';
import { readMembers } from '../cluster/store/members.js';
import { orElse } from '../common/files.js';
import { formatCount, plural } from '../common/format.js';
import { invalidError, OperationError, reasonOf, systemReason, unreachableError } from '../common/operation-error.js';
import type { OnStep } from '../common/progress.js';
import { sleep } from '../common/sleep.js';
import { describeLeftOut } from '../keyspaces/left-out.js';
import { checkMachine } from './check-machine.js';
import { requireFloorOfExternalAgents, runningIn, whyNoRollingUpgrade } from './floor.js';
import { requireRecentProxies } from './old-proxies.js';
import {
  adoptedMemberOf,
  compareVersions,
  describeVersion,
  type Goal,
  type Host,
  hostsToChange,
  isChanged,
  type ProgramVersion,
  successorOf,
} from './order.js';
import { type SavedData, saveData } from './save-data.js';
import { CALL_TIMEOUT_MS, NotServing, requireEqualData, type Survey, survey, type UpgradeAccess } from './survey.js';

export interface UpgradeOptions {
  readonly endpoints?: string;
  /** The version of this program. */
  readonly release: string;
  /** Restarts one host with the other version. Without it, only the first host is prepared. */
  readonly changeHost?: ((host: Host) => Promise<void>) | undefined;
  /** Takes the place of `changeHost` if the cluster has only one host. */
  readonly changeOnlyHost?: (host: Host, own: ProgramVersion) => Promise<void>;
  /** Is called before a host of this deployment is prepared for its restart. It may refuse that. */
  readonly beforeHost?: ((dataDir: string, host: Host) => Promise<void>) | undefined;
  readonly onStep: OnStep;
  readonly back?: boolean;
  readonly snapshot?: string;
  /** A duration in milliseconds. */
  readonly timeout?: number;
}

interface UpgradeRecord {
  readonly from: ProgramVersion;
  readonly to: ProgramVersion;
  readonly snapshot: SavedData & { readonly machine: string };
}

export interface Rolled {
  readonly direction: Goal['direction'];
  readonly snapshot: UpgradeRecord['snapshot'] | null;
  readonly changed: readonly string[];
  readonly remaining: readonly string[];
}

interface Roll extends UpgradeAccess {
  readonly options: UpgradeOptions;
  /** Reports the steps that are about members and hosts. It drops them for a private store. */
  readonly onMemberStep: OnStep;
}

const RECORD_KEY = 'reknit/upgrade';
export const TIMEOUT_MS = 120_000;
/** Before an upgrade has begun, no member is expected back from a restart. This outlasts an election and one lost call. */
const SERVES_WITHIN_MS = 8000;
const PAUSE_MS = { first: 100, max: 1000 };

/** Whether a cluster is known here and one of its members answers. */
export async function hasMembers(): Promise<boolean> {
  try {
    return (await unreachableReason(findCluster(undefined))) === undefined;
  } catch (error) {
    if (error instanceof OperationError) return false;
    throw error;
  }
}

async function unreachableReason(cluster: FoundCluster): Promise<string | undefined> {
  if (cluster.endpoints.length === 0) return 'this deployment has no members';
  await using client = connectTo(cluster);
  const members = await readMembers(client, cluster);
  if (members.some(({ role }) => role !== 'unreachable')) return undefined;
  return `no member answers at ${cluster.endpoints.join(', ')} (${members[0]?.reason})`;
}

/** Changes nothing. A cluster that does not answer passes, and `rollUpgrade` checks it once it does. @throws OperationError */
export async function requireFloor(): Promise<void> {
  const cluster = orElse(() => findCluster(undefined), undefined);
  if (cluster === undefined) return;
  await requireFloorOfExternalAgents(cluster);
  if (cluster.endpoints.length > 0) await requireFloorOfMembers(cluster);
  await requireRecentProxies(cluster.dataDir);
}

async function requireFloorOfMembers(cluster: FoundCluster): Promise<void> {
  await using client = connectTo(cluster);
  await using system = connectTo(cluster, { keyspace: '_system' });
  const now = await survey({ cluster, client, system }).catch(() => undefined);
  const refusal = now && whyNoRollingUpgrade(runningIn(now));
  if (refusal !== undefined) throw refusal;
}

export async function rollUpgrade(options: UpgradeOptions): Promise<Rolled> {
  const cluster = findCluster(options.endpoints);
  const reason = await unreachableReason(cluster);
  if (reason !== undefined) throw unreachableError(reason, 'see  reknit status  and  reknit upgrade --help');
  await using client = connectTo(cluster);
  await using system = connectTo(cluster, { keyspace: '_system' });
  const onMemberStep = privateMemberIn(cluster.dataDir) === undefined ? options.onStep : () => undefined;
  return await roll({ cluster, client, system, options, onMemberStep });
}

async function roll(context: Roll): Promise<Rolled> {
  const { options } = context;
  const own = { knows: newestLevel(), release: options.release };
  const direction = options.back === true ? 'back' : 'forward';
  await requireFloorOfExternalAgents(context.cluster);
  let now = await verifiedAtStart(context, own);
  const refusal = whyNoRollingUpgrade(runningIn(now));
  if (refusal !== undefined) throw refusal;
  refuseNewer(now, own);
  if (direction === 'forward') await requireRecentProxies(context.cluster.dataDir);
  let record = await readRecord(context, own);
  if (direction === 'back') await refuseFinished(context, now, own, record);
  else record = await withSnapshot(context, now, own, record);
  const goal: Goal = { direction, own, from: record?.from };
  context.onMemberStep('done', 'every member is healthy, and all have the same data');
  reportOrder(context.onMemberStep, now, goal);
  if (direction === 'forward' && now.finishesByItself && now.level < own.knows)
    context.onMemberStep(
      'note',
      'This cluster finishes the upgrade by itself once all its members and agents are new. After that only a restore leads back.',
    );
  if (direction === 'forward') await warnOfFencing(options.onStep, now, goal);
  const changed: string[] = [];
  const { changeOnlyHost } = options;
  const changeHost = changeOnlyHost && now.hosts.length === 1 ? (host: Host) => changeOnlyHost(host, own) : options.changeHost;
  for (;;) {
    const [next] = hostsToChange(now.hosts, goal);
    if (next === undefined) break;
    if (changed.includes(next.name))
      throw new OperationError(`${next.name} has returned to its former version`, 'find out what starts that version there');
    if (context.cluster.dataDir !== undefined) await options.beforeHost?.(context.cluster.dataDir, next);
    await handOver(context, next, goal);
    if (changeHost === undefined) break;
    now = await change(context, next, goal, changeHost);
    changed.push(next.name);
  }
  const remaining = hostsToChange(now.hosts, goal).map(({ name }) => name);
  options.onStep('note', conclusion(context, now, goal));
  return { direction, snapshot: record?.snapshot ?? null, changed, remaining };
}

/** Only the new program can run the test, once it lies on that host. */
async function warnOfFencing(onStep: OnStep, { hosts }: Survey, goal: Goal): Promise<void> {
  const failure = await checkMachine();
  if (failure !== undefined) onStep('note', `warning: ${failure}`);
  const untested = hostsToChange(hosts, goal).filter(({ agentLevels }) => agentLevels.length > 0);
  if (hosts.length > 1 && untested.length > 0)
    onStep('note', 'Before the new version starts on a host with a database, run its  reknit upgrade --check  there.');
}

/** Returns how long a step is repeated after this failure, unless the operator has given a time. */
type Patience = (cause: unknown) => number;

/** Repeats `attempt` until it succeeds or the time of a step is over. */
async function patiently<T>(
  { options }: Roll,
  failure: string,
  attempt: () => Promise<T>,
  patienceMs: Patience = () => TIMEOUT_MS,
): Promise<T> {
  const beganAt = performance.now();
  for (let pauseMs = PAUSE_MS.first; ; pauseMs = nextBackOffMs(PAUSE_MS, pauseMs)) {
    try {
      return await attempt();
    } catch (cause) {
      const cure = 'fix that (see  reknit status ), and run this command again';
      if (performance.now() - beganAt >= (options.timeout ?? patienceMs(cause)))
        throw new OperationError(`${failure}: ${reasonOf(cause)}`, cure, 'failed', { cause });
      options.onStep('waiting', reasonOf(cause));
      await sleep(pauseMs);
    }
  }
}

async function verify(context: Roll, check: (now: Survey) => void): Promise<Survey> {
  const now = await survey(context);
  check(now);
  await requireEqualData(context, now);
  return now;
}

/** During an upgrade the operator restarts a host and runs this command again, so its members get the whole time of a step. */
function verifiedAtStart(context: Roll, own: ProgramVersion): Promise<Survey> {
  let hasBegun = false;
  const attempt = async (): Promise<Survey> => {
    // If the record cannot be read, the survey says why.
    const begun = readRecord(context, own).catch(() => undefined);
    try {
      const now = await survey(context);
      // Members that are too old need not be able to compare their data.
      if (whyNoRollingUpgrade(runningIn(now)) === undefined) await requireEqualData(context, now);
      return now;
    } finally {
      if ((await begun) !== undefined) hasBegun = true;
    }
  };
  const patienceMs: Patience = (cause) => (cause instanceof NotServing && !hasBegun ? SERVES_WITHIN_MS : TIMEOUT_MS);
  return patiently(context, 'no host may be stopped now', attempt, patienceMs);
}

const versionsIn = (hosts: readonly Host[]): readonly ProgramVersion[] =>
  hosts.flatMap(({ members }) => members.map(({ version }) => version)).toSorted(compareVersions);

function refuseNewer({ hosts }: Survey, own: ProgramVersion): void {
  const newest = versionsIn(hosts).at(-1) ?? own;
  if (compareVersions(newest, own) <= 0) return;
  throw new OperationError(
    `a member runs ${describeVersion(newest)}, and this command is ${describeVersion(own)}`,
    'use the command of the newer version, also to go back',
  );
}

async function refuseFinished(
  { client }: Roll,
  { hosts, level }: Survey,
  own: ProgramVersion,
  record: UpgradeRecord | undefined,
): Promise<void> {
  const older = versionsIn(hosts).find((version) => compareVersions(version, own) < 0) ?? record?.from;
  if (level <= (older?.knows ?? own.knows - 1)) return;
  const snapshot = record === undefined ? 'a backup from before' : `${record.snapshot.file} (on ${record.snapshot.machine})`;
  const leftOut = record && (await describeLeftOut(client, snapshot));
  throw new OperationError(
    `the upgrade is finished: the cluster uses level ${level}, which older versions cannot read`,
    leftOut === undefined
      ? `stay with this version; ${snapshot} has the data without any later write`
      : `stay with this version, or restore a continuous backup; ${leftOut}`,
  );
}

/** Returns undefined unless an upgrade to this version has begun. */
async function readRecord({ system }: Roll, own: ProgramVersion): Promise<UpgradeRecord | undefined> {
  const [stored] = (await system.kv.range({ key: RECORD_KEY }, { timeoutMs: CALL_TIMEOUT_MS })).kvs;
  const record: UpgradeRecord | undefined = stored && JSON.parse(utf8Decode(stored.value));
  return record !== undefined && compareVersions(record.to, own) === 0 ? record : undefined;
}

/** Saves the data anew until the first member has been changed, because the record may be that of an upgrade that was taken back. */
async function withSnapshot(
  { client, system, options }: Roll,
  { hosts }: Survey,
  own: ProgramVersion,
  record: UpgradeRecord | undefined,
): Promise<UpgradeRecord | undefined> {
  const versions = versionsIn(hosts);
  const older = versions.filter((version) => compareVersions(version, own) < 0);
  const [from] = older;
  if (from === undefined || (record !== undefined && older.length < versions.length)) return record;
  const file = resolve(options.snapshot ?? `before-upgrade-${new Date().toISOString().replace(/[-:.]/g, '')}.db`);
  if (existsSync(file)) throw invalidError(`${file} exists`, 'name another file with --snapshot');
  options.onStep('begun', `saving the data to ${file}`);
  const saved = await saveData(client, file).catch((cause: unknown) => {
    const cure = 'nothing was changed: try again, or name another file with --snapshot';
    throw new OperationError(`cannot save the data to ${file}: ${systemReason(cause)}`, cure, 'failed', { cause });
  });
  options.onStep('done', `saved ${plural(saved.keys, 'key')} at revision ${formatCount(saved.revision)}`);
  const begun = { from, to: own, snapshot: { ...saved, machine: hostname() } };
  await system.kv.put({ key: RECORD_KEY, value: JSON.stringify(begun) }, { timeoutMs: CALL_TIMEOUT_MS });
  return begun;
}

function reportOrder(onStep: OnStep, { hosts }: Survey, goal: Goal): void {
  const describe = ({ name, members }: Host): string => {
    const roles = members.map(
      (member) => `${member.leads.length > 0 ? 'leader' : 'follower'} ${member.name}, ${describeVersion(member.version)}`,
    );
    return `${name}: ${roles.join('; ') || 'an agent without a member'}`;
  };
  for (const host of hosts.filter((each) => isChanged(each, goal))) onStep('done', describe(host));
  for (const [at, host] of hostsToChange(hosts, goal).entries()) onStep('note', `${at + 1}. ${describe(host)}`);
}

/** A leader that is killed does not hand over, and writes would wait for an election. */
async function handOver(context: Roll, { name }: Host, goal: Goal): Promise<void> {
  await patiently(context, `${name} cannot give up its leadership`, async () => {
    const { hosts } = await survey(context);
    const host = hosts.find((each) => each.name === name);
    const successor = host && successorOf(host, hosts, goal);
    if (host === undefined || successor === undefined) return;
    for (const { leads, endpoint } of host.members)
      for (const keyspace of leads) {
        const { maintenance } = keyspace === 'default' ? context.client : context.system;
        await maintenance.moveLeader(successor.id, endpoint, { timeoutMs: CALL_TIMEOUT_MS });
        context.options.onStep('note', `${successor.name} now leads keyspace ${keyspace}`);
      }
  });
}

async function change(context: Roll, host: Host, goal: Goal, changeHost: (host: Host) => Promise<void>): Promise<Survey> {
  context.onMemberStep('begun', `changing ${host.name}`);
  await changeHost(host);
  const check = ({ hosts }: Survey): void => {
    const after = hosts.find(({ name }) => name === host.name);
    if (after === undefined || (after.agentLevels.length === 0 && host.agentLevels.length > 0))
      throw new Error('its agent is not back');
    if (!isChanged(after, goal)) throw new Error(`it does not run the ${goal.direction === 'back' ? 'older' : 'new'} version`);
  };
  const now = await patiently(context, `${host.name} is not verified, so no further host is changed`, () =>
    verify(context, check),
  );
  context.onMemberStep('done', `${host.name} is changed: every member is healthy, and all have the same data`);
  return now;
}

function conclusion({ cluster }: Roll, { hosts, level, finishesByItself }: Survey, goal: Goal): string {
  const isPrivate = privateMemberIn(cluster.dataDir) !== undefined;
  const { direction, own } = goal;
  const [next] = hostsToChange(hosts, goal);
  if (direction === 'back')
    return next === undefined
      ? 'Every host runs the older version.'
      : `Next: start the older version on ${next.name}, then run  reknit upgrade --back  again.`;
  if (next !== undefined) {
    const adopted = adoptedMemberOf(next, own);
    const step = adopted === undefined ? `start ${describeVersion(own)}` : `run  reknit restart ${adopted.name} `;
    const end = finishesByItself ? '' : ' At the end:  reknit upgrade finish';
    return `Next: ${step} on ${next.name}, then run  reknit upgrade  again.${end}`;
  }
  const finish = level < own.knows && !finishesByItself ? ' When you no longer need to roll back:  reknit upgrade finish' : '';
  return `${isPrivate ? 'Reknit' : 'Every host'} runs ${describeVersion(own)}.${finish}`;
}
