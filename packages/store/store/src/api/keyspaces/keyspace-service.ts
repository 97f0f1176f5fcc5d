// reknit.v1.Keyspaces manages sharded keyspaces, with JSON in unary calls. Two changes with the same `id` count as one.
//
//   Create    { name, shards?, replicas?, id? }   → KeyspaceSummary; with `filling` and `above`, its shards wait for Fill,
//                                                   and `replaces` deletes the keyspace with that id in the same change
//   List      {}                                  → KeyspaceList
//   Describe  { name }                            → KeyspaceDescription
//   Delete    { name, id? }                       → {}
//   Drain     { member, cancel?, dryRun? }        → { moves: PlannedMove[] }, once the drain is recorded
//   Hold      { held }                            → {}
//   Survey    { name }                            → { shards: ShardSurvey[] }
//   Recover   { name, shards, off, above?, id? }  → { ids }, those of all its shards
//   Fill      a FillRequest, which is not JSON    → {}
import { EMPTY_BYTES, MalformedBytesError, type Millis, utf8Decode, utf8Encode } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { type Failure, Status, type UnaryHandler } from '@reknit/grpc';
import type { Configuration } from '../../configuration/record.js';
import { EtcdErrors } from '../../errors.js';
import { wantedRepairs } from '../../shards/placement.js';
import { candidatesOf } from '../../shards/rebalancer.js';
import { type KeyspaceRecord, keyspaceNamed, membersOf, SHARDS_MAX, type ShardRecord, shardsOf } from '../../shards/table.js';
import { changeTable, noKeyspace, tableOf } from '../../shards/table-changes.js';
import { systemFor } from '../cluster.js';
import type { ApiMember } from '../context.js';
import { awaitRestore } from './await-restore.js';
import {
  describeMembers,
  describeShard,
  type KeyspaceList,
  mergeReports,
  nameOf,
  type PlannedMove,
  REPORT,
  type ShardReport,
  summaryOf,
} from './descriptions.js';
import { fill, recover, surveyKeyspace } from './recovery-calls.js';
import type { KeyspaceRouter } from './router.js';
import {
  type Call,
  change,
  invalid,
  issuedRevisions,
  shardedName,
  silentMembers,
  whenCurrent,
  withKeyspaceRecord,
} from './service-call.js';

const NAME = /^[A-Za-z][A-Za-z0-9_-]{0,62}$/;
const REPLICA_COUNTS: readonly unknown[] = [1, 3, 5];
/** A deletion is answered when the reachable members have closed their replicas, or after this long. */
const CLOSING_WAIT: Millis = 3000;
const LOOK_EVERY: Millis = 20;

export function keyspaceMethods(member: ApiMember, router: KeyspaceRouter): Record<string, UnaryHandler> {
  const method =
    (handle: (call: Call) => void): UnaryHandler =>
    (bytes, context, reply) => {
      const system = systemFor(member, context, reply);
      if (system === undefined) return;
      const given = parse(bytes);
      if (given === undefined) return reply.fail(invalid('the request must be a JSON object'));
      const ok = (answer: object): void => reply.ok(utf8Encode(JSON.stringify(answer)));
      const fail = (failure: Failure): void => reply.fail(failure);
      awaitRestore(member, context, (failure) =>
        failure === undefined ? handle({ member, system, context, given, ok, fail }) : fail(failure),
      );
    };
  return {
    Create: method(create),
    List: method((call) => whenCurrent(call, (now) => call.ok(listOf(member, now)))),
    Describe: method((call) => withKeyspaceRecord(call, (keyspace, now) => gatherReports(call, router, now, keyspace))),
    Survey: method(surveyKeyspace),
    Recover: method(recover),
    Fill: (bytes, context, reply) => {
      // The request's bytes belong to the connection.
      const request = new Uint8Array(bytes);
      method((call) => fill(call, router, request))(EMPTY_BYTES, context, reply);
    },
    Delete: method(remove),
    Drain: method(drain),
    Hold: method((call) => {
      const { held } = call.given;
      if (typeof held === 'boolean') change(call, { kind: 'hold', held }, () => call.ok({}));
      else call.fail(invalid('held must be true or false'));
    }),
  };
}

function create(call: Call): void {
  const { name, shards = 16, replicas = 3, filling = false, replaces } = call.given;
  if (typeof name !== 'string' || !NAME.test(name))
    return call.fail(invalid("a keyspace's name must begin with a letter, and have at most 63 letters, digits, - and _"));
  if (typeof shards !== 'number' || !Number.isInteger(shards) || shards < 1 || shards > SHARDS_MAX)
    return call.fail(invalid(`shards must be a whole number from 1 to ${SHARDS_MAX}`));
  if (typeof replicas !== 'number' || !REPLICA_COUNTS.includes(replicas)) return call.fail(invalid('replicas must be 1, 3 or 5'));
  if (typeof filling !== 'boolean') return call.fail(invalid('filling must be true or false'));
  if (replaces !== undefined && (typeof replaces !== 'number' || !filling))
    return call.fail(invalid("replaces must be a keyspace's id, and needs filling"));
  const issued = issuedRevisions(call);
  if (issued === undefined) return;
  const place = (): void =>
    change(
      call,
      { kind: 'create', name, shards, replicas, filling, replaces, issued, down: silentMembers(call.member) },
      (now) => {
        const keyspace = keyspaceNamed(tableOf(now), name);
        if (keyspace === undefined) call.fail(noKeyspace(tableOf(now), name));
        else call.ok(summaryOf(keyspace));
      },
    );
  whenAllAnswer(call, call.member.options.electionTimeout, place);
}

/** A member that is just starting, or was suspected for a moment, should not have to get its share by moves. */
function whenAllAnswer(call: Call, left: Millis, then: () => void): void {
  const { member, context } = call;
  if (member.closed || !context.open) return call.fail(EtcdErrors.noLeader);
  if (left <= 0 || silentMembers(member).length === 0) then();
  else member.runtime.clock.after(LOOK_EVERY, () => whenAllAnswer(call, left - LOOK_EVERY, then));
}

function listOf(member: ApiMember, now: Configuration): KeyspaceList {
  const { keyspaces, draining, held } = tableOf(now);
  return { keyspaces: keyspaces.map(summaryOf), draining: draining.map((id) => nameOf(member, id)), held };
}

function gatherReports(
  { member, context, ok }: Call,
  router: KeyspaceRouter,
  now: Configuration,
  keyspace: KeyspaceRecord,
): void {
  const reports = new Map<number, ShardReport>();
  const onReport = (id: number, report: ShardReport): void => {
    if (reports.set(id, report).size < keyspace.shards.length) return;
    const shards = keyspace.shards.map((shard, index) => describeShard(member, shard, index, reports.get(shard.id)!));
    ok({ ...summaryOf(keyspace), shards, members: describeMembers(now, keyspace) });
  };
  const ask = ({ id }: ShardRecord, first: NodeId | undefined, then: (report: ShardReport) => void): void => {
    const request = { shard: id, path: REPORT, requiresLeader: true, peer: context.peer, request: EMPTY_BYTES, first };
    const send = (response: Uint8Array): boolean => {
      then(JSON.parse(utf8Decode(response)));
      return true;
    };
    const end = (failure: Failure | undefined): void => then({ error: failure?.message.replace(/^\w+: /, '') });
    router.callOf(request, { send, end }).begin();
  };
  for (const shard of keyspace.shards) {
    // Any replica may be the one that sends a copy.
    const asked = shard.move?.opened === true ? membersOf(shard.replicas) : [undefined];
    const answers: ShardReport[] = [];
    const onAnswer = (report: ShardReport): void => {
      if (answers.push(report) === asked.length) onReport(shard.id, mergeReports(answers));
    };
    for (const first of asked) ask(shard, first, onAnswer);
  }
}

function remove(call: Call): void {
  const name = shardedName(call);
  if (name === undefined) return;
  const { shards, runtime } = call.member;
  const answerWhenClosed = (left: Millis): void => {
    const holders = shards.table.deleted.filter((each) => each.name === name).flatMap((each) => each.holders);
    if (left <= 0 || call.member.closed || !holders.some((holder) => shards.answers(holder))) call.ok({});
    else runtime.clock.after(LOOK_EVERY, () => answerWhenClosed(left - LOOK_EVERY));
  };
  change(call, { kind: 'delete', name }, () => answerWhenClosed(CLOSING_WAIT));
}

function drain(call: Call): void {
  const { member, given } = call;
  const wanted = given.member;
  if (typeof wanted !== 'string') return call.fail(invalid("member must be a member's name or id"));
  whenCurrent(call, (now) => {
    const id = now.members.find(({ id, name }) => name === wanted || id === wanted.padStart(16, '0'))?.id;
    const names = now.members.map(({ id, name }) => name || id).sort();
    if (id === undefined)
      return call.fail({ code: Status.notFound, message: `reknit: no member ${wanted}; there are ${names.join(', ')}` });
    const meant = { kind: given.cancel === true ? 'undrain' : 'drain', member: id } as const;
    const answer = (next: Configuration): void =>
      call.ok({
        moves: given.cancel === true ? [] : plannedMoves(member, next).filter(({ from }) => from === nameOf(member, id)),
      });
    if (given.dryRun !== true) return change(call, meant, answer);
    const shards = changeTable(now, member.newRequestId(), meant, {
      reaches: (node) => member.shards.answers(node),
      reportOf: member.shards.view.reportOf,
    });
    if ('code' in shards) call.fail(shards);
    else answer({ ...now, shards });
  });
}

/** Returns the copies that are under way, and the repairs that would follow. */
function plannedMoves(member: ApiMember, now: Configuration): readonly PlannedMove[] {
  const [table, { view }] = [tableOf(now), member.shards];
  const begun = [...shardsOf(table)].flatMap(({ keyspace, index, shard: { move } }) =>
    move?.to === undefined || move.cancelled === true ? [] : [{ keyspace, index, from: move.from, to: move.to.member }],
  );
  return [...begun, ...wantedRepairs(table, candidatesOf(now, view))].map(({ keyspace, index, from, to }) => ({
    keyspace: keyspace.name,
    shard: index,
    from: from && nameOf(member, from),
    to: nameOf(member, to),
  }));
}

function parse(bytes: Uint8Array): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = bytes.length === 0 ? {} : JSON.parse(utf8Decode(bytes));
    return typeof value === 'object' && value !== null && !Array.isArray(value) ? { ...value } : undefined;
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof MalformedBytesError) return undefined;
    throw error;
  }
}
