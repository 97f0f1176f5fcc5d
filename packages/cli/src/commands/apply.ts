// `reknit apply`, `scale`, `rollback` and the `restart` of a component: they show the difference of a declaration, and the progress of its rollout.

import { join, resolve } from 'node:path';
import { shellWord } from '@reknit/base';
import { failedClosingSteps } from '@reknit/host/agent';
import {
  CHANGE,
  type ChangeOptions,
  type ChangeResult,
  makeChange,
  NoCommonRollout,
  type PlannedChange,
} from '@reknit/operations/apply';
import {
  differingPasswords,
  failureOfChange,
  followRollout,
  nearbyFleetFolder,
  readAgentConfig,
  refreshed,
  task,
  warningsOfPasswords,
} from '@reknit/operations/cluster';
import { formatElapsed, invalidError, sleep } from '@reknit/operations/common';
import { pauseAfter } from '@reknit/operations/fleet';
import * as v from 'valibot';
import { confirmReleases, mayAsk } from '../confirm-release.js';
import { EXIT } from '../exit-codes.js';
import type { RoutedFlags } from '../flag-values.js';
import { note } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { progressPrinter, showChanges, showOutcome } from '../output/rollout.js';
import { createTerminal, terminalFor } from '../output/terminal.js';
import type { Output } from '../schemas/outputs.js';
import { userName } from '../user-name.js';
import { CALLERS_FILE, requireCallersFile } from './callers-file.js';

interface ChangeFlags extends RoutedFlags, Pick<ChangeOptions, 'dryRun' | 'wait' | 'confirm' | 'yes'> {
  readonly cancel?: boolean;
  readonly verbose?: boolean;
  /** The name of this host, if the change is one rollout of all hosts. `--fleet` may also mean one after the other. */
  readonly forAllFrom?: string;
}

const REQUEST = v.object({
  ...CALLERS_FILE.entries,
  change: CHANGE,
  dryRun: v.exactOptional(v.boolean()),
  yes: v.optional(v.boolean()),
  fingerprint: v.optional(v.string()),
  confirm: v.optional(v.pipe(v.array(v.string()), v.readonly())),
});
type Request = v.InferOutput<typeof REQUEST>;
type Planned = [plan: PlannedChange, warnings: readonly string[]];

export function apply(flags: ChangeFlags): Promise<number> {
  if (flags.cancel === true || flags.file !== undefined) return show({ kind: flags.cancel ? 'cancel' : 'apply' }, flags);
  const flag = flags.forAllFrom ? '-f FILE --fleet' : nearbyFleetFolder() === undefined ? '-f FILE' : '--fleet';
  throw invalidError('no file was given, and this folder has no reknit.yaml for this machine', `use  reknit apply ${flag}`);
}

export function restart(name: string, flags: ChangeFlags): Promise<number> {
  if (flags.wait === false && flags.remote?.origin.isFollowed === true)
    throw invalidError('--no-wait would restart several hosts at once', 'leave it out, or name one with --host');
  return show({ kind: 'restart', name }, flags);
}

export const scale = (name: string, instances: number, flags: ChangeFlags): Promise<number> =>
  show({ kind: 'scale', name, instances }, flags);

export const rollback = (revision: number | undefined, flags: ChangeFlags): Promise<number> =>
  show({ kind: 'rollback', revision }, flags).catch((error: unknown) => {
    // One number means something else on each host.
    if (!(error instanceof NoCommonRollout) || revision === undefined) throw error;
    throw invalidError(`the hosts have no common revisions, because ${error.reason}`, 'use  reknit rollback --host NAME');
  });

function changeHere({ change, ...options }: Request & ChangeOptions): Promise<ChangeResult> {
  if (change.kind === 'apply') requireCallersFile(options);
  return makeChange(change, options);
}

/** The caller follows the rollout, because a task ends with its agent. */
export const BEGIN_CHANGE = task('begin-change', REQUEST, (request: Request, tell: (plan: Planned) => unknown) =>
  changeHere({ ...request, wait: false, onPlanned: (...plan) => tell(plan) }),
);

async function changeOnHost(change: Request['change'], flags: ChangeFlags): Promise<ChangeResult> {
  const { remote, wait = true } = flags;
  const options = { ...printingOptions(flags), change };
  if (mayAsk(change.kind, flags)) {
    const { releases = [], plan } = await BEGIN_CHANGE.run({ ...options, ...remote?.origin, remote, dryRun: true });
    if (await confirmReleases(releases)) Object.assign(options, { yes: true, fingerprint: plan?.fingerprint });
  }
  if (remote === undefined) return await changeHere(options);
  const begun = await BEGIN_CHANGE.run({ ...options, ...remote.origin, remote }, (plan) => options.onPlanned?.(...plan));
  return wait && begun.rollout ? { ...begun, rollout: await followRollout(remote, begun.rollout, options) } : begun;
}

/** @returns the exit code, or undefined if the hosts have to be changed one after the other */
export async function rollOutInFleet(
  action: (flags: ChangeFlags) => Promise<number>,
  own: string,
  flags: ChangeFlags & { readonly data: string },
): Promise<number | undefined> {
  if (flags.cancel === true) return readAgentConfig(flags.data)?.rollout?.isOfFleet ? await action(flags) : undefined;
  try {
    return await action({ ...flags, forAllFrom: own });
  } catch (error) {
    if (!(error instanceof NoCommonRollout)) throw error;
    const { line } = createTerminal(flags.json === true ? process.stderr : process.stdout);
    line(`  warning: each host is changed separately, because ${error.reason}`);
    line('  No host waits for a job on another, and a failure undoes only its own host.');
    return undefined;
  }
}

/** The reader of a remote command is on another host, where this host's directory means nothing. */
function cancelCommandFor(dataDir: string, flags: ChangeFlags): string {
  const folder = process.env.REKNIT_FLEET_FOLDER;
  if (folder) return `reknit apply --cancel --fleet${folder === 'fleet' ? '' : ` -f ${shellWord(join(folder, 'reknit.yaml'))}`}`;
  const host = flags.remote && flags.host;
  if (host !== undefined) return `reknit apply --cancel --host ${shellWord(host)}`;
  return `reknit apply --cancel${dataDir === resolve('.reknit') ? '' : ` --data ${shellWord(dataDir)}`}`;
}

const STORES = { private: 'a private store for the databases', cluster: 'the cluster' };

function linesBesideChanges(plan: PlannedChange, was: string): readonly string[] {
  const { addedStore, keyspaces = [], store, changes, revision, dataDir } = plan;
  const lines = [
    ...(addedStore === undefined ? [] : [`  ${STORES[addedStore]} ${was} added`]),
    ...keyspaces.map((name) => `  keyspace ${name} ${was} created`),
    ...(store === undefined ? [] : [`  fleet.store ${was} changed: ${store.join(', ')}`]),
  ];
  if (lines.length + changes.length > 0) return lines;
  return [`  Nothing to do: revision ${revision} in ${dataDir} already declares this.`];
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
    onAddingStore: (kind) =>
      terminal.line(`  Starting ${STORES[kind]}. The agent restarts for it, and the programs keep running.`),
    onPlanned(plan, warnings) {
      for (const text of linesBesideChanges(plan, was)) terminal.line(text);
      if (plan.changes.length === 0) {
        for (const warning of warnings) note(terminal, warning);
        return;
      }
      cancelCommand = cancelCommandFor(plan.dataDir, flags);
      const { returnsTo } = plan.plan ?? {};
      if (flags.dryRun === true && returnsTo !== undefined) terminal.line(`  This would return to revision ${returnsTo}:`);
      // A rollout shows each step as it begins.
      showChanges(terminal, { ...plan, ...plan.plan, steps: flags.dryRun === true ? plan.plan?.steps : [] });
      for (const warning of warnings) note(terminal, warning);
      if (flags.dryRun === true) terminal.line('  This was a dry run: nothing was changed.');
    },
    onProgress: progressPrinter(terminal, () => cancelCommand),
    onFailingCaller: (warning) => note(terminal, warning),
    onAgentLost: () => note(terminal, 'the agent has exited; waiting for the next agent to continue the change'),
  };
}

/** Shows a rollout of all hosts that another command makes from this host. */
export async function showRollout(
  host: string,
  change: (options: ChangeOptions) => Promise<ChangeResult>,
): Promise<ChangeResult> {
  const result = await change(printingOptions({ forAllFrom: host }));
  if (result.rollout !== undefined) showOutcome(createTerminal(), result.rollout, {});
  return result;
}

function printDocument(flags: ChangeFlags, result: ChangeResult, host?: string): void {
  const { rollout, hosts: _hosts, behind: _behind, ...plan } = result;
  const { changes, keyspaces, store, addedStore } = plan;
  const withoutRollout = flags.dryRun === true || changes.length > 0 ? 'dry-run' : 'applied';
  // A way back is always followed to its end.
  const hasFailed = rollout !== undefined && failedClosingSteps(rollout).length > 0;
  const phase = (hasFailed ? 'failed' : rollout?.phase) as Output<'apply'>['outcome'] | undefined;
  const outcome =
    phase ?? (changes.length === 0 && (keyspaces ?? store ?? addedStore) === undefined ? 'unchanged' : withoutRollout);
  const { steps = [], cancelledBy } = rollout ?? {};
  if (flags.json === true) jsonDocument<'apply'>({ format: 1, ...plan, outcome, steps, cancelledBy, host });
}

async function show(change: Request['change'], flags: ChangeFlags): Promise<number> {
  const terminal = terminalFor(flags);
  const result = await changeOnHost(change, flags);
  const { dataDir, rollout, hosts, behind } = result;
  if (rollout !== undefined) showOutcome(terminal, rollout, { isVerbose: flags.verbose });
  const passwords = ['apply', 'rollback'].includes(change.kind) ? await differingPasswords(flags.remote ?? dataDir) : [];
  for (const warning of warningsOfPasswords(passwords)) note(terminal, warning);
  const shown = { ...result, ...(passwords.length > 0 && { differingPasswords: passwords }) };
  if (flags.forAllFrom === undefined) printDocument(flags, shown);
  else for (const host of hosts) printDocument(flags, partOf(shown, host), host.host);
  const later = rollout?.onFailure === 'stop' || flags.dryRun === true ? '' : ' It catches up by itself once it can.';
  for (const { host, reason } of behind)
    createTerminal(process.stderr).line(`reknit: host ${host} is left out: ${reason}.${later}`);
  const isFollowed = flags.remote?.origin.isFollowed === true && rollout?.phase === 'applied';
  const pauseMs = isFollowed ? pauseAfter(await refreshed(flags.remote ?? dataDir), rollout) : 0;
  if (pauseMs > 0)
    terminal.line(`  Waiting ${formatElapsed(pauseMs)} before the next host, so that the proxy uses this one again.`);
  await sleep(pauseMs);
  return failureOfChange(change, result) === undefined ? EXIT.ok : EXIT.failed;
}

/** A step that no host has finished is listed for all, so that no failure is missing from the documents. */
function partOf(result: ChangeResult, { host, dataDir, revision, changes }: ChangeResult['hosts'][number]): ChangeResult {
  const { rollout } = result;
  if (rollout === undefined) return { ...result, dataDir, revision, changes };
  const steps = (rollout.steps ?? []).filter((step) => (step.host ?? host) === host);
  return { ...result, dataDir, changes: rollout.onFailure === 'stop' ? result.changes : changes, rollout: { ...rollout, steps } };
}
