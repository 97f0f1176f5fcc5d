// `reknit pause`, `resume` and `mode`: how much the engine may do, of one component or of everything. A pause always has an end:
// one that is forgotten must not leave a cluster unhealed for good.
import type { AgentConnection, AgentStatus, ModeSetting, PauseScope } from '@reknit/host/agent';
import { changeRestraints } from '@reknit/operations/cluster';
import { invalidError } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { killSwitchSentence, restraintLines } from '../output/restraints.js';
import { createTerminal, terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

export const MODES = ['observe', 'passive', 'active', 'maintenance', 'declared'] as const;

/** `for` is a duration in milliseconds. */
type Flags = QueryOptions & { readonly for?: number };
type Change<Answer> = (agent: AgentConnection, scope: PauseScope) => Promise<Answer>;
type InForce = Pick<AgentStatus, 'pauses'> | Pick<AgentStatus, 'modes'>;

const restrain = <Answer>(target: string | undefined, flags: Flags, change: Change<Answer>) =>
  changeRestraints(flags.remote ?? flags.endpoints, target, (agent, scope) => change(agent, { ...scope, by: userName(flags) }));

export async function pause(target: string | undefined, flags: Flags): Promise<number> {
  const { answer: pauses, shortfall } = await restrain(target, flags, (agent, scope) => agent.pause(flags.for!, scope));
  return show({ pauses }, 'Automatic repairs have resumed.', flags, shortfall);
}

export async function resume(target: string | undefined, flags: Flags): Promise<number> {
  const { answer: pauses, shortfall, status } = await restrain(target, flags, (agent, scope) => agent.resume(scope));
  const obstacle = whyNotResumed(status);
  const isObserving = status.modes.some(({ mode }) => mode === 'observe' || mode === 'passive');
  const none = obstacle === undefined && !isObserving ? 'Automatic repairs are on: nothing is paused.' : 'Nothing is paused.';
  return show({ pauses }, none, flags, obstacle ?? shortfall);
}

export async function mode(name: ModeSetting['mode'], target: string | undefined, flags: Flags): Promise<number> {
  if (name === 'maintenance' && flags.for === undefined) throw invalidError('a maintenance needs a duration', 'add  --for 2h');
  if (name !== 'maintenance' && flags.for !== undefined)
    throw invalidError(`--for goes with maintenance, not with ${name}`, 'leave it out');
  const { answer: modes, shortfall } = await restrain(target, flags, (agent, scope) =>
    agent.setMode({ ...scope, mode: name, ...(flags.for !== undefined && { until: Date.now() + flags.for }) }),
  );
  return show({ modes }, 'Every component is in the mode that is declared for it.', flags, shortfall);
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

/** Prints the shortfall, if there is one, on standard error. @returns the exit code */
function show(inForce: InForce, none: string, flags: Flags, shortfall: string | undefined): number {
  const { line, paint } = terminalFor(flags);
  const lines = restraintLines(paint, inForce);
  if (flags.json === true) jsonDocument<'pauses' | 'modes'>({ format: 1, ...inForce });
  for (const text of lines.length === 0 ? [`  ${none}`] : lines) line(text);
  if (shortfall === undefined) return EXIT.ok;
  createTerminal(process.stderr).line(`reknit: ${shortfall}`);
  return EXIT.failed;
}
