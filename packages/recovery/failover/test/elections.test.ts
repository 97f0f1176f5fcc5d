// Goes through every election among three copies of a few kinds, and through the overwrites that follow it.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Ballot } from '../src/replication/ballot.js';
import type { Verdict } from '../src/replication/eligibility.js';
import { rankCandidates } from '../src/replication/ranking.js';
import { ballotOf, type Copy, copyOf, describe, NAMES, overwriteAfter, type Situation, situations } from './small-elections.js';

const LINE: readonly Copy['place'][] = ['far behind', 'behind', 'level', 'ahead'];

/** The model of the test, which does not use the product's comparison. The fork lies between `behind` and `level`. */
function hasAllOf({ place: own }: Copy, other: Copy['place']): boolean {
  if (own === 'unreadable' || other === 'unreadable' || other === 'forked') return own === other;
  return LINE.indexOf(own === 'forked' ? 'behind' : own) >= LINE.indexOf(other);
}

const isAhead = (first: Copy, second: Copy): boolean => hasAllOf(first, second.place) && first.place !== second.place;
const isPlain = ({ kind }: Copy): boolean => kind === 'current' || kind === 'restarted';
const isInQuestion = ({ kind }: Copy): boolean => kind === 'written by hand' || kind === 'unknown';
const hasData = ({ kind }: Copy): boolean => kind !== 'absent' && kind !== 'empty' && kind !== 'foreign';
const goesAhead = ({ fitness }: Verdict): boolean => fitness === 'lossless' || fitness === 'declared';

interface Outcome extends Situation {
  readonly verdict: Verdict;
  readonly own: Copy;
  readonly others: readonly Copy[];
  readonly isFirst: boolean;
  /** The other copies that are overwritten after this promotion. */
  readonly overwritten: readonly Copy[];
}

/** A property holds if the second test passes wherever the first one does. */
const PROPERTIES: Record<string, readonly [(outcome: Outcome) => boolean, (outcome: Outcome) => boolean]> = {
  'an absent, damaged or following copy is never promoted': [
    ({ own }) => ['absent', 'damaged', 'following', 'foreign'].includes(own.kind),
    ({ verdict }) => verdict.fitness === 'unfit',
  ],
  'an empty start needs an approval, and is not offered beside data': [
    ({ own }) => own.kind === 'empty',
    ({ verdict, others }) => verdict.fitness === (others.some(hasData) ? 'unfit' : 'risky'),
  ],
  'nothing is promoted by itself without the record': [
    ({ event }) => event === 'lost record',
    ({ verdict }) => !goesAhead(verdict),
  ],
  'a lossless promotion has every acknowledged write': [
    ({ verdict }) => verdict.fitness === 'lossless',
    ({ own }) => hasAllOf(own, 'level'),
  ],
  'only async loses writes without an approval': [
    ({ verdict }) => verdict.fitness === 'declared',
    ({ setup }) => setup !== 'sync',
  ],
  'a switchover whose primary is gone loses nothing without an approval': [
    ({ event, copies }) => event === 'switchover' && copies[0]!.kind === 'absent',
    ({ verdict }) => verdict.fitness !== 'declared',
  ],
  'a PostgreSQL loses no more than maxLag without an approval': [
    ({ verdict, setup }) => goesAhead(verdict) && setup !== 'Redis',
    ({ own }) => own.place !== 'far behind',
  ],
  'a declared loss never covers what another candidate has': [
    ({ verdict, own, others }) => verdict.fitness === 'declared' && others.some((each) => isPlain(each) && isAhead(each, own)),
    ({ verdict }) => verdict.isOutrun === true && verdict.waivedBytes === 0,
  ],
  'a declared loss never covers what can be read of a damaged copy': [
    ({ own, others }) => others.some(({ kind, place }) => kind === 'damaged' && place === 'ahead' && !hasAllOf(own, place)),
    ({ verdict }) => verdict.fitness !== 'declared',
  ],
  'a restarted copy does not come first while another candidate on the same line is ahead of it': [
    ({ verdict, own, isFirst }) => isFirst && goesAhead(verdict) && own.kind === 'restarted',
    ({ own, others }) => !others.some((each) => isPlain(each) && each.place !== 'forked' && isAhead(each, own)),
  ],
  'a restarted copy that has parted from another one needs an approval': [
    ({ own, others }) => own.kind === 'restarted' && hasAllOf(own, 'level') && others.some(({ place }) => place === 'forked'),
    ({ verdict }) => verdict.fitness === 'risky',
  ],
  'beside a copy in question, only a running copy or one that is ahead of that needs no approval': [
    ({ verdict, others }) => goesAhead(verdict) && others.some(isInQuestion),
    ({ own, others }) => own.kind === 'current' || others.some((each) => each.kind === 'current' && isAhead(own, each)),
  ],
  'a copy in question needs an approval unless it is the last primary': [
    ({ own, verdict }) => isInQuestion(own) && verdict.name !== 'a',
    ({ verdict }) => verdict.fitness === 'risky',
  ],
  'a running synchronous replica takes over whatever the others hold': [
    ({ setup, event, verdict, own }) =>
      setup === 'sync' && event === 'failure' && verdict.name === 'b' && own.kind === 'current' && own.place === 'level',
    ({ verdict }) => verdict.fitness === 'lossless',
  ],
  'no promotion has a foreign or kept copy overwritten, or one in question': [
    ({ overwritten }) => overwritten.length > 0,
    ({ overwritten }) => overwritten.every((each) => each.kind !== 'foreign' && each.kind !== 'kept' && !isInQuestion(each)),
  ],
  'a promotion that needs no approval has no fork overwritten that it lacks': [
    ({ verdict, own, others }) => goesAhead(verdict) && own.place !== 'forked' && others.some(({ place }) => place === 'forked'),
    ({ overwritten }) => overwritten.every(({ place }) => place !== 'forked'),
  ],
  'a candidate that has overtaken a fuller one does not have that overwritten': [
    ({ verdict }) => verdict.fitness === 'declared' && verdict.isOutrun === true,
    ({ own, overwritten }) => !overwritten.some((each) => isAhead(each, own)),
  ],
};

const copyIn = ({ copies }: Situation, name: string): Copy => copies[(NAMES as readonly string[]).indexOf(name)]!;

/** Lists the other instances that report, by whether their copies are kept after this promotion. */
const othersAfter = (ballot: Ballot, verdict: Verdict, fate: 'kept' | 'overwritten'): readonly string[] =>
  NAMES.filter(
    (name) =>
      name !== verdict.name &&
      ballot.seen.get(name) !== undefined &&
      'kept' in overwriteAfter(ballot, verdict, name) === (fate === 'kept'),
  );

function outcomesOf(situation: Situation): readonly Outcome[] {
  const ballot = ballotOf(situation);
  return rankCandidates(ballot).map((verdict, rank) => ({
    verdict,
    own: copyIn(situation, verdict.name),
    others: NAMES.filter((name) => name !== verdict.name).map((name) => copyIn(situation, name)),
    isFirst: rank === 0,
    overwritten: (goesAhead(verdict) || (rank === 0 && verdict.extent) ? othersAfter(ballot, verdict, 'overwritten') : []).map(
      (name) => copyIn(situation, name),
    ),
    ...situation,
  }));
}

test('every small election keeps the safety properties', () => {
  const properties = Object.entries(PROPERTIES);
  const unmet = new Set(Object.keys(PROPERTIES));
  const broken = new Map<string, string>();
  const all = [
    ...(['sync', 'async', 'Redis'] as const).map((setup) => situations(setup, 'failure')),
    situations('async', 'switchover'),
    situations('Redis', 'lost record'),
  ];
  for (const each of all)
    for (const situation of each)
      for (const outcome of outcomesOf(situation))
        for (const [name, [applies, holds]] of properties) {
          if (!applies(outcome)) continue;
          unmet.delete(name);
          if (!holds(outcome)) broken.set(name, `${describe(situation)}: ${outcome.verdict.name} ${outcome.verdict.why}`);
        }
  expect({ broken: Object.fromEntries(broken), unmet: [...unmet] }).toEqual({ broken: {}, unmet: [] });
});

const MANUAL = readFileSync(new URL('../../../../docs/reference/copies.md', import.meta.url), 'utf8');
const ROWS = [...MANUAL.matchAll(/^\| `?(sync|async|Redis)`? \|(.*)\|$/gm)].map(([, setup, cells]) => [
  setup!,
  ...cells!.split('|').map((cell) => cell.trim()),
]);

test('the manual has its table of situations', () => {
  expect(ROWS.length).toBeGreaterThan(10);
});

test.each(ROWS)('the manual is right about %s with a %s, b %s, and c %s', (setup, a, b, c, promoted, kept) => {
  const ballot = ballotOf({ setup: setup as Situation['setup'], event: 'failure', copies: [a!, b!, c!].map(copyOf) });
  const best = rankCandidates(ballot)[0]!;
  const how = {
    lossless: '',
    declared: best.late === undefined ? ', with the loss that `async` allows' : ', after 30 s',
    risky: ', after an approval',
    unfit: undefined,
  }[best.fitness];
  expect(how === undefined ? 'none' : best.name + how).toBe(promoted);
  expect(how === undefined ? '' : othersAfter(ballot, best, 'kept').join(', ')).toBe(kept);
});

test('a crash of another database on the last primary does not allow any loss', () => {
  const ballot = ballotOf({
    setup: 'Redis',
    event: 'failure',
    copies: ['restarted', 'restarted, far behind', 'empty'].map(copyOf),
  });
  const seen = new Map(ballot.seen).set('a', { ...ballot.seen.get('a')!, dataset: 'theirs' });
  expect(rankCandidates({ ...ballot, seen })[0]).toMatchObject({ name: 'b', fitness: 'risky' });
});

test('an adoption beside a stopped copy that was written by hand still begins a new dataset', () => {
  const ballot = ballotOf({ setup: 'sync', event: 'lost record', copies: ['foreign', 'empty', 'empty'].map(copyOf) });
  const seen = new Map(ballot.seen).set('b', { role: 'stopped', data: 'present', dataset: 'ours', hasOutsideWrites: true });
  expect(rankCandidates({ ...ballot, seen, adopt: 'a' })[0]).toMatchObject({ name: 'a', fitness: 'risky', founds: true });
});
