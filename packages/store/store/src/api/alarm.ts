// etcd's alarms. A member that runs short of disk space raises one, and so can an operator, who also disarms it once the cause is
// gone. Each keyspace has its own alarms.

import { AlarmAction, type AlarmRequest, encodeAlarmRequest, encodeAlarmResponse } from '@reknit/etcd-api';
import type { Failure, UnaryReply } from '@reknit/grpc';
import type { Alarm } from '../configuration/group-record.js';
import { alarmKindOf, alarmTypeOf } from '../group/alarms.js';
import { Operation } from '../group/envelope.js';
import type { Group } from '../group/group.js';
import type { ApiMember } from './context.js';
import { headerOf } from './context.js';

export function alarm(member: ApiMember, group: Group, request: AlarmRequest, reply: UnaryReply): void {
  const kind = alarmKindOf(request.alarm);
  const answer = (alarms: readonly Alarm[]): void => {
    const wire = alarms.map((each) => ({ memberID: BigInt(`0x${each.member}`), alarm: alarmTypeOf(each.kind) }));
    reply.ok(encodeAlarmResponse({ header: headerOf(member, group), alarms: wire }));
  };
  const failed = (failure: Failure): void => reply.fail(failure);
  if (request.action === AlarmAction.GET) {
    const wanted = ({ kind: of }: Alarm): boolean => kind === undefined || of === kind;
    return group.read({ ready: () => answer(group.alarms.raised.filter(wanted)), failed });
  }
  const known = request.action === AlarmAction.ACTIVATE || request.action === AlarmAction.DEACTIVATE;
  if (kind === undefined || !known) return group.read({ ready: () => answer([]), failed });
  group.write(Operation.alarm, encodeAlarmRequest(request), {
    applied: (result) => answer(result.kind === 'alarm' ? result.meant : []),
    failed,
  });
}

/** Formats an alarm as etcd does in a status. */
export const describeAlarm = ({ member, kind }: Alarm): string =>
  `memberID:${BigInt(`0x${member}`)} alarm:${kind.toUpperCase()} `;
