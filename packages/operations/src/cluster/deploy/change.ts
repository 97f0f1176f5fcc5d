// The command's side of every change: ask the agent for the plan, show it, and follow the rollout to its end.

import {
  type ChangePlan,
  type Finding,
  isRefusal,
  type PlanRefusal,
  type PlanRequest,
  type WantedChange,
} from '@reknit/host/agent';
import { OperationError } from '../../common/operation-error.js';
import { type Hosts, requireCommonRollout } from './changed-hosts.js';
import { followRollout, type RolloutCallbacks } from './rollout-client.js';

export interface ChangeOptions extends RolloutCallbacks, Omit<PlanRequest, 'change'> {
  readonly data?: string;
  readonly dryRun?: boolean;
  /** With `false` it returns as soon as the rollout has begun. */
  readonly wait?: boolean;
  /** Is called before a store is added, which takes a few seconds. */
  readonly onAddingStore?: (kind: NonNullable<Prepared['addedStore']>) => void;
  /** Gets the plan and its warnings as lines, before the rollout is followed. */
  readonly onPlanned?: (planned: PlannedChange, warnings: readonly string[]) => void;
}

/** The changes that no rollout undoes. After a dry run these are the ones that would be made. */
export interface Prepared {
  /** The sharded keyspaces that were created. It is absent if there are none. */
  readonly keyspaces?: readonly string[];
  /** The endpoints of the existing etcd. It is absent unless `fleet.store` has changed. */
  readonly store?: readonly string[];
  /** The store that a single machine has got. */
  readonly addedStore?: 'private' | 'cluster';
}

export interface PlannedChange extends Prepared, Pick<ChangePlan, 'revision' | 'changes'>, Partial<Pick<ChangePlan, 'releases'>> {
  readonly dataDir: string;
  /** A restart and a cancellation have none, and neither has the answer of a host that runs 0.7.0. */
  readonly plan?: Pick<ChangePlan, 'returnsTo' | 'settings' | 'steps' | 'warnings' | 'refusals' | 'fingerprint'>;
}

/** The rollout is absent if there was nothing to do, and after a dry run. */
export type ChangeResult = PlannedChange & Pick<ChangePlan, 'hosts' | 'behind'> & { readonly rollout: ChangePlan['rollout'] };

/** @param prepare runs once every host has accepted its share @throws OperationError */
export async function change(
  hosts: Hosts,
  wanted: WantedChange,
  options: ChangeOptions,
  prepare?: () => Promise<Prepared>,
): Promise<ChangeResult> {
  const { by, confirm, yes, fingerprint, dryRun = false } = options;
  const ask = async (aim: 'show' | 'begin', ...tolerated: readonly PlanRefusal['kind'][]): Promise<ChangePlan> => {
    const plan = await hosts.plan({ change: wanted, by, confirm, yes, fingerprint }, aim);
    refuse(plan.refusals.filter(({ kind }) => !tolerated.includes(kind)));
    return plan;
  };
  const preview = dryRun ? await ask('show', 'not-now', 'unconfirmed') : undefined;
  if (prepare !== undefined && !dryRun) await ask('show', 'not-now');
  const prepared = await prepare?.();
  const begun = preview ?? (await ask('begin'));
  const { revision, changes, releases, settings, steps, warnings, refusals } = begun;
  const plan = { returnsTo: begun.returnsTo, settings, steps, warnings, refusals, fingerprint: begun.fingerprint };
  const details = { ...prepared, ...(releases.length > 0 && { releases }), plan };
  const lines = [...warningLines(warnings), ...refusals.map(({ text }) => `warning: without --dry-run this is refused: ${text}`)];
  options.onPlanned?.({ dataDir: hosts.dataDir, revision, changes, ...details }, lines);
  return { ...(await follow(hosts, begun, options)), ...details };
}

/** @throws OperationError unless there is none */
function refuse(refusals: readonly PlanRefusal[]): void {
  const [first] = refusals;
  if (first === undefined) return;
  requireCommonRollout(first);
  const reasons = refusals.map(({ text }) => text).join('\n  ');
  const text = first.kind === 'invalid' || first.kind === 'not-now' ? reasons : `nothing was changed; ${reasons}`;
  throw new OperationError(
    { ...first, text },
    undefined,
    first.kind === 'invalid' || first.kind === 'unconfirmed' ? 'invalid' : 'failed',
  );
}

/** @throws OperationError if one of the findings is a refusal */
export function warningLines(findings: readonly Finding[]): readonly string[] {
  refuse(findings.filter(isRefusal));
  return findings.map(({ text }) => `warning: ${text}`);
}

export async function follow(
  { dataDir, ask }: Hosts,
  begun: Pick<ChangePlan, 'revision' | 'changes' | 'rollout' | 'hosts' | 'behind'>,
  options: ChangeOptions,
): Promise<ChangeResult> {
  const { revision, changes, rollout, hosts, behind } = begun;
  const result = { dataDir, revision, changes, rollout, hosts, behind };
  if (rollout === undefined || options.wait === false) return result;
  const ended = await followRollout(dataDir, rollout, options);
  // Hosts may have gone or come back meanwhile. The outcome stands even if nobody can say which.
  return { ...result, rollout: ended, behind: (await ask({ kind: 'read' }).catch(() => begun)).behind };
}
