import { decodeFillRequest } from '@reknit/etcd-api';
import { type Failure, Status } from '@reknit/grpc';
import { shardOf } from '@reknit/hashring';
import { encodeFillEntry, whyUnfit } from '../../group/apply-fill.js';
import { allReplicas, type KeyspaceRecord, shardWithId } from '../../shards/table.js';
import { precondition, type Succession, tableOf } from '../../shards/table-changes.js';
import { decoded } from '../context.js';
import { nameOf } from './descriptions.js';
import { FILL } from './exchange.js';
import type { KeyspaceRouter } from './router.js';
import { type Call, change, invalid, issuedRevisions, silentMembers, whenCurrent, withKeyspaceRecord } from './service-call.js';
import { type ShardSurvey, survey } from './survey.js';

/** One shard in a request to recover. */
interface Order {
  readonly id: number;
  readonly from: 'survivor' | 'empty' | 'fill';
  readonly survivor?: unknown;
}

const isOrder = (value: Partial<Order> | null): value is Order =>
  typeof value?.id === 'number' && ['survivor', 'empty', 'fill'].includes(value.from ?? '');

export const surveyKeyspace = (call: Call): void =>
  withKeyspaceRecord(call, (keyspace) => survey(call.member, keyspace, (shards) => call.ok({ shards })));

/** The shards are surveyed again, so that an order is void if what it was approved for has changed. */
export function recover(call: Call): void {
  const { member, given } = call;
  const { shards: orders, off = [] } = given;
  if (!Array.isArray(orders) || orders.length === 0 || !orders.every(isOrder) || !Array.isArray(off))
    return call.fail(invalid('shards must list { id, from: survivor, empty or fill }, and off the members that are off'));
  const issued = issuedRevisions(call);
  if (issued === undefined) return;
  const answer = (): void => withKeyspaceRecord(call, ({ shards }) => call.ok({ ids: shards.map(({ id }) => id) }));
  withKeyspaceRecord(call, (keyspace, now) => {
    if (tableOf(now).requests.some((id) => id === given.id)) return answer();
    survey(member, keyspace, (surveys) => {
      const shards: Succession[] = [];
      for (const order of orders) {
        const found = surveys.find(({ id }) => id === order.id);
        const succession = successionOf(call, keyspace, order, found, off);
        if ('code' in succession) return call.fail(succession);
        shards.push(succession);
      }
      const highest = Math.max(issued.highest, ...surveys.flatMap(({ survivors }) => survivors.map(({ revision }) => revision)));
      if (call.context.open)
        change(call, { kind: 'recover', shards, issued: { ...issued, highest }, down: silentMembers(member) }, answer);
    });
  });
}

function successionOf(
  { member }: Call,
  keyspace: KeyspaceRecord,
  { id, from, survivor }: Order,
  found: ShardSurvey | undefined,
  off: readonly unknown[],
): Succession | Failure {
  const again = `plan again with  reknit keyspace recover ${keyspace.name}`;
  if (found === undefined) return precondition(`keyspace ${keyspace.name} has no shard with the id ${id} any more; ${again}`);
  const name = `${keyspace.name}/${found.index}`;
  if (found.state === 'available') return precondition(`shard ${name} has its majority, so it needs no recovery`);
  const unconfirmed = found.missing.filter((each) => !off.includes(each));
  if (unconfirmed.length > 0)
    return precondition(`${unconfirmed.join(', ')} may still serve shard ${name}, and must be confirmed as off; ${again}`);
  if (from !== 'survivor') return { id, from, isEmpty: found.survivors.length === 0 };
  const best = found.survivors[0]?.member;
  const replica = allReplicas(keyspace.shards[found.index]!).find((each) => nameOf(member, each.member) === best);
  if (replica !== undefined && best === survivor) return { id, from: { ...replica, epoch: found.survivors[0]!.epoch } };
  return precondition(`${best === undefined ? 'no member' : best} now holds the best replica of shard ${name}; ${again}`);
}

const REPLACED: Failure = { code: Status.notFound, message: 'reknit: no such shard to fill; it was deleted, or recovered again' };

/** @param bytes a FillRequest that the call owns */
export function fill(call: Call, router: KeyspaceRouter, bytes: Uint8Array): void {
  const request = decoded(decodeFillRequest, bytes, call);
  if (request === undefined) return;
  whenCurrent(call, (now) => {
    const placed = shardWithId(tableOf(now), request.shard);
    if (placed === undefined) return call.fail(REPLACED);
    const { keyspace, index, name, shard } = placed;
    const id = `open ${shard.id}`;
    if (shard.opensAt === undefined) {
      const isRepeated = request.last && tableOf(now).requests.includes(id);
      return isRepeated ? call.ok({}) : call.fail(precondition(`shard ${name} is open to clients, so it cannot be filled`));
    }
    const isMisplaced = request.keys.some(({ key }) => shardOf(key, keyspace.shards.length) !== index);
    const cause = isMisplaced ? 'a key belongs to another shard' : whyUnfit(request, shard.opensAt);
    if (cause !== undefined) return call.fail(invalid(`shard ${name} cannot be filled with these data: ${cause}`));
    const send = (): boolean => {
      if (request.last) change({ ...call, given: { id } }, { kind: 'open', shard: shard.id }, () => call.ok({}));
      else call.ok({});
      return true;
    };
    const entry = encodeFillEntry(shard.opensAt, bytes);
    const write = { shard: shard.id, path: FILL, requiresLeader: false, peer: call.context.peer, request: entry };
    router.callOf(write, { send, end: (failure) => failure && call.fail(failure) }).begin();
  });
}
