// Describes for `why` how the agents of other machines see a subject.

import type { Why } from '@reknit/engine';
import type { VoteCount } from '@reknit/failure-detector';
import type { Gossip } from './gossip.js';

/** A question about one subject gets its votes in any case. A question about all gets those of the unhealthy subjects only. */
export function withVotes(why: Why, gossip: Gossip, subjects: readonly string[]): Why {
  const { subject } = why;
  const concerned = subject === undefined ? subjects.filter((each) => gossip.votesOn(each).verdict !== 'up') : [subject];
  const told = concerned.map((each) => describeVotes(gossip, each)).filter((text) => text !== undefined);
  const isolation = describeIsolation(gossip);
  return { ...why, now: [...isolation, ...why.now, ...told], brief: [...isolation, ...(why.brief ?? why.now)] };
}

/**
 * Returns undefined if no other machine has ever seen the subject, because there is none or the subject is only visible
 * locally.
 */
export function describeVotes(gossip: Gossip, subject: string): string | undefined {
  if (gossip.votesElsewhere(subject).length === 0) return undefined;
  const { verdict, up, down, stale, needed, votes } = gossip.votesOn(subject);
  const hosts = up + down + stale;
  const counts = `${up} of ${hosts} hosts say up, ${down} down, ${stale} without a recent report`;
  return `${subject}: seen from outside: ${verdict === 'undecided' ? `undecided (it takes ${needed})` : verdict}: ${counts}: ${each(votes)}`;
}

const each = (votes: VoteCount['votes']): string =>
  votes
    .map(({ observer, host, vote, ageMs }) => {
      const said = ageMs === undefined ? 'never heard' : `${vote}, ${Math.round(ageMs)} ms ago`;
      return `${observer} on ${host}: ${said}`;
    })
    .join('; ');

/** Returns a sentence only while this agent hears no other. */
export const describeIsolation = (gossip: Gossip): readonly string[] =>
  gossip.isAlone
    ? [`this agent hears none of the other ${gossip.members.length}: it may be cut off, so it does not vote on other hosts`]
    : [];
