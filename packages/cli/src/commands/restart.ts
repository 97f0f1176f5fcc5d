// `reknit restart TARGET`: asks the agent, then follows what it does until the node is verified.
import { type Incident, isClosed } from '@reknit/recovery';
import { formatElapsed } from '../output/format.js';
import type { Terminal } from '../output/terminal.js';
import { userName } from '../user-name.js';
import { carryOutOrder, type OrderOptions } from './order.js';

export function restart(target: string, options: OrderOptions): Promise<number> {
  const request = { by: userName(), force: options.force ?? false };
  return carryOutOrder({ kind: 'restart', target, send: (agent) => agent.restart(target, request), show }, options);
}

function show({ line, paint }: Terminal, incident: Incident): void {
  const { subject, id, phase, moments } = incident;
  const follow = `reknit incident ${id}`;
  if (phase.kind === 'resolved')
    return line(
      `  ${paint.green('✔')} ${subject} is restarted (pid ${phase.boot.process.pid}) and verified, in ${formatElapsed(phase.at - moments.onset)}`,
    );
  if (!isClosed(incident)) return line(`  ${subject} is being restarted: follow it with  ${follow}`);
  const reason = 'reason' in phase ? `: ${phase.reason}` : '';
  line(`  ${paint.red('✗')} the restart of ${subject} ended as ${phase.kind}${reason}; see  ${follow}`);
}
