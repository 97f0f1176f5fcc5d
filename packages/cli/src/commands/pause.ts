// `reknit pause` and `reknit resume`: for a while the agent only observes. A pause always has an end: one that is forgotten must
// not leave a cluster unhealed for good.
import type { AgentStatus } from '@reknit/host/agent';
import { changeRestraints } from '@reknit/operations/cluster';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { killSwitchSentence, pauseSentence } from '../output/restraints.js';
import { exitCodeWith } from '../output/shortfall.js';
import { createTerminal } from '../output/terminal.js';
import { userName } from '../user-name.js';

export interface PauseOptions extends QueryOptions {
  /** A duration in milliseconds. */
  readonly for: number;
}

export async function pause(target: string | undefined, options: PauseOptions): Promise<number> {
  const changed = await changeRestraints(options.remote ?? options.endpoints, target, (agent, scope) =>
    agent.pause(options.for, { ...scope, by: userName(options) }),
  );
  show(changed.answer, options, 'Automatic repairs have resumed.');
  return exitCodeWith(changed.shortfall);
}

export async function resume(target: string | undefined, options: QueryOptions): Promise<number> {
  const changed = await changeRestraints(options.remote ?? options.endpoints, target, (agent, scope) =>
    agent.resume({ ...scope, by: userName(options) }),
  );
  const obstacle = whyNotResumed(changed.status);
  const isObserving = changed.status.modes.some(({ mode }) => mode === 'observe' || mode === 'passive');
  show(
    changed.answer,
    options,
    obstacle === undefined && !isObserving ? 'Automatic repairs are on: nothing is paused.' : 'Nothing is paused.',
  );
  return exitCodeWith(obstacle ?? changed.shortfall);
}

/** The pause of one subject may have ended while something wider still holds it. */
export function whyNotResumed({
  pauses,
  modes,
  killSwitch,
}: Pick<AgentStatus, 'pauses' | 'modes' | 'killSwitch'>): string | undefined {
  const thrown = killSwitchSentence(killSwitch);
  if (thrown !== undefined) return `healing is not resumed: ${thrown}`;
  const held = [...pauses, ...modes.filter(({ mode }) => typeof mode === 'object')].find(({ subject }) => subject === undefined);
  return held && `healing is not resumed: ${held.by} has paused everything; end that with  reknit resume`;
}

function show(pauses: AgentStatus['pauses'], { json = false }: QueryOptions, none: string): void {
  if (json) return jsonDocument<'pauses'>({ format: 1, pauses });
  const { line, paint } = createTerminal();
  if (pauses.length === 0) line(`  ${none}`);
  for (const each of pauses) line(`  ${paint.yellow('paused')}  ${pauseSentence(each, Date.now())}`);
}
