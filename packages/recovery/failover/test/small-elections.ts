// Elections among three copies, described in the words of docs/reference/copies.md. The record names `a` as the last primary, and in
// `sync` mode `b` as its synchronous replica.

import type { Clearance, Extent, Observation } from '../../model/src/replication-driver.js';
import type { Ballot } from '../src/replication/ballot.js';
import type { Verdict } from '../src/replication/eligibility.js';
import { judgeOverwrite, type Kept } from '../src/replication/overwrite.js';
import { withPromotion } from '../src/replication/promotions.js';
import type { Election, RoleRecord, Watermark } from '../src/replication/record.js';

export const NAMES = ['a', 'b', 'c'] as const;
const DATASET = 'ours';
const MAX_LAG_BYTES = 100;
const PROMOTED_AT = { history: 'first', offset: 100 };
const at = (offset: number): Extent => ({ position: { history: 'second', offset }, ancestors: [PROMOTED_AT] });
const WATERMARK: Watermark = { dataset: DATASET, epoch: 2, position: at(1000).position, writtenAt: 0 };

/** Each is relative to the watermark. */
const PLACES = {
  'far behind': at(500),
  behind: at(950),
  level: at(1000),
  ahead: at(1050),
  forked: { position: { history: 'other', offset: 1200 }, ancestors: [PROMOTED_AT, at(980).position] },
  unreadable: undefined,
} as const;

const DETACHED = { role: 'replica', data: 'present', dataset: DATASET } as const;

const KINDS = {
  absent: undefined,
  empty: { role: 'stopped', data: 'absent' },
  foreign: { ...DETACHED, role: 'stopped', dataset: 'theirs' },
  current: DETACHED,
  following: { ...DETACHED, upstream: 'a' },
  restarted: DETACHED,
  kept: DETACHED,
  damaged: { ...DETACHED, role: 'stopped', isDamaged: true },
  'written by hand': { ...DETACHED, hasOutsideWrites: true },
  unknown: { ...DETACHED, isRestored: true, isUnrecorded: false },
} as const satisfies Record<string, Observation | undefined>;

export interface Copy {
  readonly kind: keyof typeof KINDS;
  readonly place: keyof typeof PLACES;
}

/** @param words such as `restarted` or `damaged, ahead` */
export function copyOf(words: string): Copy {
  const [kind = '', place = ['absent', 'empty', 'foreign', 'unknown'].includes(kind) ? 'unreadable' : 'level'] =
    words.split(', ');
  if (!(kind in KINDS && place in PLACES)) throw new Error(`no copy is "${words}"`);
  return { kind, place } as Copy;
}

const COPIES: readonly Copy[] = [
  ...['absent', 'empty', 'foreign', 'unknown', 'following, ahead', 'kept, ahead', 'damaged, unreadable', 'damaged, ahead'],
  ...['current, far behind', 'current, behind', 'current', 'written by hand, ahead'],
  ...['restarted, far behind', 'restarted, behind', 'restarted', 'restarted, ahead', 'restarted, forked'],
].map(copyOf);

export interface Situation {
  /** A Redis is always `async`. */
  readonly setup: 'sync' | 'async' | 'Redis';
  readonly event: 'failure' | 'switchover' | 'lost record';
  readonly copies: readonly Copy[];
}

export function* situations(setup: Situation['setup'], event: Situation['event']): Generator<Situation> {
  // A primary is fenced before an election, so it follows nobody and is not kept.
  for (const a of COPIES.filter(({ kind }) => kind !== 'following' && kind !== 'kept'))
    for (const b of COPIES) for (const c of COPIES) yield { setup, event, copies: [a, b, c] };
}

export const describe = ({ setup, event, copies }: Situation): string =>
  `${setup}, ${event}: ${copies.map(({ kind, place }, index) => `${NAMES[index]} is ${kind}, ${place}`).join('; ')}`;

const runs = ({ kind }: Copy): boolean => kind === 'current' || kind === 'following';

function observe(setup: Situation['setup'], name: string, copy: Copy): Observation | undefined {
  const base: Observation | undefined = KINDS[copy.kind];
  if (base?.data !== 'present') return base;
  const extent = PLACES[copy.place];
  const isNew = setup === 'Redis' && !runs(copy);
  return {
    extent,
    position: base.role === 'replica' ? extent?.position : undefined,
    incarnation: isNew ? `new ${name}` : name,
    ...(isNew && base.role === 'replica' && { isRestored: true, hasLog: true }),
    ...base,
  };
}

function recordOf({ setup, event }: Situation): RoleRecord {
  const last = { position: WATERMARK.position };
  const election: Election =
    event === 'switchover'
      ? { cause: 'switchover', text: '', afterMs: 0, to: 'c', last, isFinal: true }
      : { cause: 'crash', text: '', afterMs: 0 };
  return {
    ...{ format: 1, version: 9, epoch: 2, phase: 'electing', primary: 'a', dataset: DATASET, incarnation: 'a', election },
    ...{ instances: NAMES, leaseMs: 3000, failovers: [], mode: setup === 'sync' ? 'sync' : 'async' },
    synchronous: setup === 'sync' ? [{ name: 'b', incarnation: 'b' }] : [],
    promotions: [
      { epoch: 1, grounds: 'founded' },
      { epoch: 2, grounds: 'last-primary', fork: PROMOTED_AT },
    ],
  };
}

export function ballotOf(situation: Situation): Ballot {
  const { setup, event, copies } = situation;
  const those = (test: (copy: Copy) => boolean): string[] => NAMES.filter((_, index) => test(copies[index]!));
  return {
    record: event === 'lost record' ? undefined : recordOf(situation),
    dataset: DATASET,
    // Only an agent that has run all the time remembers the primary's last report.
    reference: event === 'switchover' || copies.some(runs) ? { position: WATERMARK.position } : undefined,
    watermark: WATERMARK,
    maxLagBytes: MAX_LAG_BYTES,
    seen: new Map(NAMES.map((name, index) => [name, observe(setup, name, copies[index]!)])),
    kept: those(({ kind }) => kind === 'kept'),
    discarded: [],
    unable: [],
    absent: those(({ kind }) => kind === 'absent'),
    restarted: those((copy) => !runs(copy) && copy.kind !== 'absent'),
  };
}

/** Promotes a copy, with an approval if it needs one, and returns what then becomes of another one. */
export function overwriteAfter(ballot: Ballot, promoted: Verdict, name: string): Clearance | Kept {
  const { grounds, extent, waivedBytes = 0, shown = [] } = promoted;
  const promotions = withPromotion(ballot.record?.promotions ?? [], {
    ...{ epoch: 3, at: 0, grounds, extent, waivedBytes, shown, continues: false, unseen: [], lastHistory: 'second' },
    hasRestarted: ballot.restarted.includes('b'),
  });
  const position = { history: 'third', offset: 5000 };
  const ancestors = extent === undefined ? [] : [...extent.ancestors, extent.position];
  return judgeOverwrite({
    ...{ name, copy: ballot.seen.get(name)!, watermark: WATERMARK, clearedIn: 2, witnessed: undefined },
    ...{ keptIn: ballot.kept.includes(name) ? 2 : undefined, isDiscarded: false, isVolumeMissing: false },
    source: { ...DETACHED, role: 'primary', position, extent: { position, ancestors } },
    record: { ...recordOf({ setup: 'async', event: 'failure', copies: [] }), epoch: 3, primary: promoted.name, promotions },
  });
}
