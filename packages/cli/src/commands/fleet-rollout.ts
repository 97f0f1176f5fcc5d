// `apply`, `scale` and `rollback` with `--fleet`, and the `restart` of a component on several hosts: one rollout for all of them.
import { isUnderWay, type Step } from '@reknit/host/agent';
import type { ChangeOptions } from '@reknit/operations/apply';
import { isApplied, notRestarted, readAgentConfig } from '@reknit/operations/cluster';
import { invalidError } from '@reknit/operations/common';
import {
  applyToFleet,
  type FleetOutcome,
  type FleetResult,
  restartInFleet,
  rollBackFleet,
  scaleFleet,
} from '@reknit/operations/fleet-rollout';
import { EXIT } from '../exit-codes.js';
import { showOutcome } from '../output/rollout.js';
import { createTerminal, terminalFor } from '../output/terminal.js';
import { apply, type ChangeFlags, printDocument, printingOptions } from './apply.js';

interface FleetCommand {
  readonly name: string;
  readonly args: readonly string[];
  readonly by: string;
  readonly flags: ChangeFlags & { readonly data: string; readonly file?: string; readonly cancel?: boolean };
}

const LOST_IN_LOOP = 'No host waits for a job or a failing instance on another, and a failure undoes only its own host.';

/** @returns the exit code, or undefined if the hosts have to be changed one after the other */
export async function rollOutInFleet(command: FleetCommand): Promise<number | undefined> {
  const { name, args, by, flags } = command;
  if (flags.cancel === true) return readAgentConfig(flags.data)?.rollout?.isOfFleet ? await apply(flags) : undefined;
  const result = await begin(command, { ...printingOptions(flags), by });
  if ('loop' in result) {
    // One number means something else on each host.
    if (name === 'rollback' && args.length > 0)
      throw invalidError(`the hosts have no common revisions, because ${result.loop}`, 'use  reknit rollback --host NAME');
    createTerminal(flags.json === true ? process.stderr : process.stdout).line(
      `  warning: each host is changed by itself, because ${result.loop}\n  ${LOST_IN_LOOP}`,
    );
    return undefined;
  }
  const { rollout, behind } = result;
  if (rollout !== undefined) showOutcome(terminalFor(flags), rollout);
  for (const host of result.hosts) printDocument(flags, partOf(result, host), host.host);
  const later = name === 'restart' || flags.dryRun === true ? '' : ' It catches up by itself once it can.';
  for (const { host, reason } of behind)
    createTerminal(process.stderr).line(`reknit: host ${host} is left out: ${reason}.${later}`);
  if (rollout !== undefined && notRestarted(rollout).length > 0) return EXIT.failed;
  return behind.length === 0 && (rollout === undefined || isApplied(rollout) || isUnderWay(rollout)) ? EXIT.ok : EXIT.failed;
}

/** The parser has checked the arguments. */
function begin({ name, args: [first, second], flags }: FleetCommand, options: ChangeOptions): Promise<FleetOutcome> {
  if (name === 'restart') return restartInFleet(first!, options);
  if (name === 'scale') return scaleFleet(first!, Number(second), options);
  if (name === 'rollback') return rollBackFleet(first === undefined ? undefined : Number(first), options);
  if (flags.file === undefined) throw invalidError('no file was given', 'use  reknit apply -f reknit.yaml --fleet');
  return applyToFleet(flags.file, options);
}

/** A step that no host has finished is listed for all, so that no failure is missing from the documents. */
function partOf(result: FleetResult, { host, dataDir, revision, changes }: FleetResult['hosts'][number]): FleetResult {
  const { rollout } = result;
  if (rollout === undefined) return { ...result, dataDir, revision, changes };
  const steps = (rollout.steps ?? []).filter((step: Step) => (step.host ?? host) === host);
  return { ...result, dataDir, changes: rollout.onFailure === 'stop' ? result.changes : changes, rollout: { ...rollout, steps } };
}
