import { isUnderWay, type Rollout, type RolloutReport } from '@reknit/host/agent';
import { OperationError } from '../common/operation-error.js';
import { readAgentConfig } from './agent-config.js';
import { follow } from './follow.js';
import type { Site } from './site.js';

export interface RolloutCallbacks {
  readonly onProgress?: (rollout: Rollout, progress: Pick<RolloutReport, 'restraint' | 'waitingFor' | 'isPausing'>) => void;
  readonly onAgentLost?: () => void;
}

export const isApplied = ({ phase }: Rollout): boolean => phase === 'applied';

/** Returns the instances that the restart of a fleet has skipped. Unlike a change, it is not made up for. */
export const notRestarted = ({ isOfFleet, phase, steps = [] }: Rollout): readonly string[] =>
  steps.flatMap(({ subject, replaces, outcome }) =>
    isOfFleet && phase === 'applied' && replaces !== undefined && outcome === 'skipped' ? [subject] : [],
  );

export const isCancelled = ({ phase, steps = [] }: Rollout): boolean =>
  phase === 'restored' || (phase === 'failed' && steps.every(({ outcome }) => outcome !== 'failed'));

/** @returns the rollout as it has ended */
export function followRollout(site: Site, begun: Rollout, { onProgress, onAgentLost }: RolloutCallbacks): Promise<Rollout> {
  return follow(site, {
    name: `revision ${begun.revision}`,
    begun,
    async *watch(agent) {
      for (let report = await agent.rollout(0); ; report = await agent.rollout(report.sequence)) {
        const rollout = rolloutIn(report, begun);
        onProgress?.(rollout, report);
        yield rollout;
        if (!isUnderWay(rollout)) return;
      }
    },
    onAgentLost() {
      const recorded = typeof site === 'string' ? readAgentConfig(site)?.rollout : undefined;
      if (recorded?.revision !== begun.revision || isUnderWay(recorded)) return void onAgentLost?.();
      onProgress?.(recorded, {});
      return recorded;
    },
  });
}

function rolloutIn(report: RolloutReport, { revision, isOfFleet }: Rollout): Rollout {
  const rollout = (isOfFleet && report.ofFleet) || report.rollout;
  if (rollout?.revision === revision) return rollout;
  throw isOfFleet && (rollout?.revision ?? 0) < revision
    ? new OperationError(`revision ${revision} has begun without this host`, 'follow it with  reknit status  on another')
    : new OperationError(`revision ${revision} was replaced by another one`, 'see what runs with  reknit status');
}
