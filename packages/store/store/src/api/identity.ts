// reknit.v1.History tells which history the keyspace or the shard in the call's metadata has. The cluster's id cannot: it follows from
// the peer URLs, so a cluster that has lost its data begins again with the same one.
//
//   Identify  {}  → { id, restored }
import { attempt, utf8Encode } from '@reknit/base';
import type { Failure, UnaryHandler } from '@reknit/grpc';
import type { Disk } from '@reknit/runtime';
import { EtcdErrors } from '../errors.js';
import { KEYSPACES } from '../options.js';
import { readJsonFile } from '../storage/atomic-file.js';
import type { DataDirectory, Genesis } from '../storage/data-directory.js';
import { type ApiMember, KEYSPACE_METADATA } from './context.js';
import { addressOf, needsOneShard } from './keyspaces/addressing.js';

export type IdentifiedMember = ApiMember & { readonly directory: Pick<DataDirectory, 'genesis'> };

/** The id has 16 hex digits. It changes with a new cluster, a restore, an unsafe recovery, and the recovery of a shard. */
export const historyMethods = (member: IdentifiedMember): Record<string, UnaryHandler> => ({
  Identify: (_request, context, reply) => {
    const { genesis } = member.directory;
    if (member.closed) return reply.fail(EtcdErrors.stopped);
    if (genesis === undefined) return reply.fail(EtcdErrors.noLeader);
    const address = groupAddressOf(member, context.metadata(KEYSPACE_METADATA) ?? 'default');
    if (typeof address !== 'number') return reply.fail(address);
    reply.ok(utf8Encode(JSON.stringify({ id: idOf(genesis.branch, address), restored: genesis.jumpTo !== undefined })));
  },
});

const idOf = (branch: string, address: number): string =>
  BigInt.asUintN(64, BigInt(`0x${branch}`) + BigInt(address))
    .toString(16)
    .padStart(16, '0');

/** Returns the id of `default` in the data directory of a member, if that can be read. */
export function historyIdIn(disk: Disk, directory: string): string | undefined {
  const { group } = KEYSPACES.find(({ name }) => name === 'default')!;
  return attempt(() => idOf((readJsonFile(disk, `${directory}/genesis.json`) as Genesis).branch, group));
}

function groupAddressOf(member: ApiMember, name: string): number | Failure {
  if (name === 'default' || name === '_system') return member.group(name)?.address ?? EtcdErrors.noLeader;
  const address = addressOf(member.shards.table, name);
  if ('code' in address) return address;
  const { keyspace, index } = address;
  return index === undefined ? needsOneShard(keyspace, 'a backup') : keyspace.shards[index]!.id;
}
