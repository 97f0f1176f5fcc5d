// Joins the base facts of several examinations: those of one instance over time, and those of the instances that a trace has heard.
import type { Millis } from '@reknit/base';
import type { BaseFact } from '@reknit/model';
import { SUSPECTED_MS } from '@reknit/model';
import { CURRENT_MS } from '../causes/cause-entry.js';
import { templateOf } from '../causes/log/lines.js';
import { isUnchecked } from '../causes/unfinished.js';

/** A restart destroys the evidence, and the next process may take this long to meet the fault again. */
const KEPT_MS: Millis = 10 * 60_000;
/** These bound a report, which goes to every host each second. */
const OF_ONE_KIND_MAX = 3;
const FACTS_MAX = 16;
const NEIGHBOURS_CHANGES_MAX = 3;

/** It is equal for two sightings of the same thing. */
function topicOfFact({ kind, subject, code, values, quote = [] }: BaseFact): string {
  if (kind === 'change') return `${code} ${JSON.stringify(values)}`;
  if (kind === 'error' || kind === 'output') return `${subject} ${templateOf(quote[0] ?? '')}`;
  // A later look may tell the same difference in better words.
  if (kind === 'difference') return `${subject} ${code?.split('.')[1]}`;
  return `${subject} ${kind === 'probe' ? kind : code}`;
}

/** Adds what only the other list knows. A fact of the first list replaces one about the same thing. */
export function joinFacts(first: readonly BaseFact[] = [], others: readonly BaseFact[] = []): readonly BaseFact[] {
  const topics = new Set(first.map(topicOfFact));
  const all = [...first, ...others.filter((each) => !topics.has(topicOfFact(each)))];
  const placeOf = (fact: BaseFact): number =>
    all.filter(({ kind, subject }) => kind === fact.kind && subject === fact.subject).indexOf(fact);
  const kept = all.toSorted((a, b) => placeOf(a) - placeOf(b)).slice(0, FACTS_MAX);
  return all.filter((each) => kept.includes(each) && placeOf(each) < OF_ONE_KIND_MAX);
}

/** Returns the facts of one failure after another look. A new process may not have met the request that broke the last one. */
export function withEarlier(
  fresh: readonly BaseFact[] | undefined,
  earlier: readonly BaseFact[] | undefined,
  now: number,
): readonly BaseFact[] {
  const kept = earlier?.filter((fact) => !isUnchecked(fact) && (fact.kind === 'change' || now - fact.at < KEPT_MS)) ?? [];
  return joinFacts(fresh, kept).map((fact) => {
    const before = kept.find((each) => each.requests !== undefined && topicOfFact(each) === topicOfFact(fact))?.requests;
    if (before === undefined) return fact;
    const { requests = [] } = fact;
    const lost = before.filter((url) => !requests.some((each) => pathOf(each) === pathOf(url)));
    return { ...fact, requests: [...requests.slice(0, 1), ...lost, ...requests.slice(1)].slice(0, OF_ONE_KIND_MAX) };
  });
}

const pathOf = (url: string): string => url.split('?')[0]!;

/** Returns what matters of the other instances: all that the root shows, an error, a difference and the waiting of the others, and their changes. */
export function factsOfOthers(heard: readonly BaseFact[], root: string | undefined, onset: number): readonly BaseFact[] {
  const signs = heard.filter(({ kind, isCalm }) => kind !== 'change' && !isCalm);
  // An error that had ceased before the failure began belongs to an earlier one, unless its program has exited with it.
  const isOfFailure = ({ kind, at, code }: BaseFact): boolean =>
    kind === 'waiting' ||
    kind === 'difference' ||
    (kind === 'error' && (at >= onset - CURRENT_MS || code === 'fact.before-exit'));
  const others = signs.filter((each) => each.subject !== root && isOfFailure(each));
  const changes = heard
    .filter(({ kind, at, subject }) => kind === 'change' && (subject === root || at >= onset - SUSPECTED_MS))
    .sort((a, b) => b.at - a.at);
  return [
    ...signs.filter(({ subject }) => subject === root),
    ...firstOfEach(others, ({ subject, kind }) => `${subject.replace(/-\d+$/, '')} ${kind}`),
    ...firstOfEach(changes, topicOfFact).slice(0, NEIGHBOURS_CHANGES_MAX),
  ].map((each) => ({ ...each, isElsewhere: true }));
}

export const firstOfEach = <Item>(items: readonly Item[], keyOf: (item: Item) => string): readonly Item[] =>
  items.filter((item, at) => items.findIndex((each) => keyOf(each) === keyOf(item)) === at);
