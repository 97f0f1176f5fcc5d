// `reknit mode MODE [TARGET]`: how much the engine may do, of one component or of everything.
import type { AgentStatus, ModeSetting } from '@reknit/host/agent';
import { changeRestraints } from '@reknit/operations/cluster';
import { invalidError } from '@reknit/operations/common';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { modeSentence } from '../output/restraints.js';
import { exitCodeWith } from '../output/shortfall.js';
import { createTerminal } from '../output/terminal.js';
import { userName } from '../user-name.js';

export const MODES = ['observe', 'passive', 'active', 'maintenance', 'declared'] as const;

export interface ModeOptions extends QueryOptions {
  /** A duration in milliseconds. */
  readonly for?: number;
}

export async function mode(name: ModeSetting['mode'], target: string | undefined, options: ModeOptions): Promise<number> {
  if (name === 'maintenance' && options.for === undefined) throw invalidError('a maintenance needs a duration', 'add  --for 2h');
  if (name !== 'maintenance' && options.for !== undefined)
    throw invalidError(`--for goes with maintenance, not with ${name}`, 'leave it out');
  const { answer: modes, shortfall } = await changeRestraints(options.remote ?? options.endpoints, target, (agent, scope) =>
    agent.setMode({
      mode: name,
      by: userName(options),
      ...scope,
      ...(options.for === undefined ? {} : { until: Date.now() + options.for }),
    }),
  );
  if (options.json === true) jsonDocument<'modes'>({ format: 1, modes });
  else show(modes);
  return exitCodeWith(shortfall);
}

function show(modes: AgentStatus['modes']): void {
  const { line, paint } = createTerminal();
  if (modes.length === 0) line('  Every component is in the mode that is declared for it.');
  for (const mark of modes) line(`  ${paint.yellow('mode')}  ${modeSentence(mark)}`);
}
