// The single checks of a verification. Each goes to the cluster through the client path, never to the code that did the
// repair. The answer 'wait' means that the check should be repeated, and 'wrong' that repeating it will not help.
import type { Millis } from '@reknit/base';
import { codeAndValues, say, textOf, type Wording } from '@reknit/base/codes';
import type { Answer, Driver, Keyspace, MemberStatus, StateHash, StoreClient } from '@reknit/model';
import { type Boot, describeSignal, isBadSignal, sameBoot } from '@reknit/model';

const KEYSPACES: readonly Keyspace[] = ['_system', 'default'];

export interface MemberEndpoint {
  readonly subject: string;
  readonly endpoint: string;
  /** Another agent supervises it and knows whether it ought to be up, so it is asked but not waited for. */
  readonly foreign?: true;
}

export interface CheckContext {
  readonly store: StoreClient;
  readonly driver: Pick<Driver, 'endpoint' | 'identify'> & Partial<Pick<Driver, 'probe' | 'verify' | 'signals'>>;
  readonly subject: string;
  /** The boot that was started, which must be the one that is verified. */
  readonly boot: Boot;
  /** A value for the canary that is unique to this verification. */
  readonly mark: string;
  /** Returns the members that ought to be up now, including the subject. */
  readonly members: () => readonly MemberEndpoint[];
  readonly callTimeoutMs: Millis;
}

export const good = (detail: Wording): Answer => ({ kind: 'good', detail: textOf(detail), ...codeAndValues(detail) });
const wait = (detail: Wording): Answer => ({ kind: 'wait', detail: textOf(detail), ...codeAndValues(detail) });
const wrong = (detail: string): Answer => ({ kind: 'wrong', detail });

export async function checkIdentity({ driver, subject, boot, callTimeoutMs }: CheckContext): Promise<Answer> {
  const found = await driver.identify(subject, callTimeoutMs);
  if (found === undefined) return wait(say('check.no-identity'));
  if (!sameBoot(found, boot)) return wrong(`boot ${found.bootId} (pid ${found.process.pid}) answers, not ${boot.bootId}`);
  return good(say('check.identity', { pid: boot.process.pid, boot: boot.bootId }));
}

export async function checkProbe({ driver, subject, callTimeoutMs }: CheckContext): Promise<Answer> {
  const { health } = (await driver.probe?.(subject, callTimeoutMs)) ?? { health: 'not-tried' };
  if (health === 'not-tried') return good(say('check.unprobed'));
  return health === 'good' ? good(say('check.probes')) : wait(say('check.probe-fails', { health }));
}

/** Its own verification may take longer than a call: it reads what it likes. */
const OWN_TIMEOUT_FACTOR = 10;

export async function checkOwn({ driver, subject, callTimeoutMs }: CheckContext): Promise<Answer> {
  return (await driver.verify?.(subject, callTimeoutMs * OWN_TIMEOUT_FACTOR)) ?? good(say('check.none-declared'));
}

/** The signal that led to the repair would show here again, since the soak has given it time to recur. */
export async function checkMetrics({ driver, subject }: CheckContext): Promise<Answer> {
  const signals = driver.signals?.(subject) ?? [];
  // A probe's window may be longer than the soak, so its last answer counts here, not its conclusion.
  const bad = signals.filter((signal) =>
    signal.kind === 'probe'
      ? signal.outcome !== 'good'
      : (signal.kind === 'metric' || signal.kind === 'log') && isBadSignal(signal),
  );
  if (bad.length > 0) return wait(bad.map(describeSignal).join('; '));
  const metrics = signals.filter(({ kind }) => kind === 'metric').length;
  return good(say('check.metrics', { count: metrics }));
}

/** The canary is written and read back through the restarted member, in `_system`. Clients' data are only read. */
export async function checkCanary(context: CheckContext): Promise<Answer> {
  const { store, subject, mark, driver, callTimeoutMs: timeoutMs } = context;
  const options = { endpoint: driver.endpoint(subject), timeoutMs };
  const key = `reknit/canary/${subject}`;
  await store.put('_system', key, mark, options);
  const read = await store.get('_system', key, options);
  if (read?.value !== mark) return wait(`the canary read back ${JSON.stringify(read?.value)}`);
  await store.get('default', 'reknit/canary', options);
  return good(say('check.canary'));
}

/** The leaders' positions when the check began. A moving target would never be reached under load. */
export type LagTargets = Map<Keyspace, number>;

export async function checkLag(context: CheckContext, targets: LagTargets): Promise<Answer> {
  const endpoint = context.driver.endpoint(context.subject);
  const lags: string[] = [];
  for (const keyspace of KEYSPACES) {
    const target = targets.get(keyspace) ?? (await leaderApplied(context, keyspace));
    if (target === undefined) return wait(say('check.no-leader', { keyspace }));
    targets.set(keyspace, target);
    const { raftAppliedIndex } = await context.store.status(keyspace, endpoint, { timeoutMs: context.callTimeoutMs });
    if (raftAppliedIndex < target) return wait(say('check.behind', { keyspace, count: target - raftAppliedIndex }));
    lags.push(`${keyspace} ${raftAppliedIndex} ≥ ${target}`);
  }
  return good(say('check.caught-up', { lags: lags.join(', ') }));
}

/** Every member that ought to be up answers, follows the same leader, and has applied what the leader had when the check began. */
export async function checkRedundancy(context: CheckContext, targets: LagTargets): Promise<Answer> {
  const members = context.members();
  let up = 0;
  for (const keyspace of KEYSPACES) {
    const statuses = await statusOfAll(context, keyspace);
    const silent = members.filter(({ foreign }, at) => foreign === undefined && statuses[at] === undefined);
    if (silent.length > 0) return wait(say('check.awaits', { members: silent.map((member) => member.subject).join(', ') }));
    const answered = statuses.filter((status) => status !== undefined);
    up = answered.length;
    const leaders = new Set(answered.map((status) => status.leaderId));
    const leader = answered.find((status) => status.memberId === status.leaderId);
    if (leaders.size !== 1 || leader === undefined) return wait(`${keyspace}: the members do not agree on a leader`);
    const target = targets.get(keyspace) ?? leader.raftAppliedIndex;
    targets.set(keyspace, target);
    const behind = answered.filter((status) => status.raftAppliedIndex < target);
    if (behind.length > 0) return wait(`${keyspace}: ${behind.length} of ${answered.length} members lag`);
  }
  return good(say('check.redundancy', { count: up, all: members.length }));
}

export async function checkHashes(context: CheckContext): Promise<Answer> {
  const revisions: string[] = [];
  for (const keyspace of KEYSPACES) {
    const statuses = await statusOfAll(context, keyspace);
    const answering = context.members().filter((_, at) => statuses[at] !== undefined);
    const revision = Math.min(...statuses.filter((status) => status !== undefined).map((status) => status.revision));
    if (!Number.isFinite(revision)) return wait('no member answers');
    const hashes = await hashesAt(context, answering, { keyspace, revision });
    if (new Set(hashes.map((hash) => hash.compactRevision)).size !== 1) return wait(`${keyspace}: a compaction is under way`);
    if (new Set(hashes.map((hash) => hash.hash)).size !== 1)
      return differing(context, answering, hashes, `${keyspace} at revision ${revision}`);
    revisions.push(`${keyspace} at ${revision}`);
  }
  return good(say('check.hashes', { revisions: revisions.join(', ') }));
}

/** If a majority of all members has the same hash, the others are errant. Otherwise it is unknown who is right. */
function differing(
  context: CheckContext,
  members: readonly MemberEndpoint[],
  hashes: readonly StateHash[],
  where: string,
): Answer {
  const holding = (hash: StateHash): number => hashes.filter((other) => other.hash === hash.hash).length;
  const right = hashes.find((hash) => holding(hash) * 2 > context.members().length);
  const errant = members.filter((_, at) => hashes[at]?.hash !== right?.hash).map(({ subject }) => subject);
  if (right === undefined) return wrong(`${where}: hashes differ, and no majority agrees`);
  const detail = `${where}: hashes differ: ${errant.join(', ')} differs from the majority`;
  return { kind: 'wrong', detail, errant };
}

/** A hash reads the whole keyspace, other calls a few bytes. */
const HASH_TIMEOUT_FACTOR = 20;

function hashesAt(
  context: CheckContext,
  members: readonly MemberEndpoint[],
  { keyspace, revision }: { readonly keyspace: Keyspace; readonly revision: number },
): Promise<StateHash[]> {
  const { store } = context;
  const timeoutMs = context.callTimeoutMs * HASH_TIMEOUT_FACTOR;
  return Promise.all(members.map((member) => store.hashKV(keyspace, member.endpoint, revision, { timeoutMs })));
}

/** The results are in the order of the members, with undefined for those that do not answer. */
function statusOfAll(context: CheckContext, keyspace: Keyspace): Promise<(MemberStatus | undefined)[]> {
  const { store, callTimeoutMs: timeoutMs } = context;
  const ask = (member: MemberEndpoint) => store.status(keyspace, member.endpoint, { timeoutMs }).catch(() => undefined);
  return Promise.all(context.members().map(ask));
}

async function leaderApplied(context: CheckContext, keyspace: Keyspace): Promise<number | undefined> {
  const statuses = (await statusOfAll(context, keyspace)).filter((status) => status !== undefined);
  return statuses.find((status) => status.memberId === status.leaderId)?.raftAppliedIndex;
}
