// Chooses the files that the gate runs beside the quick tier and the core.
//
// The hash of its path puts each file into one of 20 sections, and the sections take turns from commit to commit. The section whose
// turn it is always runs, so no file is left out by 20 commits in a row. The rest of the budget goes to the proofs of recently
// changed folders, then to recently changed test files, and then to the following sections.
import { createHash } from 'node:crypto';
import { weightOfAll } from './weights.mjs';

export const SECTIONS = 20;

const sectionOf = (path) => createHash('sha256').update(path).digest().readUInt32BE() % SECTIONS;

/**
 * @param candidates the files to draw from
 * @param room the weight that the drawn files may have together
 * @param commitNumber it counts the commits up to this one
 * @param proofs the files that prove the recently changed folders
 * @param changed the recently changed files, the newest first
 * @returns the reason for each drawn file, by its path
 */
export function draw({ candidates, weights, room, commitNumber, proofs, changed }) {
  const turnsAway = new Map(
    candidates.map((path) => [path, (sectionOf(path) + SECTIONS - (commitNumber % SECTIONS)) % SECTIONS]),
  );
  const inTurn = candidates.toSorted((one, other) => turnsAway.get(one) - turnsAway.get(other));
  const due = inTurn.filter((path) => turnsAway.get(path) === 0);
  const [proving, recent] = [proofs, changed].map((paths) => new Set(paths.filter((path) => turnsAway.has(path))));
  const drawn = new Set(due);
  let left = room - weightOfAll(due, weights);
  for (const path of [...proving, ...recent, ...inTurn]) {
    const weight = weightOfAll([path], weights);
    if (drawn.has(path) || weight > left) continue;
    drawn.add(path);
    left -= weight;
  }
  const reasonFor = (path) => (proving.has(path) ? 'proof' : recent.has(path) ? 'changed' : 'drawn');
  return new Map([...drawn].sort().map((path) => [path, reasonFor(path)]));
}
