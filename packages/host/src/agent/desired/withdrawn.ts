// After a rollback, a failed deploy or a fall-back, the operator's file still names what was withdrawn. The configuration remembers
// that, so that a start with the untouched file does not bring it back.

import type { ProcessComponent } from '@reknit/kinds';
import { changedFields } from '@reknit/programs';
import { isRollback, type Rollout, type RolloutRecord } from '@reknit/rollout';
import type { AgentConfig } from '../agent-config.js';
import type { Declaration } from './rollout.js';

type Withdrawn = AgentConfig['withdrawn'];
type Components = readonly ProcessComponent[];

/** An older agent has recorded nothing, but its last revision may show it. */
export function withdrawnIn({ withdrawn, previous, revision = 1, rollout }: AgentConfig): Withdrawn {
  return (
    withdrawn ?? (previous && rollout && leadsBack(revision, rollout) ? withdrawnBy(rollout, previous.components) : undefined)
  );
}

export function withdrawnAfter(known: Withdrawn, before: Components, record: RolloutRecord<Declaration>): Withdrawn {
  const { declaration, revision, rollout } = record;
  if (rollout === undefined || declaration.components === before) return known;
  if (leadsBack(revision, rollout)) return { ...known, ...withdrawnBy(rollout, known?.components ?? before) };
  return isOnlyScaled(before, declaration.components) ? known : undefined;
}

const leadsBack = (revision: number, rollout: Rollout): boolean =>
  isRollback(rollout) || rollout.isFallBack === true || (rollout.revision < revision && hasFailedStep(rollout));

const hasFailedStep = ({ steps = [] }: Rollout): boolean => steps.some(({ outcome }) => outcome === 'failed');

const withdrawnBy = (rollout: Rollout, components: Components): NonNullable<Withdrawn> => ({
  components,
  ...(isRollback(rollout) && { isRollback: true }),
});

const isOnlyScaled = (before: Components, after: Components): boolean =>
  before.length === after.length &&
  before.every((old) =>
    after.some((next) => next.name === old.name && changedFields(old, next).every(({ name }) => name === 'ports')),
  );
