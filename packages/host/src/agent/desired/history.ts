// `agent/history.json`, the last revisions of the declaration with their outcomes, and the releases. No repair reads it, so
// an agent works without it. It is a file of its own, because `reknit up` rewrites the configuration.
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { attempt, readJson } from '@reknit/base';
import type { Coded } from '@reknit/base/codes';
import type { Change, RestartFile, RestartPlace, Rollout, RolloutPhase, RolloutRecord, WantedShare } from '@reknit/rollout';
import { readRestarts, withRollbackCode } from '@reknit/rollout';
import { createNodeDisk, replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';
import { restartsPath } from '../agent-files.js';
import { type Release, withDeploy } from './releases.js';
import type { Declaration } from './rollout.js';

export interface Revision {
  readonly revision: number;
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly by: string;
  readonly code?: string | undefined;
  /** With `restored` it has failed, and the next revision is the way back. */
  readonly outcome: RolloutPhase | 'replaced';
  readonly changes: readonly Change[];
  /** This is the failed revision whose way back it is. With `changes`, only those programs have fallen back. */
  readonly undoes?: number;
  /** The instances that it has killed at the end of their `stop.grace`. */
  readonly killed?: readonly string[];
  /** The components that have become much worse after it, each with both figures. */
  readonly regressions?: readonly Regression[];
  readonly components: Declaration['components'];
  /** For a revision of the fleet, this is what every host declared in it, and before it. */
  readonly fleet?: Shares & { readonly before?: Shares & { readonly revision: number } };
}

interface Regression extends Coded {
  readonly component: string;
  readonly summary: string;
}

type Shares = { readonly shares: readonly WantedShare<Declaration>[] };

const REVISIONS_MAX = 20;

/** Entries are checked one by one, so that a damaged one does not take the others with it. */
const ENTRIES = v.array(v.unknown());
const REVISION = v.object({ revision: v.pipe(v.number(), v.integer()), components: ENTRIES });
const RELEASE = v.object({ path: v.string() });

export const historyPath = (configPath: string): string => join(dirname(configPath), 'history.json');

/** The oldest comes first. A missing or damaged file is an empty history. */
export function readHistory(configPath: string): readonly Revision[] {
  const file = readJson(v.object({ revisions: ENTRIES }), () => readFileSync(historyPath(configPath), 'utf8'));
  return file?.revisions.filter((each): each is Revision => v.is(REVISION, each)).map(withRollbackCode) ?? [];
}

/** Restarts are no revisions, and have a file of their own beside this one. */
export const restartsFileOf = (dataDir: string): RestartPlace => ({ disk: createNodeDisk(), path: restartsPath(dataDir) });

export const restartsIn = (dataDir: string): RestartFile => readRestarts(restartsFileOf(dataDir));

/** Versions up to 0.3.0 have stored none. They then follow from the revisions that are left. */
export function readReleases(configPath: string): readonly Release[] {
  const file = readJson(v.object({ releases: ENTRIES }), () => readFileSync(historyPath(configPath), 'utf8'));
  const stored = file?.releases.filter((each): each is Release => v.is(RELEASE, each));
  return stored ?? attempt(() => readHistory(configPath).reduce(withReleasesOf, [])) ?? [];
}

/** Lists those of all hosts. This host's own come last. */
export const componentsOfRevision = ({ components, fleet }: Pick<Revision, 'components' | 'fleet'>): Revision['components'] => [
  ...(fleet?.shares ?? []).flatMap((share) => share.components),
  ...components,
];

const withReleasesOf = (known: readonly Release[], revision: Revision): readonly Release[] =>
  withDeploy(known, { ...revision, components: componentsOfRevision(revision) });

/** A host that has missed a deploy and its rollback must still know what was withdrawn. */
function withMissed(releases: readonly Release[], last: Revision | undefined, { fleet, at }: Revision): readonly Release[] {
  const { revision = 0, shares = [] } = fleet?.before ?? {};
  if (revision <= (last?.revision ?? 0)) return releases;
  return withDeploy(releases, { revision, at, by: 'another host', components: shares.flatMap((share) => share.components) });
}

/** Only this user can read the file: it holds the environment of the programs. @returns the releases */
export function noteInHistory(configPath: string, record: RolloutRecord<Declaration>, now: number): readonly Release[] {
  const known = readHistory(configPath);
  const revisions = withRecord(known, record, now);
  const newest = revisions.at(-1)!;
  const releases = withReleasesOf(withMissed(readReleases(configPath), known.at(-1), newest), newest);
  if (JSON.stringify(known) !== JSON.stringify(revisions)) write(configPath, revisions, releases);
  return releases;
}

/** The first figures of a component stay, also when the regression has ended. */
export function noteRegression(configPath: string, revision: number, regression: Regression): void {
  const known = readHistory(configPath);
  const at = known.findIndex((each) => each.revision === revision);
  const { regressions = [] } = known[at] ?? {};
  if (at < 0 || regressions.some(({ component }) => component === regression.component)) return;
  write(configPath, known.with(at, { ...known[at]!, regressions: [...regressions, regression] }), readReleases(configPath));
}

function write(configPath: string, revisions: readonly Revision[], releases: readonly Release[]): void {
  try {
    replaceNodeFile(historyPath(configPath), `${JSON.stringify({ format: 1, revisions, releases })}\n`);
  } catch {
    // A full disk must stop neither the agent nor a rollout. The next record is noted again.
  }
}

function withRecord(known: readonly Revision[], record: RolloutRecord<Declaration>, now: number): readonly Revision[] {
  const { revision, rollout } = record;
  const earlier = known
    .filter((each) => each.revision < revision)
    .map((each): Revision => {
      if (each.revision === rollout?.revision) return { ...each, outcome: rollout.phase, ...killedIn(rollout, 'forward') };
      if (rollout?.isFallBack === true && hasFailedProgram(each, record)) return { ...each, outcome: 'failed' };
      return each.outcome === 'applying' || each.outcome === 'restoring' ? { ...each, outcome: 'replaced' } : each;
    });
  const same = known.find((each) => each.revision === revision);
  const origin = rollout === undefined && same !== undefined ? same : originOf(record);
  return [
    ...earlier,
    {
      revision,
      at: same?.at ?? now,
      ...origin,
      ...sharesOf(record),
      components: record.declaration.components,
      ...(same?.regressions && { regressions: same.regressions }),
    },
  ].slice(-REVISIONS_MAX);
}

/** The revision before a fall-back is nothing to roll back to, although `reknit up` has called it applied. */
function hasFailedProgram({ revision, outcome }: Revision, { previous }: RolloutRecord<Declaration>): boolean {
  return outcome === 'applied' && revision === previous?.revision;
}

function sharesOf({ revision, fleet }: RolloutRecord): Pick<Revision, 'fleet'> {
  if (fleet?.revision !== revision || !fleet.declaration.shares?.length) return {};
  const { declaration, previous, rollout } = fleet;
  // What comes before a way back is the revision that has failed.
  const before = rollout.revision === revision && previous && { revision: previous.revision, shares: previous.shares };
  // The agent's configuration has checked each share.
  return { fleet: { shares: declaration.shares, ...(before && { before }) } as unknown as Shares };
}

function originOf({
  revision,
  rollout,
}: RolloutRecord<Declaration>): Pick<Revision, 'by' | 'code' | 'outcome' | 'changes' | 'undoes' | 'killed'> {
  if (rollout === undefined) return { by: 'reknit up', outcome: 'applied', changes: [] };
  const { by, code, phase, changes } = rollout;
  if (rollout.isFallBack === true) return { by, outcome: phase, changes, undoes: revision - 1 };
  if (rollout.revision === revision)
    return { by, outcome: phase, changes, ...(code && { code }), ...killedIn(rollout, 'forward') };
  const outcome = phase === 'restored' ? 'applied' : phase === 'restoring' ? 'applying' : phase;
  return { by: 'the agent', outcome, changes: [], undoes: rollout.revision, ...killedIn(rollout, 'back') };
}

function killedIn({ steps = [] }: Rollout, direction: 'forward' | 'back'): Pick<Revision, 'killed'> {
  const killed = steps.filter(({ wasKilled, isRestoring = false }) => wasKilled && isRestoring === (direction === 'back'));
  return killed.length === 0 ? {} : { killed: [...new Set(killed.map(({ subject }) => subject))] };
}
