// `reknit reload TARGET`: lets an instance read its configuration again, and follows until it is verified.
import { AgentError } from '@reknit/host/agent';
import { askAgent } from '../cluster/agent-request.js';
import { IncidentFollower } from '../cluster/follow-incident.js';
import { outdatedAgent } from '../cluster/rollout-client.js';
import { jsonDocument } from '../output/json.js';
import { createTerminal, silentTerminal } from '../output/terminal.js';
import { userName } from '../user-name.js';
import { exitCodeAfter, printOutcome } from './repair.js';
import type { RestartOptions } from './restart.js';

export async function reload(target: string, { json = false, wait = true, endpoints }: RestartOptions): Promise<number> {
  const terminal = json ? silentTerminal() : createTerminal();
  const incident = await askAgent(endpoints, target, async (agent) => {
    const follower = wait ? await IncidentFollower.on(agent, terminal) : undefined;
    const begun = await agent.reload(target, userName()).catch((error: unknown) => {
      throw error instanceof AgentError && error.code === 'outdated' ? outdatedAgent(error) : error;
    });
    return follower === undefined ? begun : await follower.end(begun);
  });
  if (json) jsonDocument({ format: 1, incident });
  else printOutcome(terminal, incident, 'is reloaded');
  return exitCodeAfter(incident, wait);
}
