// The pager: the one function that decides which pages are opened, corrected or ended. It is pure, and a page is complete when it
// returns. What must not be paged yet is simply not returned, and is looked at again in the next review.
//
// Hosts that reach each other agree on one page for each cause without a quorum. A host proposes its page in its report, and sends
// it a moment later, unless a host that goes first has proposed one too.
import type { PagerInput, PagerMemory, PagerOutput } from './contract.js';
import { correctPages } from './corrections.js';
import { endClearedPages, endPagesOfFinishedIncidents, isOnProbation, mayHaveEnded, noteCleared } from './endings.js';
import { listFirstProblems } from './first-look.js';
import { openForConditions, openForDecisions, openForFailures } from './openings.js';
import { alarmsOfOthers } from './other-hosts.js';
import { ownAlarms } from './own-alarms.js';
import { followEpisodes } from './paging.js';
import { Review } from './review.js';

export const BLANK_PAGER_MEMORY: PagerMemory = {
  episodes: new Map(),
  writableSince: new Map(),
  doubts: new Map(),
  open: [],
  proposals: new Map(),
  clearedSince: new Map(),
  settledAt: new Map(),
  coveredAt: new Map(),
  keptTold: new Map(),
  sendingSince: new Map(),
  heirs: new Map(),
};

export function decidePages(before: PagerMemory, input: PagerInput): PagerOutput {
  const { now, conditions } = input;
  const review = new Review(before, input);

  // These two depend on no other page, and change what the open pages cover.
  endPagesOfFinishedIncidents(review);
  openForDecisions(review);

  const own = ownAlarms(review);
  const others = alarmsOfOthers(review);
  noteCleared(review, [...own, ...others.open]);
  const open = [...own, ...others.open].filter((alarm) => !isOnProbation(review, alarm) && !mayHaveEnded(review, alarm));
  const fresh = open.filter(({ incident }) => !before.open.some((known) => known.incident === incident));
  review.memory.open = open;
  review.memory.episodes = followEpisodes(before.episodes, { now, conditions, alarms: open }, fresh);
  review.expected.push(...open, ...others.coming);

  const isFirstLook = input.isFirstLook === true && review.canPage;
  if (!isFirstLook) openForFailures(review);
  correctPages(review, own);
  if (!isFirstLook) openForConditions(review);
  const endsFirstLook = isFirstLook && listFirstProblems(review);
  endClearedPages(review, [...own, ...others.inherited]);

  const { memory, pages, incidentChanges } = review;
  const proposed = memory.proposals.values().map(({ alarm }) => alarm);
  return {
    memory,
    pages,
    incidents: incidentChanges,
    alarms: [...ownAlarms(review), ...proposed, ...others.inherited],
    endsFirstLook,
  };
}
