// `reknit repair TARGET` and `reknit recreate TARGET`: they ask the agent, then follow the incident until it is verified.
import { type Incident, isClosed } from '@reknit/recovery';
import { formatElapsed } from '../output/format.js';
import type { Terminal } from '../output/terminal.js';
import { userName } from '../user-name.js';
import { carryOutOrder, type OrderOptions } from './order.js';

const DONE = {
  repair: 'has its data anew from its peers',
  replace: 'is replaced',
} as const;

export function repair(action: 'repair' | 'replace', target: string, options: OrderOptions): Promise<number> {
  return carryOutOrder(
    {
      kind: action,
      target,
      send: (agent) => agent.mend(target, { action, by: userName(), force: options.force ?? false }),
      show: (terminal, incident) => printOutcome(terminal, incident, DONE[action]),
    },
    options,
  );
}

/** @param done describes the subject once the incident is resolved */
export function printOutcome({ line, paint }: Terminal, incident: Incident, done: string): void {
  const { subject, id, phase, moments } = incident;
  const follow = `reknit incident ${id}`;
  if (phase.kind === 'resolved')
    return line(`  ${paint.green('✔')} ${subject} ${done}, verified, after ${formatElapsed(phase.at - moments.onset)}`);
  if (!isClosed(incident)) return line(`  ${subject}: ${phase.kind}; follow it with  ${follow}`);
  const reason = 'reason' in phase ? `: ${phase.reason}` : '';
  line(`  ${paint.red('✗')} ${subject}: ${phase.kind}${reason}; see  ${follow}`);
}
