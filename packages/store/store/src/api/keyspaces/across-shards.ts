// Each shard has its own alarms and status, but an operator should not have to visit each. `default` answers a call that names a
// keyspace of several shards, and the answers of those shards are merged into that.
import {
  AlarmAction,
  AlarmType,
  decodeAlarmRequest,
  decodeAlarmResponse,
  decodeStatusResponse,
  encodeAlarmResponse,
  encodeStatusResponse,
} from '@reknit/etcd-api';
import type { CallContext, Method, UnaryReply } from '@reknit/grpc';
import type { ShardRecord, ShardTable } from '../../shards/table.js';
import { type ApiMember, KEYSPACE_METADATA } from '../context.js';
import { addressOf } from './addressing.js';
import type { ShardRequest } from './exchange.js';
import type { KeyspaceRouter } from './router.js';

/** In the order of the shards. One that has failed or stayed silent has no answer. */
type Answers = readonly (Uint8Array | undefined)[];

interface MergeRule {
  /** @param request `default` has accepted it */
  shardsFor(table: ShardTable, keyspace: string | undefined, request: Uint8Array): readonly ShardRecord[];
  merge(ofDefault: Uint8Array, answers: Answers): Uint8Array;
}

/**
 * A call that names no keyspace lists only the alarms of `default`, because clients take any alarm for ill health. It disarms
 * NOSPACE everywhere, since full disks raise it everywhere.
 */
const ALARM: MergeRule = {
  shardsFor(table, keyspace, request) {
    const { action, alarm } = decodeAlarmRequest(request);
    if (keyspace === undefined && action === AlarmAction.DEACTIVATE && alarm === AlarmType.NOSPACE)
      return table.keyspaces.flatMap(({ shards }) => shards);
    return action === AlarmAction.ACTIVATE ? [] : unaddressedShards(table, keyspace);
  },
  merge(ofDefault, answers) {
    const found = [ofDefault, ...answers].flatMap((answer) => (answer === undefined ? [] : decodeAlarmResponse(answer).alarms));
    const distinct = new Map(found.map((each) => [`${each.memberID} ${each.alarm}`, each]));
    return encodeAlarmResponse({ header: decodeAlarmResponse(ofDefault).header, alarms: [...distinct.values()] });
  },
};

/** Shards have no common leader, term or revision, so these stay those of `default`. */
const STATUS: MergeRule = {
  shardsFor: unaddressedShards,
  merge(ofDefault, answers) {
    const statuses = answers.map((answer) => answer && decodeStatusResponse(answer));
    const sum = (field: 'dbSize' | 'dbSizeInUse' | 'dbSizeQuota'): number =>
      statuses.reduce((total, status) => total + (status?.[field] ?? 0), 0);
    return encodeStatusResponse({
      ...decodeStatusResponse(ofDefault),
      dbSize: sum('dbSize'),
      dbSizeInUse: sum('dbSizeInUse'),
      dbSizeQuota: sum('dbSizeQuota'),
      errors: statuses.flatMap((status, index) => (status?.errors ?? ['unavailable']).map((error) => `shard ${index}: ${error}`)),
    });
  },
};

const MERGE_RULES: Readonly<Record<string, MergeRule>> = {
  '/etcdserverpb.Maintenance/Alarm': ALARM,
  '/etcdserverpb.Maintenance/Status': STATUS,
};

function unaddressedShards(table: ShardTable, keyspace: string | undefined): readonly ShardRecord[] {
  if (keyspace === undefined) return [];
  const address = addressOf(table, keyspace);
  return 'code' in address || address.index !== undefined ? [] : address.keyspace.shards;
}

/** @param method the method behind the router, which hands such calls to `default` */
export function withShardAnswers(member: ApiMember, router: KeyspaceRouter, path: string, method: Method): Method {
  const rule = MERGE_RULES[path];
  if (rule === undefined || method.kind !== 'unary') return method;
  const handle = (bytes: Uint8Array, context: CallContext, reply: UnaryReply): void => {
    // The request's bytes belong to the connection.
    const request = new Uint8Array(bytes);
    const ok = (response: Uint8Array): void => {
      const shards = rule.shardsFor(member.shards.table, context.metadata(KEYSPACE_METADATA), request);
      if (shards.length === 0) return reply.ok(response);
      const ofDefault = new Uint8Array(response);
      const calls = shards.map(({ id }) => ({ shard: id, path, requiresLeader: true, peer: context.peer, request }));
      askShards(member, router, calls, (answers) => reply.ok(rule.merge(ofDefault, answers)));
    };
    method.handle(request, context, { ok, fail: (failure) => reply.fail(failure) });
  };
  return { ...method, handle };
}

/** It waits for one election time-out at most, so that a lost shard hides nothing about the others. */
function askShards(
  member: ApiMember,
  router: KeyspaceRouter,
  calls: readonly ShardRequest[],
  done: (all: Answers) => void,
): void {
  const answers = calls.map((): Uint8Array | undefined => undefined);
  let awaited = calls.length;
  const finish = (): void => {
    awaited = 0;
    timer.cancel();
    done(answers);
  };
  const timer = member.runtime.clock.after(member.options.electionTimeout, finish);
  const end = (): void => {
    if (--awaited === 0) finish();
  };
  for (const [index, call] of calls.entries()) {
    const send = (response: Uint8Array): boolean => {
      answers[index] = new Uint8Array(response);
      end();
      return true;
    };
    router.callOf(call, { send, end }).begin();
  }
}
