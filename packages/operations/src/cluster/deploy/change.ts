// The path of every change: preview it on its hosts, refuse or warn, begin the rollout, and follow that to its end.

import { subjectsOf } from '@reknit/config';
import { isGivenUp } from '@reknit/health';
import type { ApplyAnswer, Rollout } from '@reknit/host/agent';
import type { FleetRequest } from '@reknit/rollout';
import { OperationError } from '../../common/operation-error.js';
import { queryAgent } from '../agent/query-agent.js';
import { fileWarnings } from '../checks/file-warnings.js';
import { unenforcedLimits } from '../checks/unenforced-limits.js';
import { type Running, warningsOfRollout } from '../databases/database-warnings.js';
import { type Answer, componentsIn, type Hosts } from './changed-hosts.js';
import { warningsOfDownDependencies } from './down-dependencies.js';
import { warningsOfFailedJobs } from './failed-jobs.js';
import { type PlannedRelease, plannedReleases, refuseRolledBack, warningsOfWithdrawn } from './planned-releases.js';
import { refuseSplitRelease, warningOfLinks } from './release-links.js';
import { graveRemovals, type Removal, unconfirmedRemoval, warningOfRemoval } from './removals.js';
import { followRollout, type RolloutCallbacks } from './rollout-client.js';
import { warningsOfMoves, warningsOfRestarts } from './rollout-warnings.js';
import { warningsOfEarlierJobs } from './undone-job.js';

export interface ChangeOptions extends RolloutCallbacks {
  readonly by: string;
  readonly data?: string;
  readonly dryRun?: boolean;
  /** The names of the databases that a file or a rollback may remove, or of all components. Such a database may also give up what does not replicate. */
  readonly confirm?: readonly string[];
  /** A file may return to a release that somebody has rolled back. */
  readonly yes?: boolean;
  /** Changes all hosts in one revision, or throws `NoCommonRollout`. */
  readonly fleet?: boolean;
  /** With `false` it returns as soon as the rollout has begun. */
  readonly wait?: boolean;
  /** Is called before a store is added, which takes a few seconds. */
  readonly onAddingStore?: (kind: NonNullable<ChangePlan['addedStore']>) => void;
  /** Gets the difference, before the rollout is followed. */
  readonly onPlanned?: (plan: ChangePlan, warnings: readonly string[]) => void;
}

export type ChangePlan = Pick<ApplyAnswer, 'revision' | 'changes'> & {
  readonly dataDir: string;
  /** The releases of the components that change. It is absent if they have none. */
  readonly releases?: readonly PlannedRelease[];
  /** The sharded keyspaces that were created, or would be without the dry run. It is absent if there are none. */
  readonly keyspaces?: readonly string[];
  /** The endpoints of the existing etcd. It is absent unless `fleet.store` has changed. */
  readonly store?: readonly string[];
  /** The store that a single machine has got, or would get without the dry run. */
  readonly addedStore?: 'private' | 'cluster';
};

/** The rollout is absent if there was nothing to do, and after a dry run. */
export type ChangeResult = ChangePlan & Pick<Answer, 'hosts' | 'behind'> & { readonly rollout: Rollout | undefined };

interface Wanted extends Omit<Extract<FleetRequest, { readonly kind: 'apply' }>, 'kind' | 'by' | 'dryRun'> {
  readonly warnings?: readonly string[];
  /** The components of a file or of an earlier revision, for all hosts. */
  readonly declared?: Removal['declared'];
  /** The revision that a rollback returns to. */
  readonly earlier?: number;
  /** Makes the changes that no rollout undoes. It runs once every host has accepted its share. */
  readonly prepare?: () => Promise<Pick<ChangePlan, 'keyspaces' | 'store' | 'addedStore'>>;
}

export async function change(hosts: Hosts, wanted: Wanted, options: ChangeOptions): Promise<ChangeResult> {
  const { dataDir, ask } = hosts;
  const { warnings = [], declared, earlier, prepare, ...request } = wanted;
  const { by, confirm, dryRun = false } = options;
  const preview = await ask({ ...request, kind: 'apply', by, confirm, dryRun: true });
  if (wanted.readsLinks && componentsIn(preview.shares).some(({ name }) => warningOfLinks(name, preview.shares).length > 0))
    refuseSplitRelease({ present: (await ask({ kind: 'read' })).shares, wanted: preview.shares });
  const ofRemovals = declared === undefined ? [] : await checkRemovals(hosts, { preview, declared, earlier }, options);
  const releases = plannedReleases(hosts, preview);
  if (declared !== undefined && earlier === undefined && !dryRun && options.yes !== true) refuseRolledBack(releases);
  const ofJobs = wanted.readsLinks ? warningsOfEarlierJobs(dataDir, preview) : [];
  const risks = [...warningsOf(preview, confirm), ...warnings, ...ofRemovals, ...ofJobs, ...warningsOfWithdrawn(releases)];
  const prepared = { ...(await prepare?.()), ...(releases.length > 0 && { releases }) };
  const begun = dryRun ? preview : await ask({ ...request, kind: 'apply', by, confirm, dryRun });
  const { revision, changes, rollout, subjects, shares } = begun;
  if (rollout === undefined && !dryRun) for (const { components } of shares) refuseHalted(components, subjects);
  if (rollout === undefined && !dryRun && wanted.readsLinks) await refuseFailedRelease(dataDir);
  options.onPlanned?.({ dataDir, revision, changes, ...prepared }, changes.length === 0 ? [] : risks);
  return { ...(await follow(hosts, begun, options)), ...prepared };
}

export async function follow({ dataDir, ask }: Hosts, begun: Answer, options: ChangeOptions): Promise<ChangeResult> {
  const { revision, changes, rollout, hosts, behind } = begun;
  const result = { dataDir, revision, changes, rollout, hosts, behind };
  if (rollout === undefined || options.wait === false) return result;
  const ended = await followRollout(dataDir, rollout, options);
  // Hosts may have gone or come back meanwhile. The outcome stands even if nobody can say which.
  return { ...result, rollout: ended, behind: (await ask({ kind: 'read' }).catch(() => begun)).behind };
}

/** @returns the warning of a dry run @throws OperationError if a removal lacks its confirmation */
async function checkRemovals(
  { ask, isFleet, own }: Hosts,
  { preview, declared, earlier }: { readonly preview: Answer; readonly earlier: number | undefined } & Pick<Removal, 'declared'>,
  { confirm = [], dryRun }: ChangeOptions,
): Promise<readonly string[]> {
  // The plan does not show what a host that is away will remove when it returns.
  if (preview.behind.length === 0 && preview.changes.every(({ kind }) => kind !== 'removed')) return [];
  const present = componentsIn((await ask({ kind: 'read' })).shares);
  const names = graveRemovals({ present, declared, of: isFleet || own === '' ? 'deployment' : 'host' });
  if (names.every((name) => confirm.includes(name))) return [];
  if (dryRun !== true) throw unconfirmedRemoval(names, earlier);
  return [warningOfRemoval(names)];
}

/** @throws OperationError if a database would lose writes */
function warningsOf({ shares, subjects, changes, hosts }: Answer, confirm: ChangeOptions['confirm']): readonly string[] {
  const components = componentsIn(shares);
  const restarted = changes.filter(({ kind }) => kind === 'restarted').flatMap(({ component }) => component ?? []);
  const started = changes.flatMap(({ kind, instances, subjects: changed }) =>
    kind === 'added' || kind === 'restarted' || (instances !== undefined && instances.to > instances.from) ? changed : [],
  );
  return [
    ...warningsOfFailedJobs({ components, subjects }, started),
    ...warningsOfDownDependencies({ components, subjects }, started),
    ...unenforcedLimits(components),
    ...fileWarnings(components),
    ...components.flatMap(({ name }) => warningOfLinks(name, shares)),
    ...warningsOfMoves(
      components,
      changes,
      hosts.flatMap((host) => host.changes),
    ),
    ...warningsOfRestarts(components, changes, subjects),
    ...warningsOfRollout({ components, subjects }, restarted, confirm),
  ];
}

/** @throws OperationError if the engine has gone back from a declared release without a revision */
async function refuseFailedRelease(dataDir: string): Promise<void> {
  const { answer } = await queryAgent(dataDir, (agent) => agent.status().catch(() => undefined));
  const running = answer?.releases?.find(({ insteadOf }) => insteadOf !== undefined);
  if (running === undefined) return;
  throw new OperationError(
    `the declaration is unchanged, but ${running.component} runs release ${running.name}, because ${running.insteadOf} has failed`,
    'let cwd lead to a release that works, and apply the file again',
  );
}

/** The same file again must not look like a success while a program is given up. @throws OperationError */
export function refuseHalted(components: Running['components'], subjects: Running['subjects']): void {
  const declared = components.filter(({ observe }) => observe === undefined).flatMap(subjectsOf);
  const down = subjects.find((each) => isGivenUp(each) && declared.includes(each.subject));
  if (down === undefined) return;
  const rerun = down.spentJob === 'superseded' ? '' : `to run it again as it is, use  reknit restart ${down.subject} ; `;
  throw new OperationError(
    `the declaration is unchanged, but ${down.subject} does not run${down.reason === undefined ? '' : `: ${down.reason}`}`,
    down.next === `reknit logs ${down.subject}`
      ? `${rerun}see  ${down.next}`
      : `correct that, and start it with  reknit restart ${down.subject}`,
  );
}
