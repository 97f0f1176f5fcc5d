// `reknit repair TARGET` and `reknit recreate TARGET`: they ask the agent, then follow the incident until it is verified.
import { type Incident, isClosed } from '@reknit/recovery';
import { askAgent } from '../cluster/agent-request.js';
import { IncidentFollower } from '../cluster/follow-incident.js';
import { EXIT, type ExitCode } from '../exit-codes.js';
import { formatElapsed } from '../output/format.js';
import { jsonDocument } from '../output/json.js';
import { createTerminal, silentTerminal, type Terminal } from '../output/terminal.js';
import { userName } from '../user-name.js';
import type { RestartOptions } from './restart.js';

const DONE = {
  repair: 'has its data anew from its peers',
  replace: 'is replaced',
} as const;

export async function repair(action: 'repair' | 'replace', target: string, options: RestartOptions): Promise<number> {
  const terminal = options.json === true ? silentTerminal() : createTerminal();
  const { force = false, wait = true } = options;
  const incident = await askAgent(options.endpoints, target, async (agent) => {
    const follower = wait ? await IncidentFollower.on(agent, terminal) : undefined;
    const begun = await agent.mend(target, { action, by: userName(), force });
    return follower === undefined ? begun : await follower.end(begun);
  });
  if (options.json === true) jsonDocument({ format: 1, incident });
  else printOutcome(terminal, incident, DONE[action]);
  return exitCodeAfter(incident, wait);
}

/** An incident that was not waited for counts as a success. */
export const exitCodeAfter = ({ phase }: Incident, waited: boolean): ExitCode =>
  phase.kind === 'resolved' || !waited ? EXIT.ok : EXIT.failed;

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
