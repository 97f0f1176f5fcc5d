// The conditions of the sharded keyspaces. One is `ok` only if each of its shards has just served a read with all its replicas.

import { joined, type Message, say } from '@reknit/base/codes';
import {
  FRESH_MS,
  hasAlarm,
  isBeingRestored,
  isDown,
  isShort,
  type KeyspaceLayout,
  type ShardLayout,
  type ShardState,
} from '@reknit/model';
import { conditionId, conditionOf, type HealthCondition, type Judgement, STORE_ID } from './condition.js';
import { type HealthEvidence, isReporting, type KeyspaceReport, type ShardsReport } from './evidence.js';

/** A reason names this many shards. */
const NAMED_MAX = 6;

export const reportOfLayout = ({ keyspaces, held }: ShardLayout, ageMs: number): ShardsReport => ({
  ageMs,
  held,
  keyspaces: keyspaces.map(reportOfKeyspace),
});

function reportOfKeyspace({ name, replicas, shards }: KeyspaceLayout): KeyspaceReport {
  const those = (test: (shard: ShardState) => boolean): readonly number[] => shards.filter(test).map(({ index }) => index);
  const worst = shards.find((shard) => isDown(shard) && !isBeingRestored(shard)) ?? shards.find(isDown) ?? shards.find(hasAlarm);
  return {
    name,
    shards: shards.length,
    down: those(isDown),
    short: those((shard) => isShort(shard, replicas)),
    refusing: those(hasAlarm),
    moving: those(({ move }) => move !== undefined),
    unavailable: [...new Set(shards.flatMap(({ unavailable }) => unavailable))].sort(),
    error: worst?.error,
    code: worst?.code,
  };
}

/** The age of a host's report comes on top of that of the look, and a shard without a majority delays the look. */
export const isCurrent = ({ ageMs }: Pick<ShardsReport, 'ageMs'>): boolean => ageMs !== undefined && ageMs <= 2 * FRESH_MS;

/**
 * The result is empty if there is no sharded keyspace.
 * @param known the conditions of the store and its members, among others
 */
export function keyspaceConditions(evidence: HealthEvidence, known: readonly HealthCondition[]): readonly HealthCondition[] {
  const ofHosts = evidence.hosts.filter(isReporting).flatMap(({ ageMs, report: { shards } }) => {
    return shards === undefined ? [] : [{ ...shards, ageMs: shards.ageMs === undefined ? undefined : shards.ageMs + ageMs }];
  });
  const reports = [...(evidence.shards === undefined ? [] : [evidence.shards]), ...ofHosts];
  const [newest] = reports.filter(isCurrent).sort((left, right) => left.ageMs! - right.ageMs!);
  const store = known.find(({ id }) => id === STORE_ID);
  if (newest === undefined || store?.outage === true) {
    const names = new Set(reports.flatMap(({ keyspaces }) => keyspaces.map(({ name }) => name)));
    const failure = reports.flatMap((report) => report.failure ?? [])[0];
    return [...names].map((name) => conditionOf('keyspace', name, withoutEvidence(store, failure)));
  }
  const differing = reports.flatMap((report) => report.differing ?? []);
  const subjects = evidence.hosts.filter(isReporting).flatMap(({ report }) => report.subjects);
  return newest.keyspaces.map((keyspace) => {
    // A member names its full keyspaces only while `default` takes writes, and a full disk stops both.
    const full =
      subjects.find(({ fullKeyspaces }) => fullKeyspaces?.includes(keyspace.name)) ??
      subjects.find(({ component, refusesWrites }) => component === undefined && refusesWrites);
    const alarmed = full && conditionId('member', full.subject);
    const judgement = judge(keyspace, { known, differing, alarmed, held: newest.held === true });
    return conditionOf('keyspace', keyspace.name, { ...judgement, evidenceAt: evidence.now - newest.ageMs! });
  });
}

function withoutEvidence(store: HealthCondition | undefined, failure: string | undefined): Judgement {
  const unknown = { state: 'unknown', evidenceAt: undefined } as const;
  if (store?.outage === true)
    return { ...unknown, reason: say('keyspace.no-store'), expected: store.expected, causedBy: STORE_ID };
  const reason = failure === undefined ? say('keyspace.unread') : say('keyspace.unreadable', { error: failure });
  return { ...unknown, reason, next: 'reknit keyspace list' };
}

interface Surroundings {
  readonly known: readonly HealthCondition[];
  /** The shards whose replicas have different hashes. */
  readonly differing: readonly string[];
  /** The condition of the member that an alarm in the keyspace is about. */
  readonly alarmed: string | undefined;
  readonly held: boolean;
}

function judge(keyspace: KeyspaceReport, { known, differing, alarmed, held }: Surroundings): Omit<Judgement, 'evidenceAt'> {
  const { name, shards = 0, down = [], short = [], refusing = [], moving = [], unavailable = [], error, code } = keyspace;
  const next = `reknit keyspace describe ${name}`;
  const members = unavailable.map((member) => known.find((each) => each.kind === 'member' && each.name === member));
  const unwell = members.filter((member) => member !== undefined && member.state !== 'ok');
  const cause = {
    causedBy: (unwell.find((member) => member?.expected !== true) ?? unwell[0])?.id,
    expected: members.length > 0 && members.every((member) => member?.expected === true),
  };
  const without = unavailable.length === 0 ? [] : [say('keyspace.unavailable-members', { members: unavailable.join(', ') })];
  const some = (indexes: readonly number[]): Message => {
    const named = `${indexes.slice(0, NAMED_MAX).join(', ')}${indexes.length > NAMED_MAX ? ', …' : ''}`;
    return say('keyspace.shards', { count: indexes.length, all: shards, indexes: named });
  };
  // Without an approval the command only shows its plan.
  const recover = `reknit keyspace recover ${name}`;
  // An operator has begun this, so it is paged only if it lasts.
  if (isBeingRestored({ error, code }))
    return { state: 'down', reason: say('keyspace.restoring', { shards: some(down) }), next: `${recover} --from backup` };
  if (down.length > 0) {
    const reason = joined([say('keyspace.no-majority', { shards: some(down) }), ...without]);
    return { state: 'down', reason, next: unavailable.length === 0 ? next : recover, outage: true, ...cause };
  }
  const different = differing.filter((shard) => shard.startsWith(`${name}/`));
  if (different.length > 0)
    return { state: 'degraded', reason: say('keyspace.diverged', { shards: different.join(', ') }), next: 'reknit check' };
  if (refusing.length > 0)
    return {
      state: 'degraded',
      reason: say('keyspace.refuses-writes', { shards: some(refusing), error }),
      next,
      refusesWrites: true,
      causedBy: alarmed,
    };
  const moves = moving.length === 0 ? [] : [say('keyspace.moving', { shards: some(moving) })];
  if (short.length === 0) return { state: 'ok', reason: joined([say('keyspace.ok'), ...moves]) };
  const reason = joined([say('keyspace.replicas-missing', { shards: some(short) }), ...without, ...moves]);
  if (held)
    return { state: 'degraded', reason: joined([reason, say('keyspace.rebalancing-held')]), next: 'reknit why', ...cause };
  return { state: 'degraded', reason, next, ...cause };
}
