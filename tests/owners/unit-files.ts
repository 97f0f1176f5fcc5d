// Writes units into a machine.
import type { Machine } from './machine.js';

/** @param lines those of its section `[Service]`, which may begin further sections */
export const service = (...lines: readonly string[]): string =>
  `[Service]\n${lines.join('\n')}\n[Install]\nWantedBy=multi-user.target\n`;

export const job = (...lines: readonly string[]): string => `[Service]\nType=oneshot\n${lines.join('\n')}\n`;

export const timer = (...lines: readonly string[]): string =>
  `[Timer]\nAccuracySec=100ms\n${lines.join('\n')}\n[Install]\nWantedBy=timers.target\n`;

/** @param units the text of each, by its name or its path */
export async function writeUnits(machine: Machine, units: Readonly<Record<string, string>>): Promise<void> {
  const files = Object.entries(units).map(([name, text]) => `cat >'${name}' <<'END'\n${text}\nEND`);
  await machine.run(`cd /etc/systemd/system\n${files.join('\n')}\nsystemctl daemon-reload`);
}
