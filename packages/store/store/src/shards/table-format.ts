// Reads the shard table out of the cluster's record. Each function throws MalformedBytesError.
import { fields, list, nodeOf, protocolOf, text, whole } from '../configuration/record-fields.js';
import type {
  DeletedKeyspace,
  KeyspaceRecord,
  Move,
  PlacementRecord,
  ReplicaRecord,
  ShardRecord,
  ShardTable,
  SurvivorRecord,
} from './table.js';

export function readTable(value: unknown): ShardTable {
  const { nextId, keyspaces, deleted, draining, placements, held, requests, formerNames, lastJump, branch } = fields(value);
  return {
    nextId: whole(nextId),
    keyspaces: list(keyspaces, readKeyspace),
    deleted: list(deleted, readDeleted),
    draining: list(draining, nodeOf),
    placements: list(placements, readPlacement),
    held: held === true,
    requests: list(requests, text),
    formerNames: optional(formerNames, (names) => list(names, text)),
    lastJump: optional(lastJump, whole),
    branch: optional(branch, text),
  };
}

function readKeyspace(value: unknown): KeyspaceRecord {
  const { name, id, hash, replicas, firstProtocol, balancedOver, shards } = fields(value);
  return {
    name: text(name),
    id: whole(id),
    hash: whole(hash),
    replicas: whole(replicas),
    firstProtocol: protocolOf(firstProtocol),
    balancedOver: list(balancedOver, nodeOf),
    shards: list(shards, readShard),
  };
}

function readDeleted(value: unknown): DeletedKeyspace {
  const { name, id, holders } = fields(value);
  return { name: text(name), id: whole(id), holders: list(holders, nodeOf) };
}

function readPlacement(value: unknown): PlacementRecord {
  const { member, weight, domain } = fields(value);
  return { member: nodeOf(member), weight: whole(weight), domain: optional(domain, text) };
}

function readShard(value: unknown): ShardRecord {
  const { id, epoch, protocol, founders, replicas, move, firstRevision, opensAt, survivor } = fields(value);
  return {
    id: whole(id),
    epoch: whole(epoch),
    protocol: protocolOf(protocol),
    founders: list(founders, nodeOf),
    replicas: list(replicas, readReplica),
    move: optional(move, readMove),
    firstRevision: optional(firstRevision, whole),
    opensAt: optional(opensAt, whole),
    survivor: optional(survivor, readSurvivor),
  };
}

function readSurvivor(value: unknown): SurvivorRecord {
  const { replica, epoch, revision } = fields(value);
  return { replica: whole(replica), epoch: whole(epoch), revision: whole(revision) };
}

function readReplica(value: unknown): ReplicaRecord {
  const { member, id, addedIn, damaged } = fields(value);
  return { member: nodeOf(member), id: whole(id), addedIn: optional(addedIn, whole), damaged: flag(damaged) };
}

function readMove(value: unknown): Move {
  const { id, from, to, protocol, opened, cancelled } = fields(value);
  return {
    id: whole(id),
    from: optional(from, nodeOf),
    to: optional(to, readReplica),
    protocol: protocolOf(protocol),
    opened: flag(opened),
    cancelled: flag(cancelled),
  };
}

const optional = <T>(value: unknown, read: (value: unknown) => T): T | undefined =>
  value === undefined ? undefined : read(value);

const flag = (value: unknown): true | undefined => (value === true ? true : undefined);
