// Raises and disarms the alarms that a member decides on by itself: for a full disk, an exceeded quota or a diverged copy.
import type { NodeId } from '@reknit/consensus';
import { AlarmAction, createAlarmRequest, encodeAlarmRequest } from '@reknit/etcd-api';
import type { Alarm } from '../configuration/group-record.js';
import { alarmTypeOf } from './alarms.js';
import { Operation } from './envelope.js';
import type { WriteWaiter } from './writes.js';

export interface AlarmRaiserHost {
  raised(): readonly Alarm[];
  write(operation: Operation, request: Uint8Array, waiter: WriteWaiter): void;
}

export class AlarmRaiser {
  readonly #host: AlarmRaiserHost;
  readonly #underWay = new Set<string>();

  constructor(host: AlarmRaiserHost) {
    this.#host = host;
  }

  /** Does nothing if the alarm is raised or being raised. After a failure the caller asks again, if the cause persists. */
  raise(member: NodeId, kind: Alarm['kind'], raised: () => void): void {
    this.#change(AlarmAction.ACTIVATE, { member, kind }, raised);
  }

  /** Does nothing if the alarm is not raised, or is being disarmed. */
  disarm(alarm: Alarm, disarmed: () => void): void {
    this.#change(AlarmAction.DEACTIVATE, alarm, disarmed);
  }

  #change(action: number, { member, kind }: Alarm, changed: () => void): void {
    const name = `${kind} ${member}`;
    if (this.#underWay.has(name)) return;
    const isRaised = this.#host.raised().some((alarm) => alarm.member === member && alarm.kind === kind);
    if (isRaised === (action === AlarmAction.ACTIVATE)) return;
    this.#underWay.add(name);
    const request = createAlarmRequest({
      action,
      memberID: BigInt(`0x${member}`),
      alarm: alarmTypeOf(kind),
    });
    this.#host.write(Operation.alarm, encodeAlarmRequest(request), {
      applied: () => {
        this.#underWay.delete(name);
        changed();
      },
      failed: () => void this.#underWay.delete(name),
    });
  }
}
