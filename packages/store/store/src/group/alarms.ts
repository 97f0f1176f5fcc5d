// The alarms of one keyspace, and the entry that raises or disarms one. An alarm refuses requests before they are proposed, with
// etcd's texts; a decided entry is always applied. NOSPACE refuses writes that add data. CORRUPT refuses all client writes,
// because the data may have to be rescued.

import { MalformedBytesError } from '@reknit/base';
import { AlarmAction, AlarmType, decodeAlarmRequest } from '@reknit/etcd-api';
import type { Failure } from '@reknit/grpc';
import type { KeySpace } from '@reknit/mvcc';
import { nodeIdOf } from '../cluster/identity.js';
import { type Alarm, groupRecordOf, writeGroupRecord } from '../configuration/group-record.js';
import { EtcdErrors } from '../errors.js';
import { Operation } from './envelope.js';
import { type Admits, grows } from './write-admission.js';

/** The cluster's own operations are never refused. Neither is a log-in, without which nobody could disarm an alarm. */
const OWN_OPERATIONS: ReadonlySet<Operation> = new Set([
  Operation.alarm,
  Operation.configure,
  Operation.leaseExpiry,
  Operation.auth,
]);

export class Alarms {
  readonly #space: KeySpace;
  #raised: readonly Alarm[] = [];

  constructor(space: KeySpace) {
    this.#space = space;
    this.reload();
  }

  get raised(): readonly Alarm[] {
    return this.#raised;
  }

  /** The state's record has changed. */
  reload(): void {
    this.#raised = groupRecordOf(this.#space).alarms;
  }

  get admits(): Admits {
    return this.#has('nospace') ? 'essential' : 'all';
  }

  writeRefusal(operation: Operation, request: Uint8Array): Failure | undefined {
    if (this.#raised.length === 0 || OWN_OPERATIONS.has(operation)) return undefined;
    if (this.#has('corrupt')) return EtcdErrors.corruptCluster;
    return grows(operation, request) ? EtcdErrors.noSpace : undefined;
  }

  #has(kind: Alarm['kind']): boolean {
    return this.#raised.some((alarm) => alarm.kind === kind);
  }
}

export interface AlarmResult {
  readonly kind: 'alarm';
  /** The alarm that was raised or disarmed. It is empty if there was nothing to disarm. */
  readonly meant: readonly Alarm[];
}

/** Throws MalformedBytesError. */
export function applyAlarm(space: KeySpace, request: Uint8Array): AlarmResult {
  const { action, memberID, alarm } = decodeAlarmRequest(request);
  const kind = alarmKindOf(alarm);
  if (kind === undefined) throw new MalformedBytesError(`an alarm of type ${alarm}`);
  const meant: Alarm = { member: nodeIdOf(memberID), kind };
  const record = groupRecordOf(space);
  const others = record.alarms.filter((each) => each.member !== meant.member || each.kind !== kind);
  if (action === AlarmAction.ACTIVATE) writeGroupRecord(space, { ...record, alarms: [...others, meant] });
  else if (action === AlarmAction.DEACTIVATE) writeGroupRecord(space, { ...record, alarms: others });
  else throw new MalformedBytesError(`an alarm entry with action ${action}`);
  const known = others.length < record.alarms.length;
  return { kind: 'alarm', meant: action === AlarmAction.ACTIVATE || known ? [meant] : [] };
}

/** Returns undefined for NONE and for types that this version does not know. */
export function alarmKindOf(type: number): Alarm['kind'] | undefined {
  if (type === AlarmType.NOSPACE) return 'nospace';
  return type === AlarmType.CORRUPT ? 'corrupt' : undefined;
}

export const alarmTypeOf = (kind: Alarm['kind']): number => (kind === 'nospace' ? AlarmType.NOSPACE : AlarmType.CORRUPT);
