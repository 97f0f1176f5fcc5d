// Lists and disarms the alarms of the keyspace `default`.
import { messageOf } from '@reknit/base';
import type { Client } from '@reknit/client';
import {
  AlarmAction,
  type AlarmMember,
  type AlarmRequest,
  AlarmType,
  createAlarmRequest,
  decodeAlarmResponse,
  encodeAlarmRequest,
} from '@reknit/etcd-api';
import { compactHistory } from '@reknit/members';
import { withClient } from '../cluster/store/reconfigure.js';
import { OperationError } from '../common/operation-error.js';
import type { KeyspaceAccess } from './keyspaces.js';

export interface RaisedAlarm {
  readonly alarm: 'NOSPACE' | 'CORRUPT';
  readonly memberId: string;
  /** It is absent if that member has been removed. */
  readonly member?: string;
}

export interface AlarmOptions extends KeyspaceAccess {
  /** Discards the history first, if the alarm NOSPACE is raised. */
  readonly compact?: boolean;
  /** Disarms CORRUPT too. */
  readonly corrupt?: boolean;
}

export const listAlarms = (access: KeyspaceAccess): Promise<readonly RaisedAlarm[]> =>
  withClient(access, async (client) => await named(client, await ask(client, { action: AlarmAction.GET })));

/** Returns the alarms that it has disarmed, and those that are raised afterwards. */
export function disarmAlarms(options: AlarmOptions): Promise<Record<'disarmed' | 'alarms', readonly RaisedAlarm[]>> {
  return withClient(options, async (client) => {
    const raised = await ask(client, { action: AlarmAction.GET });
    const chosen = raised.filter(({ alarm }) => alarm === AlarmType.NOSPACE || options.corrupt === true);
    // CORRUPT refuses a compaction, so it goes first.
    for (const each of chosen.filter(({ alarm }) => alarm === AlarmType.CORRUPT))
      await ask(client, { action: AlarmAction.DEACTIVATE, ...each });
    const ofSpace = chosen.filter(({ alarm }) => alarm === AlarmType.NOSPACE);
    if (options.compact === true && ofSpace.length > 0) await compact(client);
    for (const each of ofSpace) await ask(client, { action: AlarmAction.DEACTIVATE, ...each });
    return { disarmed: await named(client, chosen), alarms: await named(client, await ask(client, { action: AlarmAction.GET })) };
  });
}

async function compact(client: Client): Promise<void> {
  try {
    await compactHistory(client, 'quota');
  } catch (error) {
    throw new OperationError(`the history was not compacted, so NOSPACE stays: ${messageOf(error)}`, 'see  reknit alarm list');
  }
}

async function ask(client: Client, request: Partial<AlarmRequest>): Promise<readonly AlarmMember[]> {
  const operation = { path: '/etcdserverpb.Maintenance/Alarm', effect: 'idempotent-write' } as const;
  return decodeAlarmResponse(await client.call(operation, encodeAlarmRequest(createAlarmRequest(request)))).alarms;
}

async function named(client: Client, alarms: readonly AlarmMember[]): Promise<readonly RaisedAlarm[]> {
  const { members } = alarms.length === 0 ? { members: [] } : await client.cluster.memberList();
  return alarms.map(({ alarm, memberID }) => {
    const member = members.find(({ ID }) => ID === memberID)?.name;
    const memberId = memberID.toString(16).padStart(16, '0');
    return { alarm: alarm === AlarmType.NOSPACE ? 'NOSPACE' : 'CORRUPT', memberId, ...(member && { member }) };
  });
}
