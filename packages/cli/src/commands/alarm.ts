// `reknit alarm list` and `disarm`.
import { type AlarmOptions, disarmAlarms, listAlarms, type RaisedAlarm } from '@reknit/operations/keyspaces';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { succeed, type Terminal, terminalFor } from '../output/terminal.js';

const CURES: Readonly<Record<RaisedAlarm['alarm'], string>> = {
  NOSPACE: 'free disk space, or delete keys and run  reknit alarm disarm --compact',
  CORRUPT: 'see  reknit check , replace that member, and then run  reknit alarm disarm --corrupt',
};

const titleOf = ({ alarm, member, memberId }: RaisedAlarm): string => `${alarm} of member ${member ?? memberId}`;

export async function list(options: QueryOptions): Promise<number> {
  const alarms = await listAlarms(options);
  if (options.json === true) jsonDocument<'alarm'>({ format: 1, alarms });
  return conclude(terminalFor(options), alarms);
}

export async function disarm(options: QueryOptions & AlarmOptions): Promise<number> {
  const terminal = terminalFor(options);
  const { disarmed, alarms } = await disarmAlarms(options);
  if (options.json === true) jsonDocument<'alarm'>({ format: 1, alarms, disarmed });
  for (const each of disarmed) succeed(terminal, `disarmed ${titleOf(each)}`);
  return conclude(terminal, alarms);
}

function conclude(terminal: Terminal, alarms: readonly RaisedAlarm[]): number {
  for (const each of alarms) terminal.line(`  ${terminal.paint.red(titleOf(each))}: ${CURES[each.alarm]}`);
  if (alarms.length === 0) terminal.line('  no alarm is raised');
  return alarms.length === 0 ? EXIT.ok : EXIT.failed;
}
