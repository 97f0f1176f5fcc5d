// Declares `reknit alarm`. Its code is loaded when it runs.
import type { ReknitCommand } from '../command.js';

export function addAlarm(program: ReknitCommand): void {
  const alarm = program
    .command('alarm')
    .summary("List or disarm the store's alarms")
    .description(
      'An alarm makes the store refuse writes: NOSPACE if its disks or its quota are full, and CORRUPT if the data of its members differ. For shards, use "reknit keyspace describe" and "reknit keyspace disarm".',
    )
    .examples('alarm list', 'alarm disarm');
  alarm
    .command('list')
    .summary('List the alarms')
    .description(
      'Lists the alarms of the keyspace default, each with the member that it is about. Exit code 1: an alarm is raised.',
    )
    .queries('alarm')
    .examples('alarm list', 'alarm list --json')
    .runs(async (options) => (await import('./alarm.js')).list(options));
  alarm
    .command('disarm')
    .summary('Let the store take writes again')
    .description(
      'Disarms the alarm NOSPACE. It is raised again if the quota or the disks are still full. Under an agent or --self-heal it also ends by itself once there is room. Exit code 1: an alarm is still raised.',
    )
    .option('--compact', 'first discard the history of all keys')
    .option('--corrupt', 'also disarm CORRUPT; replace the member that it names first')
    .queries('alarm')
    .examples('alarm disarm', 'alarm disarm --compact')
    .runs(async (options) => (await import('./alarm.js')).disarm(options));
}
