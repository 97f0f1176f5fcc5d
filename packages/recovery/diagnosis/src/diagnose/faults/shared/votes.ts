// Collects the votes on the subject from peers that were heard a moment ago and from observers on other machines. Each
// host counts once, and an old vote does not count.
import type { Facts } from '@reknit/model';
import { current } from './current-signals.js';
import { LASTING_MS } from './reach-matrix.js';

export interface SubjectVote {
  readonly name: string;
  readonly vote: 'up' | 'down';
}

/** For a silent subject only votes since the silence count, because an earlier observer cannot have missed it yet. */
export function observersOf(facts: Facts): readonly SubjectVote[] {
  const since = facts.at - (facts.silence?.ms ?? Number.POSITIVE_INFINITY);
  const byHost = new Map<string, SubjectVote>();
  for (const { observer, host, vote, at } of current(facts, 'vote')) {
    // If one observer on a host has seen it alive, that outweighs the others on that host.
    if (vote === 'stale' || at < since || byHost.get(host)?.vote === 'up') continue;
    byHost.set(host, { name: observer, vote });
  }
  return [...byHost.values()];
}

export const votesOn = (facts: Facts): readonly SubjectVote[] => [...facts.votes, ...observersOf(facts)];

/** Returns the votes that have lasted for a while. Other observers have already applied their own hysteresis. */
export const lastingVotesOn = (facts: Facts): readonly SubjectVote[] => [
  ...facts.votes.filter(({ forMs }) => forMs !== undefined && forMs >= LASTING_MS),
  ...observersOf(facts),
];

export const namesOf = (witnesses: readonly SubjectVote[]): string => witnesses.map(({ name }) => name).join(', ');
