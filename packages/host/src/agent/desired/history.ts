// `agent/history.json`, the last revisions of the declaration with their outcomes. Only `reknit history` and `rollback` read it, so
// an agent works without it. It is a file of its own, because `reknit up` and older agents rewrite the configuration.
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Change, RolloutPhase, RolloutRecord, WantedShare } from '@reknit/recovery/rollout';
import { replaceNodeFile } from '@reknit/runtime/node';
import type { Declaration } from './rollout.js';

export interface Revision {
  readonly revision: number;
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly by: string;
  /** With `restored` it has failed, and the next revision is the way back. */
  readonly outcome: RolloutPhase | 'replaced';
  readonly changes: readonly Change[];
  /** This is the failed revision whose way back it is. */
  readonly undoes?: number;
  readonly components: Declaration['components'];
  /** For a revision of the fleet, this is what every host declared in it, and before it. */
  readonly fleet?: Shares & { readonly before?: Shares & { readonly revision: number } };
}

type Shares = { readonly shares: readonly WantedShare<Declaration>[] };

const REVISIONS_MAX = 20;

const historyPath = (configPath: string): string => join(dirname(configPath), 'history.json');

/** The oldest comes first. A missing or damaged file is an empty history. */
export function readHistory(configPath: string): readonly Revision[] {
  try {
    const revisions: readonly Revision[] = JSON.parse(readFileSync(historyPath(configPath), 'utf8')).revisions;
    return revisions.filter(({ revision, components }) => Number.isInteger(revision) && Array.isArray(components));
  } catch {
    return [];
  }
}

/** Only this user can read the file: it holds the environment of the programs. */
export function noteInHistory(configPath: string, record: RolloutRecord<Declaration>, now: number): void {
  const known = readHistory(configPath);
  const revisions = withRecord(known, record, now);
  if (JSON.stringify(known) === JSON.stringify(revisions)) return;
  try {
    replaceNodeFile(historyPath(configPath), `${JSON.stringify({ format: 1, revisions })}\n`);
  } catch {
    // A full disk must stop neither the agent nor a rollout. The next record is noted again.
  }
}

function withRecord(known: readonly Revision[], record: RolloutRecord<Declaration>, now: number): readonly Revision[] {
  const { revision, rollout } = record;
  const earlier = known
    .filter((each) => each.revision < revision)
    .map((each): Revision => {
      if (each.revision === rollout?.revision) return { ...each, outcome: rollout.phase };
      return each.outcome === 'applying' || each.outcome === 'restoring' ? { ...each, outcome: 'replaced' } : each;
    });
  const same = known.find((each) => each.revision === revision);
  const origin = rollout === undefined && same !== undefined ? same : originOf(record);
  return [
    ...earlier,
    { revision, at: same?.at ?? now, ...origin, ...sharesOf(record), components: record.declaration.components },
  ].slice(-REVISIONS_MAX);
}

function sharesOf({ revision, fleet }: RolloutRecord): Pick<Revision, 'fleet'> {
  if (fleet?.revision !== revision || !fleet.declaration.shares?.length) return {};
  const { declaration, previous, rollout } = fleet;
  // What comes before a way back is the revision that has failed.
  const before = rollout.revision === revision && previous && { revision: previous.revision, shares: previous.shares };
  // The agent's configuration has checked each share.
  return { fleet: { shares: declaration.shares, ...(before && { before }) } as unknown as Shares };
}

function originOf({ revision, rollout }: RolloutRecord<Declaration>): Pick<Revision, 'by' | 'outcome' | 'changes' | 'undoes'> {
  if (rollout === undefined) return { by: 'reknit up', outcome: 'applied', changes: [] };
  const { by, phase, changes } = rollout;
  if (rollout.revision === revision) return { by, outcome: phase, changes };
  const outcome = phase === 'restored' ? 'applied' : phase === 'restoring' ? 'applying' : phase;
  return { by: 'the agent', outcome, changes: [], undoes: rollout.revision };
}
