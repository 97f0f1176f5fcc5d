import type { HealthCondition } from '@reknit/health';
import {
  type AgentConnection,
  failedClosingSteps,
  isUnderWay,
  type Rollout,
  type RolloutReport,
  restartsIn,
} from '@reknit/host/agent';
import { type FleetAnswer, nameOfRollout, type Progress } from '@reknit/rollout';
import { OperationError } from '../../common/operation-error.js';
import { follow } from '../agent/follow.js';
import type { Site } from '../agent/site.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { warningsOfCallers, warningsOfRegressions } from './failing-callers.js';

export interface RolloutCallbacks {
  readonly onProgress?: (rollout: Rollout, progress: Progress) => void;
  readonly onAgentLost?: () => void;
  /** Gets a warning for each program that has got worse, and each caller that has begun to fail, during a rollout that succeeds. */
  readonly onFailingCaller?: (warning: string) => void;
}

type Outcome = Pick<FleetAnswer, 'behind'> & { readonly rollout: Rollout | undefined };

export const isApplied = ({ phase }: Rollout): boolean => phase === 'applied';

/** Returns the instances that the restart of a fleet has skipped. Unlike a change, it is not made up for. */
export const notRestarted = ({ isOfFleet, phase, steps = [] }: Rollout): readonly string[] =>
  steps.flatMap(({ subject, replaces, outcome }) =>
    isOfFleet && phase === 'applied' && replaces !== undefined && outcome === 'skipped' ? [subject] : [],
  );

export const isCancelled = ({ phase, steps = [] }: Rollout): boolean =>
  phase === 'restored' || (phase === 'failed' && steps.every(({ outcome }) => outcome !== 'failed'));

/** Returns undefined if a change has succeeded on all its hosts, or is under way on all. */
export function failureOfChange({ kind }: { readonly kind: string }, { rollout, behind: [away] }: Outcome): string | undefined {
  if (rollout && !isUnderWay(rollout) && !(kind === 'cancel' ? isCancelled : isApplied)(rollout)) return describeEnd(rollout);
  const [down] = rollout === undefined ? [] : failedClosingSteps(rollout);
  if (down !== undefined)
    return `the change is applied, but ${down.subject} has failed: ${down.detail}; see  ${down.next ?? `reknit why ${down.subject}`}`;
  if (away !== undefined) return `host ${away.host} is left out: ${away.reason}; see  reknit status`;
  const skipped = rollout && notRestarted(rollout)[0];
  return skipped && `${skipped} was not restarted; see  reknit why ${skipped}`;
}

function describeEnd({ steps = [], cancelledBy, phase }: Rollout): string {
  const failed = steps.findLast(({ outcome }) => outcome === 'failed');
  if (failed !== undefined && (cancelledBy === undefined || failed.isRestoring === true))
    return `the rollout has failed at ${failed.subject}: ${failed.detail}; see  reknit why ${failed.subject}`;
  const end = cancelledBy === undefined ? `has ended as ${phase}` : `was cancelled by ${cancelledBy}`;
  return `the rollout ${end}; see  reknit status`;
}

/** The outcome of a rollout stands even if the agent cannot tell these. */
const conditionsAt = (agent: AgentConnection): Promise<readonly HealthCondition[]> =>
  agent.why().then(
    ({ conditions = [] }) => conditions,
    () => [],
  );

/** @returns the rollout as it has ended */
export function followRollout(site: Site, begun: Rollout, callbacks: RolloutCallbacks): Promise<Rollout> {
  const { onProgress, onAgentLost, onFailingCaller } = callbacks;
  let before: Promise<readonly HealthCondition[]> | undefined;
  return follow(site, {
    name: nameOfRollout(begun),
    begun,
    async *watch(agent) {
      before ??= onFailingCaller && conditionsAt(agent);
      const reportAfter = (sequence: number): Promise<RolloutReport> => agent.rollout(sequence, begun.restartOf);
      for (let report = await reportAfter(0); ; report = await reportAfter(report.sequence)) {
        const rollout = rolloutIn(report, begun);
        onProgress?.(rollout, report);
        if (before !== undefined && isApplied(rollout)) {
          const seen = { before: await before, after: await conditionsAt(agent) };
          for (const warning of [...warningsOfRegressions(rollout, seen.after), ...warningsOfCallers(rollout, seen)])
            onFailingCaller?.(warning);
        }
        yield rollout;
        if (!isUnderWay(rollout)) return;
      }
    },
    onAgentLost() {
      const recorded = typeof site === 'string' ? recordedIn(site, begun) : undefined;
      if (recorded?.revision !== begun.revision || isUnderWay(recorded)) return void onAgentLost?.();
      onProgress?.(recorded, {});
      return recorded;
    },
  });
}

const recordedIn = (dataDir: string, { restartOf }: Rollout): Rollout | undefined =>
  restartOf === undefined ? readAgentConfig(dataDir)?.rollout : restartsIn(dataDir).latest.get(restartOf)?.rollout;

function rolloutIn(report: RolloutReport, begun: Rollout): Rollout {
  const { revision, isOfFleet } = begun;
  const rollout = (isOfFleet && report.ofFleet) || report.rollout;
  if (rollout?.revision === revision) return rollout;
  throw isOfFleet && (rollout?.revision ?? 0) < revision
    ? new OperationError(`${nameOfRollout(begun)} has begun without this host`, 'follow it with  reknit status  on another')
    : new OperationError(`${nameOfRollout(begun)} was replaced by another one`, 'see what runs with  reknit status');
}
