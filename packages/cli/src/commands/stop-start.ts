// `reknit stop` and `reknit start`: they print one line for each instance.
import { type InstanceOutcome, startInstances, stopInstances } from '@reknit/operations/stop-start';
import { EXIT } from '../exit-codes.js';
import type { JsonFlag } from '../flag-values.js';
import { printEvent } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

export const stop = async (target: string, flags: JsonFlag): Promise<number> =>
  show(await stopInstances(target, { by: userName() }), flags);

export async function start(target: string, flags: JsonFlag): Promise<number> {
  const terminal = terminalFor(flags);
  return show(await startInstances(target, { by: userName(), onEvent: (event) => printEvent(terminal, event) }), flags);
}

const isDone = ({ outcome }: InstanceOutcome): boolean => outcome !== 'failed' && outcome !== 'elsewhere';

function show(instances: readonly InstanceOutcome[], flags: JsonFlag): number {
  const { line, paint } = terminalFor(flags);
  if (flags.json === true) jsonDocument({ format: 1, instances });
  for (const each of instances)
    line(`  ${isDone(each) ? paint.green('✔') : paint.red('✗')} ${each.name}: ${each.detail ?? each.outcome}`);
  return instances.every(isDone) ? EXIT.ok : EXIT.failed;
}
