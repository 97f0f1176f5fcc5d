// The content of a log file is a sequence of records, in the integers and byte strings of `ByteWriter`. Each begins with its
// kind (u8), a time (u64) and a revision (u64):
//
//   1 revision   u32 count, then for each event: bool deleted, key; for a put also value, u64 create revision, u64 version,
//                u64 lease and, with a lease, its u64 TTL. So no file needs an earlier one to know a lease.
//   2 leases     u32 count of (u64 id, u64 TTL) that were granted, u32 count of u64 ids that ended
//   3 alarms     u32 count of (u64 member, u8 alarm): all that are raised
//
// Leases and alarms have no revision of their own. Their records carry the last revision before them.
import { ByteReader, type ByteWriter, EMPTY_BYTES, MalformedBytesError } from '@reknit/base';
import type { AlarmMember } from '@reknit/etcd-api';
import type { SnapshotLease, Version } from '@reknit/etcd-snapshot';
import type { LogEntry } from '../catalogue.js';
import { BackupError } from '../errors.js';
import { collect } from '../storage/storage.js';
import { type Repository, unframe } from './framing.js';

export interface LoggedEvent extends Version {
  readonly ttl: number;
}

export type LogRecord = { readonly time: number; readonly revision: number } & (
  | { readonly kind: 'revision'; readonly events: readonly LoggedEvent[] }
  | { readonly kind: 'leases'; readonly granted: readonly SnapshotLease[]; readonly revoked: readonly bigint[] }
  | { readonly kind: 'alarms'; readonly alarms: readonly AlarmMember[] }
);

const KINDS = { revision: 1, leases: 2, alarms: 3 } as const;

export function writeRecord(writer: ByteWriter, record: LogRecord): void {
  const list = <T>(items: readonly T[], write: (item: T) => unknown): void => {
    writer.u32(items.length);
    for (const item of items) write(item);
  };
  const id = (lease: bigint): ByteWriter => writer.bigU64(BigInt.asUintN(64, lease));
  writer.u8(KINDS[record.kind]).u64(record.time).u64(record.revision);
  switch (record.kind) {
    case 'revision':
      return list(record.events, (event) => {
        writer.bool(event.deleted).bytes(event.key);
        if (event.deleted) return;
        writer.bytes(event.value).u64(event.createRevision).u64(event.version);
        id(event.lease);
        if (event.lease !== 0n) writer.u64(event.ttl);
      });
    case 'leases':
      list(record.granted, (lease) => id(lease.id).u64(lease.ttl));
      return list(record.revoked, id);
    case 'alarms':
      return list(record.alarms, ({ memberID, alarm }) => writer.bigU64(memberID).u8(alarm));
  }
}

/** Keys and values are views of the bytes. */
export function readRecords(bytes: Uint8Array): LogRecord[] {
  const records: LogRecord[] = [];
  for (const reader = new ByteReader(bytes); reader.remaining > 0;) records.push(readRecord(reader));
  return records;
}

function readRecord(reader: ByteReader): LogRecord {
  const list = <T>(read: (at: number) => T): T[] => {
    const items: T[] = [];
    for (let at = 0, count = reader.u32(); at < count; at++) items.push(read(at));
    return items;
  };
  const id = (): bigint => BigInt.asIntN(64, reader.bigU64());
  const kind = reader.u8();
  const time = reader.u64();
  const revision = reader.u64();
  const event = (sub: number): LoggedEvent => {
    const deleted = reader.bool();
    const key = reader.bytesView();
    if (deleted) return { revision, sub, deleted, key, value: EMPTY_BYTES, createRevision: 0, version: 0, lease: 0n, ttl: 0 };
    const value = reader.bytesView();
    const createRevision = reader.u64();
    const version = reader.u64();
    const lease = id();
    return { revision, sub, deleted, key, value, createRevision, version, lease, ttl: lease === 0n ? 0 : reader.u64() };
  };
  switch (kind) {
    case KINDS.revision:
      return { kind: 'revision', time, revision, events: list(event) };
    case KINDS.leases:
      return { kind: 'leases', time, revision, granted: list(() => ({ id: id(), ttl: reader.u64() })), revoked: list(id) };
    case KINDS.alarms:
      return {
        kind: 'alarms',
        time,
        revision,
        alarms: list(() => ({ memberID: reader.bigU64(), alarm: reader.u8() }) as AlarmMember),
      };
    default:
      throw new MalformedBytesError(`a record has the kind ${kind}`);
  }
}

/** Returns nothing before the whole file is known to be sound. A log file has a few megabytes. */
export async function readLog(repository: Repository, log: LogEntry, signal?: AbortSignal): Promise<LogRecord[]> {
  const bytes = await collect(unframe(repository, log, signal));
  try {
    const records = readRecords(bytes);
    let revision = log.after;
    for (const record of records)
      if (record.revision !== (record.kind === 'revision' ? ++revision : revision))
        throw new MalformedBytesError(`revision ${revision} is missing`);
    if (revision !== log.revision) throw new MalformedBytesError(`it ends at revision ${revision}`);
    return records;
  } catch (error) {
    throw error instanceof MalformedBytesError ? new BackupError('damaged', `${log.name} is damaged: ${error.message}.`) : error;
  }
}
