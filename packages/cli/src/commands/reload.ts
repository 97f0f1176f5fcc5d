// `reknit reload TARGET`: lets an instance read its configuration again, and follows until it is verified.
import { AgentError } from '@reknit/host/agent';
import { outdatedAgent } from '../cluster/rollout-client.js';
import { userName } from '../user-name.js';
import { carryOutOrder, type OrderOptions } from './order.js';
import { printOutcome } from './repair.js';

export function reload(target: string, options: OrderOptions): Promise<number> {
  return carryOutOrder(
    {
      kind: 'reload',
      target,
      send: (agent) =>
        agent.reload(target, userName()).catch((error: unknown) => {
          throw error instanceof AgentError && error.code === 'outdated' ? outdatedAgent(error) : error;
        }),
      show: (terminal, incident) => printOutcome(terminal, incident, 'is reloaded'),
    },
    options,
  );
}
