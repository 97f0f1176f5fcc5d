// This file answers etcd's HTTP probes. /health gives one reason as JSON. /livez and /readyz run named checks, each of which
// also has a path of its own, such as /readyz/non_learner.
import type { Millis } from '@reknit/base';
import { createRangeRequest } from '@reknit/etcd-api';
import type { HttpResponse } from '@reknit/grpc';
import { CorruptRecordError } from '@reknit/mvcc';
import { EtcdErrors } from '../errors.js';
import type { ApiMember } from './context.js';

/** Probes of load balancers and orchestrators give up after a second or two, so a later answer is useless. */
const READ_WITHIN: Millis = 1000;

type CheckedMember = Pick<ApiMember, 'closed' | 'isLearner' | 'group' | 'self' | 'shards' | 'forks'> & {
  readonly scrubber: { readonly stateDamaged: boolean };
};

/** It is told the outcome of every check, so that metrics can count them. */
export type HealthObserver = (type: 'health' | 'livez' | 'readyz', name: string, passed: boolean) => void;

/** Calls back with the reason of a failure, or with undefined if the check passed. */
type Check = (member: CheckedMember, done: (reason: string | undefined) => void) => void;

const ANY_KEY = createRangeRequest({ key: Uint8Array.of(0), countOnly: true });

const unserved = (member: CheckedMember): string => (member.closed ? EtcdErrors.stopped : EtcdErrors.noLeader).message;

const serializableRead: Check = (member, done) => {
  const group = member.group('default');
  if (member.closed || group === undefined) return done(unserved(member));
  try {
    group.space.range(ANY_KEY);
  } catch (error) {
    if (!(error instanceof CorruptRecordError)) throw error;
    return done(error.message);
  }
  done(undefined);
};

const linearizableRead: Check = (member, done) => {
  const group = member.group('default');
  if (member.closed || group === undefined || !group.hasLeader) return done(unserved(member));
  group.read({ ready: () => done(undefined), failed: ({ message }) => done(message) }, READ_WITHIN);
};

/** Damage that this member has found in its own state counts as the alarm CORRUPT. */
function alarmsOf(member: CheckedMember): readonly string[] {
  const raised = member.group('default')?.alarms.raised.map(({ kind }) => kind.toUpperCase()) ?? [];
  return member.scrubber.stateDamaged ? [...raised, 'CORRUPT'] : raised;
}

const CHECKS: Readonly<Record<'livez' | 'readyz', Readonly<Record<string, Check>>>> = {
  livez: { serializable_read: serializableRead },
  readyz: {
    data_corruption: (member, done) =>
      done(!member.closed && alarmsOf(member).includes('CORRUPT') ? 'alarm activated: CORRUPT' : member.forks.whyUnserved()),
    serializable_read: serializableRead,
    linearizable_read: linearizableRead,
    non_learner: (member, done) => done(member.isLearner ? 'not supported for learner' : undefined),
    shard_copies: (member, done) => done(member.shards.replacement.whyIncomplete),
  },
};

type Respond = (response: HttpResponse) => void;

type HealthRoute = (query: string, respond: Respond) => void;

export function healthRoutes(member: CheckedMember, observe: HealthObserver): ReadonlyMap<string, HealthRoute> {
  const routes = new Map<string, HealthRoute>([['/health', healthRoute(member, observe)]]);
  for (const type of ['livez', 'readyz'] as const) {
    const checks = Object.entries(CHECKS[type]);
    const run = (chosen: typeof checks, query: string, respond: Respond): void =>
      runChecks(member, chosen, (outcomes) => {
        for (const { name, reason } of outcomes) observe(type, name, reason === undefined);
        respond(report(outcomes, query));
      });
    routes.set(`/${type}`, (query, respond) =>
      run(
        checks.filter(([name]) => isListed(member, name) && !excludes(query, name)),
        query,
        respond,
      ),
    );
    for (const check of checks) routes.set(`/${type}/${check[0]}`, (query, respond) => run([check], query, respond));
  }
  return routes;
}

/** Without sharded keyspaces, the list of checks is exactly etcd's. */
const isListed = ({ shards }: CheckedMember, name: string): boolean =>
  name !== 'shard_copies' || shards.table.keyspaces.length > 0;

const excludes = (query: string, name: string): boolean => query.split('&').includes(`exclude=${name}`);

/** A member is healthy if it has no alarm and can serve a linearizable read now, or a local one with `serializable=true`. */
function healthRoute(member: CheckedMember, observe: HealthObserver): HealthRoute {
  return (query, respond) => {
    const done = (reason: string | undefined): void => {
      const passed = reason === undefined;
      observe('health', 'health', passed);
      const body = JSON.stringify({ health: String(passed), reason: reason ?? '' });
      respond({ status: passed ? 200 : 503, headers: { 'content-type': 'application/json' }, body });
    };
    const group = member.group('default');
    if (member.closed || group === undefined) return done('RAFT NO LEADER');
    const alarm = alarmsOf(member).find((name) => !excludes(query, name));
    if (alarm !== undefined) return done(`ALARM ${alarm}`);
    const forked = member.forks.whyUnserved();
    if (forked !== undefined) return done(`FORKED: ${forked}`);
    if (query.split('&').includes('serializable=true')) return done(undefined);
    if (!group.hasLeader) return done('RAFT NO LEADER');
    // A member that was added as a voter refuses writes until it has caught up and votes.
    if (member.isLearner && member.self.role !== 'learner') return done('JOINING');
    linearizableRead(member, (reason) => done(reason === undefined ? undefined : `RANGE ERROR:${reason}`));
  };
}

interface Outcome {
  readonly name: string;
  readonly reason: string | undefined;
}

function runChecks(
  member: CheckedMember,
  checks: readonly [string, Check][],
  done: (outcomes: readonly Outcome[]) => void,
): void {
  const [first, ...rest] = checks;
  if (first === undefined) return done([]);
  const [name, check] = first;
  check(member, (reason) => runChecks(member, rest, (others) => done([{ name, reason }, ...others])));
}

/** A failure always lists every check, and a success only with `verbose`. */
function report(outcomes: readonly Outcome[], query: string): HttpResponse {
  const headers = { 'content-type': 'text/plain; charset=utf-8' };
  const lines = outcomes
    .map(({ name, reason }) => (reason === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${reason}\n`))
    .join('');
  if (outcomes.some(({ reason }) => reason !== undefined)) return { status: 503, headers, body: `${lines}\n` };
  const isVerbose = /(^|&)verbose($|[=&])/.test(query);
  return { status: 200, headers, body: `${isVerbose ? lines : ''}ok\n` };
}
