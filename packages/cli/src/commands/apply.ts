// `reknit apply`, `scale`, `rollback` and the `restart` of a component: they show the difference of a declaration, and the progress of its rollout.

import { resolve } from 'node:path';
import { shellWord } from '@reknit/base';
import { isUnderWay, originIn } from '@reknit/host/agent';
import {
  applyFile,
  type ChangeOptions,
  type ChangeResult,
  cancelRollout,
  restartComponent,
  rollBack,
  scaleComponent,
} from '@reknit/operations/apply';
import { isApplied, isCancelled, nearbyFleetFolder, readAgentConfig } from '@reknit/operations/cluster';
import { formatElapsed, OperationError, sleep } from '@reknit/operations/common';
import { pauseAfter } from '@reknit/operations/fleet';
import { EXIT } from '../exit-codes.js';
import { note } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { progressPrinter, showChanges, showOutcome } from '../output/rollout.js';
import { terminalFor } from '../output/terminal.js';
import type { Output } from '../schemas/outputs.js';
import { userName } from '../user-name.js';
import { requireCallersFile } from './callers-file.js';

export interface ChangeFlags extends Pick<ChangeOptions, 'data' | 'dryRun'> {
  readonly json?: boolean | undefined;
}

export function apply({
  file,
  cancel,
  ...flags
}: ChangeFlags & { readonly file?: string; readonly cancel?: boolean }): Promise<number> {
  if (cancel === true) return show(flags, (options) => cancelRollout(file, options), isCancelled);
  if (file === undefined) {
    const flag = nearbyFleetFolder() === undefined ? '-f reknit.yaml' : '--fleet';
    throw new OperationError('no file was given', `use  reknit apply ${flag}`, 'invalid');
  }
  requireCallersFile(file);
  return show(flags, (options) => applyFile(file, options));
}

export function restart(dataDir: string, name: string, flags: ChangeFlags & { readonly wait?: boolean }): Promise<number> {
  if (flags.wait === false && originIn(process.env)?.isFollowed === true)
    throw new OperationError('--no-wait would restart several hosts at once', 'leave it out, or name one with --host', 'invalid');
  return show(
    flags,
    (options) => restartComponent(dataDir, name, options),
    (rollout) => isApplied(rollout) || isUnderWay(rollout),
  );
}

export const scale = (name: string, instances: number, flags: ChangeFlags): Promise<number> =>
  show(flags, (options) => scaleComponent(name, instances, options));

export const rollback = (revision: number | undefined, flags: ChangeFlags): Promise<number> =>
  show(flags, (options) => rollBack(revision, options));

/** The reader of a remote command is on another host, where this host's directory means nothing. */
function cancelCommandFor(dataDir: string): string {
  const host = originIn(process.env) === undefined ? undefined : readAgentConfig(dataDir)?.gossip?.host;
  if (host !== undefined) return `reknit apply --cancel --host ${shellWord(host)}`;
  return `reknit apply --cancel${dataDir === resolve('.reknit') ? '' : ` --data ${shellWord(dataDir)}`}`;
}

/** Returns options that print the plan and the progress. */
export function printingOptions(flags: ChangeFlags): ChangeOptions {
  const terminal = terminalFor(flags);
  const was = flags.dryRun === true ? 'would be' : 'was';
  let cancelCommand: string | undefined;
  return {
    ...flags,
    by: userName(),
    onPlanned(plan, warnings) {
      for (const name of plan.keyspaces ?? []) terminal.line(`  keyspace ${name} ${was} created`);
      if (plan.store !== undefined) terminal.line(`  fleet.store ${was} changed: ${plan.store.join(', ')}`);
      if (plan.changes.length === 0 && (plan.keyspaces ?? plan.store) !== undefined) return;
      if (plan.changes.length === 0)
        return terminal.line(`  Nothing to do: revision ${plan.revision} in ${plan.dataDir} is running as declared.`);
      cancelCommand = cancelCommandFor(plan.dataDir);
      showChanges(terminal, plan.changes);
      for (const warning of warnings) note(terminal, warning);
      if (flags.dryRun === true) terminal.line('  This was a dry run: nothing was changed.');
    },
    onProgress: progressPrinter(terminal, () => cancelCommand),
    onAgentLost: () => note(terminal, 'the agent has exited; waiting for the next agent to continue the change'),
  };
}

export function printDocument(flags: ChangeFlags, result: ChangeResult, host?: string): void {
  const { dataDir, revision, changes, rollout, keyspaces, store } = result;
  const withoutRollout = flags.dryRun === true || changes.length > 0 ? 'dry-run' : 'applied';
  // A way back is always followed to its end.
  const phase = rollout?.phase as Output<'apply'>['outcome'] | undefined;
  const outcome = phase ?? (changes.length === 0 && (keyspaces ?? store) === undefined ? 'unchanged' : withoutRollout);
  const { steps = [], cancelledBy } = rollout ?? {};
  if (flags.json === true)
    jsonDocument<'apply'>({ format: 1, dataDir, outcome, revision, changes, steps, cancelledBy, keyspaces, store, host });
}

async function show(
  flags: ChangeFlags,
  change: (options: ChangeOptions) => Promise<ChangeResult>,
  isSuccess = isApplied,
): Promise<number> {
  const terminal = terminalFor(flags);
  const result = await change(printingOptions(flags));
  const { dataDir, rollout } = result;
  if (rollout !== undefined) showOutcome(terminal, rollout);
  printDocument(flags, result);
  const isFollowed = originIn(process.env)?.isFollowed === true && rollout?.phase === 'applied';
  const pauseMs = isFollowed ? pauseAfter(dataDir, rollout) : 0;
  if (pauseMs > 0)
    terminal.line(`  Waiting ${formatElapsed(pauseMs)} before the next host, so that the proxy uses this one again.`);
  await sleep(pauseMs);
  return rollout === undefined || isSuccess(rollout) ? EXIT.ok : EXIT.failed;
}
