// The headings of `reknit --help`, and the order of the commands below them. The command reference follows it too.
import type { Command } from 'commander';

/** Daily commands come first. */
const GROUPS: Readonly<Record<string, string>> = {
  'Daily commands': 'up down status logs restart stop start switchover reload exec job run watch dashboard',
  Deploying: 'apply scale history rollback config',
  'Incidents and repairs': 'incidents incident why ack approve reject pause resume mode repair recreate copies pages bundle',
  'Managing the cluster': 'host rebalance member protocol keyspace alarm check upgrade',
  'Backup and migration': 'backup restore import export',
  'Setup and security': 'init install grow unit ports certs auth secret passwords',
  'Learning and testing': 'demo lab drill simulate ring',
  'Other commands': 'node agent completion help',
};

export function groupCommands(program: Command): void {
  const places = Object.entries(GROUPS).flatMap(([heading, names]) => names.split(' ').map((name) => ({ heading, name })));
  const rank = (command: Command): number => places.findIndex(({ name }) => name === command.name());
  for (const command of program.commands) {
    const place = places[rank(command)];
    if (place !== undefined) command.helpGroup(`${place.heading}:`);
  }
  // Commander prints groups and commands in the order of this array.
  (program.commands as Command[]).sort((left, right) => rank(left) - rank(right));
}
