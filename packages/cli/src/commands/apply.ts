// `reknit apply`, `scale`, `rollback` and the `restart` of a component: they show the difference of a declaration, and the progress of its rollout.

import { resolve } from 'node:path';
import { shellWord } from '@reknit/base';
import { isUnderWay, originIn } from '@reknit/host/agent';
import {
  applyFile,
  type ChangeOptions,
  type ChangeResult,
  cancelRollout,
  NoCommonRollout,
  restartComponent,
  rollBack,
  scaleComponent,
} from '@reknit/operations/apply';
import { isApplied, isCancelled, nearbyFleetFolder, notRestarted, readAgentConfig } from '@reknit/operations/cluster';
import { formatElapsed, invalidError, OperationError, sleep } from '@reknit/operations/common';
import { pauseAfter } from '@reknit/operations/fleet';
import { EXIT } from '../exit-codes.js';
import { note } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { progressPrinter, showChanges, showOutcome } from '../output/rollout.js';
import { createTerminal, terminalFor } from '../output/terminal.js';
import type { Output } from '../schemas/outputs.js';
import { userName } from '../user-name.js';
import { requireCallersFile } from './callers-file.js';

interface ChangeFlags extends Pick<ChangeOptions, 'data' | 'dryRun' | 'wait'> {
  readonly json?: boolean | undefined;
  readonly file?: string;
  readonly cancel?: boolean;
  /** The name of this host, if the change is one rollout of all hosts. `--fleet` may also mean one after the other. */
  readonly forAllFrom?: string;
}

export function apply({ file, cancel, ...flags }: ChangeFlags): Promise<number> {
  if (cancel === true) return show(flags, (options) => cancelRollout(file, options), isCancelled);
  if (file === undefined) {
    const flag = flags.forAllFrom ? '-f reknit.yaml --fleet' : nearbyFleetFolder() === undefined ? '-f reknit.yaml' : '--fleet';
    throw new OperationError('no file was given', `use  reknit apply ${flag}`, 'invalid');
  }
  requireCallersFile(file);
  return show(flags, (options) => applyFile(file, options));
}

export function restart(dataDir: string, name: string, flags: ChangeFlags): Promise<number> {
  if (flags.wait === false && originIn(process.env)?.isFollowed === true)
    throw new OperationError('--no-wait would restart several hosts at once', 'leave it out, or name one with --host', 'invalid');
  return show(flags, (options) => restartComponent(dataDir, name, options));
}

export const scale = (name: string, instances: number, flags: ChangeFlags): Promise<number> =>
  show(flags, (options) => scaleComponent(name, instances, options));

export const rollback = (revision: number | undefined, flags: ChangeFlags): Promise<number> =>
  show(flags, (options) => rollBack(revision, options));

/**
 * @param words the name of the command, and its arguments as the parser has checked them
 * @returns the exit code, or undefined if the hosts have to be changed one after the other
 */
export async function rollOutInFleet(
  words: readonly string[],
  own: string,
  typed: ChangeFlags & { readonly data: string },
): Promise<number | undefined> {
  const [name, first, second] = words;
  const flags = { ...typed, forAllFrom: own };
  if (flags.cancel === true) return readAgentConfig(flags.data)?.rollout?.isOfFleet ? await apply(typed) : undefined;
  try {
    if (name === 'restart') return await restart(flags.data, first!, flags);
    if (name === 'scale') return await scale(first!, Number(second), flags);
    return await (name === 'rollback' ? rollback(first === undefined ? undefined : Number(first), flags) : apply(flags));
  } catch (error) {
    if (!(error instanceof NoCommonRollout)) throw error;
    // One number means something else on each host.
    if (name === 'rollback' && first !== undefined)
      throw invalidError(`the hosts have no common revisions, because ${error.reason}`, 'use  reknit rollback --host NAME');
    const { line } = createTerminal(flags.json === true ? process.stderr : process.stdout);
    line(`  warning: each host is changed by itself, because ${error.reason}`);
    line('  No host waits for a job on another, and a failure undoes only its own host.');
    return undefined;
  }
}

/** The reader of a remote command is on another host, where this host's directory means nothing. */
function cancelCommandFor(dataDir: string): string {
  const host = originIn(process.env) === undefined ? undefined : readAgentConfig(dataDir)?.gossip?.host;
  if (host !== undefined) return `reknit apply --cancel --host ${shellWord(host)}`;
  return `reknit apply --cancel${dataDir === resolve('.reknit') ? '' : ` --data ${shellWord(dataDir)}`}`;
}

/** Returns options that print the plan and the progress. */
function printingOptions(flags: ChangeFlags): ChangeOptions {
  const terminal = terminalFor(flags);
  const was = flags.dryRun === true ? 'would be' : 'was';
  let cancelCommand: string | undefined;
  return {
    ...flags,
    fleet: flags.forAllFrom !== undefined,
    by: flags.forAllFrom === undefined ? userName() : `${userName()}@${flags.forAllFrom}`,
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

function printDocument(flags: ChangeFlags, result: ChangeResult, host?: string): void {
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
  const { dataDir, rollout, hosts, behind } = result;
  if (rollout !== undefined) showOutcome(terminal, rollout);
  if (flags.forAllFrom === undefined) printDocument(flags, result);
  else for (const host of hosts) printDocument(flags, partOf(result, host), host.host);
  const later = rollout?.onFailure === 'stop' || flags.dryRun === true ? '' : ' It catches up by itself once it can.';
  for (const { host, reason } of behind)
    createTerminal(process.stderr).line(`reknit: host ${host} is left out: ${reason}.${later}`);
  const isFollowed = originIn(process.env)?.isFollowed === true && rollout?.phase === 'applied';
  const pauseMs = isFollowed ? pauseAfter(dataDir, rollout) : 0;
  if (pauseMs > 0)
    terminal.line(`  Waiting ${formatElapsed(pauseMs)} before the next host, so that the proxy uses this one again.`);
  await sleep(pauseMs);
  const isDone = rollout === undefined || isUnderWay(rollout) || (isSuccess(rollout) && notRestarted(rollout).length === 0);
  return isDone && behind.length === 0 ? EXIT.ok : EXIT.failed;
}

/** A step that no host has finished is listed for all, so that no failure is missing from the documents. */
function partOf(result: ChangeResult, { host, dataDir, revision, changes }: ChangeResult['hosts'][number]): ChangeResult {
  const { rollout } = result;
  if (rollout === undefined) return { ...result, dataDir, revision, changes };
  const steps = (rollout.steps ?? []).filter((step) => (step.host ?? host) === host);
  return { ...result, dataDir, changes: rollout.onFailure === 'stop' ? result.changes : changes, rollout: { ...rollout, steps } };
}
