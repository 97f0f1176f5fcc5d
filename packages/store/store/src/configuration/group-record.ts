// The record that every group keeps beside its keys: its epoch (after the first), the raised alarms, the users of `default`
// and, in `_system`, the cluster's configuration. It is flushed with the state and is part of its snapshots.

import { MalformedBytesError, utf8Decode, utf8Encode } from '@reknit/base';
import type { ConfigurationEpoch, NodeId } from '@reknit/consensus';
import type { CallerRecord, KeySpace } from '@reknit/mvcc';
import type { AuthRecord } from '../auth/record.js';
import { authRecordOf, authText, type StoredAuth } from '../auth/record-text.js';
import type { StoredHistory } from '../forks/history.js';
import { type Configuration, configurationOf, storedConfiguration } from './record.js';

/** An epoch, and where it began. */
export interface EpochRecord {
  readonly stage: ConfigurationEpoch;
  /** The index of the stop-sign that began the epoch, or 0 for the first. */
  readonly start: number;
  /** The previous epoch is needed if the member restarts between the stop-sign and the durable beginning. */
  readonly previous: Pick<EpochRecord, 'stage' | 'start'> | undefined;
}

/** As in etcd, a raised alarm makes its keyspace refuse some or all writes. */
export interface Alarm {
  readonly member: NodeId;
  readonly kind: 'nospace' | 'corrupt';
}

export interface GroupRecord {
  /** It is undefined in the first epoch. */
  readonly stage: EpochRecord | undefined;
  /** It is undefined at version 0. */
  readonly configuration: Configuration | undefined;
  readonly alarms: readonly Alarm[];
  /** It is undefined until the first user or role is added. */
  readonly auth: AuthRecord | undefined;
  /** It is brought up to date before each flush. Versions before 0.6.0 stored none. */
  readonly history?: StoredHistory | undefined;
}

const EMPTY: GroupRecord = { stage: undefined, configuration: undefined, alarms: [], auth: undefined };
/** Parsed records are cached, because they are read many times a second and a keyspace never changes their bytes. */
const read = new WeakMap<CallerRecord, GroupRecord>();

/** Returns the record at the last applied entry. Throws MalformedBytesError if another version wrote it. */
export function groupRecordOf(space: KeySpace): GroupRecord {
  const known = read.get(space.configured);
  if (known !== undefined) return known;
  const record = space.configuration.length === 0 ? EMPTY : readRecord(space.configuration);
  read.set(space.configured, record);
  return record;
}

function readRecord(bytes: Uint8Array): GroupRecord {
  const { stage, configuration, alarms = [], auth, history } = parse(bytes);
  return {
    // Only `writeGroupRecord` writes these, and the state's checksum covers them.
    stage: stage as EpochRecord | undefined,
    alarms: alarms as readonly Alarm[],
    history: history as StoredHistory | undefined,
    auth: auth === undefined ? undefined : authRecordOf(auth as StoredAuth),
    configuration: configuration === undefined ? undefined : configurationOf(configuration),
  };
}

/** Users and roles may be megabytes, so a record that has them is encoded only when it is stored, and is not parsed again. */
export function writeGroupRecord(space: KeySpace, record: GroupRecord): void {
  if (record.auth === undefined) space.configure(encodeGroupRecord(record));
  else writeGroupRecordLazily(space, record);
}

/** The parts of the record stay the same objects. */
export function writeGroupRecordLazily(space: KeySpace, record: GroupRecord): void {
  const encode = (): Uint8Array => encodeGroupRecord(record);
  read.set(encode, record);
  space.configure(encode);
}

export function encodeGroupRecord({ stage, configuration, alarms, auth, history }: GroupRecord): Uint8Array {
  const kept = configuration === undefined ? undefined : storedConfiguration(configuration);
  const others = JSON.stringify({ stage, configuration: kept, history, ...(alarms.length > 0 ? { alarms } : {}) });
  if (auth === undefined) return utf8Encode(others);
  return utf8Encode(`${others.slice(0, -1)}${others === '{}' ? '' : ','}"auth":${authText(auth)}}`);
}

function parse(bytes: Uint8Array): Partial<Record<keyof GroupRecord, unknown>> {
  try {
    return Object(JSON.parse(utf8Decode(bytes)));
  } catch {
    throw new MalformedBytesError('a group keeps a record of another version');
  }
}
