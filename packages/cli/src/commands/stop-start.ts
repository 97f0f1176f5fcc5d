// `reknit stop` and `reknit start`: they print one line for each instance.

import { databaseWarnings, failedJobWarnings, siteOf } from '@reknit/operations/cluster';
import { type InstanceOutcome, startInstances, stopInstances } from '@reknit/operations/stop-start';
import { EXIT } from '../exit-codes.js';
import type { ConfirmFlag, RoutedFlags } from '../flag-values.js';
import { note } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { terminalFor } from '../output/terminal.js';
import { printingOrder } from './order.js';

export async function stop(target: string, flags: RoutedFlags & ConfirmFlag): Promise<number> {
  for (const text of await databaseWarnings(siteOf(flags.remote), [target], { kind: 'stop', confirm: flags.confirm }))
    note(terminalFor(flags), text);
  return show(await stopInstances(target, printingOrder(flags)), flags);
}

export async function start(target: string, flags: RoutedFlags): Promise<number> {
  const terminal = terminalFor(flags);
  const outcomes = await startInstances(target, printingOrder(flags, terminal)).finally(terminal.endProgress);
  const started = outcomes.filter(({ outcome }) => outcome === 'started' || outcome === 'failed').map(({ name }) => name);
  for (const text of await failedJobWarnings(siteOf(flags.remote), started)) note(terminal, text);
  return show(outcomes, flags);
}

const isDone = ({ outcome }: InstanceOutcome): boolean => outcome !== 'failed' && outcome !== 'elsewhere';

function show(all: readonly InstanceOutcome[], flags: RoutedFlags): number {
  // A command for one host is not about the instances of the others.
  const here = all.filter(({ outcome }) => outcome !== 'elsewhere');
  const instances = flags.host === undefined || here.length === 0 ? all : here;
  const { line, paint } = terminalFor(flags);
  if (flags.json === true) jsonDocument<'instances'>({ format: 1, instances });
  for (const each of instances)
    line(`  ${isDone(each) ? paint.green('✔') : paint.red('✗')} ${each.name}: ${each.detail ?? each.outcome}`);
  return instances.every(isDone) ? EXIT.ok : EXIT.failed;
}
