// Slowly reads everything that a member has stored, so that damage is found while peers still have good copies. It checks the
// log's checksums, then the state's records and index. It takes a few steps a second, each below a millisecond.
//
// Damage in the log heals by itself: applied entries are dropped, and others are fetched from peers when needed. Damage in the
// state is reported and never returned to a reader, and the member gives up leading. The cure is a rebuild from peers or, on a
// single member whose log still holds every entry, a restart.

import type { Millis } from '@reknit/base';
import type { Job, KeySpace } from '@reknit/mvcc';
import type { Runtime } from '@reknit/runtime';
import type { Membership } from '../cluster/membership.js';
import type { Group } from '../group/group.js';
import type { GroupSet } from '../group/group-set.js';
import type { DamageReports } from '../group/state-damage.js';
import { DEFAULT_SCRUB_EVERY, type GroupName, type MemberOptions } from '../options.js';
import type { PeerLinks } from '../peers/peer-links.js';
import type { Slices } from '../slices.js';
import { REPLACE_OR_RESTORE, StartError } from '../start-error.js';
import type { FoundInLog } from '../storage/open-log.js';
import { holdsAll } from '../storage/open-state.js';
import { describeDamage } from './signals.js';

/** One step reads this much of the log. */
const LOG_BYTES = 256 * 1024;
/** The first round starts early, so that a member that restarts every few hours is checked too. */
const FIRST_ROUND_AFTER: Millis = 600_000;
/** Damage that other reads have found is dealt with this often. */
const PASS_EVERY: Millis = 1000;
/** Log damage is reported for this long, so that an agent that polls every ten seconds sees it. */
const TOLD_FOR: Millis = 30_000;
/** A longer list of findings would say nothing new about the disk. */
const FOUND_MAX = 16;

const REBUILD_BY_RESTART = 'start this member again: it rebuilds the state from its log, and nothing is lost';

type ScrubResult = NonNullable<ReturnType<ReturnType<KeySpace['scrubJob']>['step']>>;

/** The extent of a group's log when damage was found in it. */
interface OldLog {
  readonly group: Group;
  readonly last: number;
}

/** Groups are checked one after the other: first the log up to its end at the start of the round, then the state. */
type Work =
  | { readonly kind: 'log'; readonly group: Group; readonly last: number; from: number }
  | { readonly kind: 'state'; readonly group: Group; readonly job: Job<ScrubResult> };

export interface ScrubberHost {
  readonly runtime: Runtime;
  readonly options: Pick<MemberOptions, 'supervised' | 'scrubEvery'>;
  readonly directory: { readonly path: string };
  readonly membership: Pick<Membership, 'cluster'>;
  readonly groups: GroupSet;
  readonly slices: Slices;
  readonly links: Pick<PeerLinks, 'isUp'>;
  closed(): boolean;
  fail(error: StartError): void;
}

export class Scrubber implements FoundInLog, DamageReports {
  readonly #host: ScrubberHost;
  readonly #found = new Set<string>();
  /** The findings in the log, each with the time until which it is reported. */
  readonly #inLog = new Map<string, Millis>();
  #work: Work[] = [];
  #beginAt: Millis | undefined;
  #passAt: Millis = 0;
  #rounds = 0;
  #halted = false;
  /** A snapshot has replaced a state, and no damage was met since. */
  #mayBeHealed = false;
  /** These callers wait for the end of a round at full speed. */
  readonly #waiting: ((damaged: readonly string[] | undefined) => void)[] = [];
  #tornAtStart: string | undefined;
  /** 'damaged' means that opening the log found damage, and the groups' extents are not noted yet. */
  #old: 'intact' | 'damaged' | readonly OldLog[] = 'intact';

  constructor(host: ScrubberHost) {
    this.#host = host;
  }

  /** Damage in the state is listed until it is replaced. Damage in the log is listed for a while, even if it healed at once. */
  get found(): readonly string[] {
    const now = this.#host.runtime.clock.now();
    return [...this.#found, ...[...this.#inLog].filter(([, until]) => until > now).map(([detail]) => detail)];
  }

  /** The findings in the log. */
  get inLog(): readonly string[] {
    return [...this.#inLog.keys()];
  }

  /** The unfinished write that this start cut off the log. It shows that the last process ended while writing. */
  get tornAtStart(): string | undefined {
    return this.#tornAtStart;
  }

  noteTorn(detail: string): void {
    this.#tornAtStart = detail;
  }

  noteInLog(detail: string): void {
    if (!this.#host.groups.started) this.#old = 'damaged';
    this.reportInLog(detail);
  }

  reportInLog(detail: string): void {
    const known = this.#inLog.has(detail);
    if (known || this.#inLog.size < FOUND_MAX) this.#inLog.set(detail, this.#host.runtime.clock.now() + TOLD_FOR);
  }

  /** The number of complete rounds so far. */
  get rounds(): number {
    return this.#rounds;
  }

  get stateDamaged(): boolean {
    return this.#found.size > 0;
  }

  get needsWholeLog(): boolean {
    return (this.stateDamaged || this.#halted) && this.#restartRebuilds();
  }

  replaced(keyspace: GroupName): void {
    const [work] = this.#work;
    // A scan that is under way may hold findings about the old state.
    if (work?.kind === 'state' && work.group.name === keyspace && !work.group.closed)
      this.#work[0] = { ...work, job: work.group.space.scrubJob() };
    if (!this.stateDamaged) return;
    // The damage may lie in another keyspace, so only a whole round without a finding clears it.
    this.#mayBeHealed = true;
    this.#beginRound();
    this.scrubNow(() => undefined);
  }

  note(damage: string): void {
    this.#mayBeHealed = false;
    const { options, runtime } = this.#host;
    if (this.#found.size >= FOUND_MAX || this.#found.has(damage)) return;
    const rebuilds = this.#restartRebuilds();
    if (rebuilds && options.supervised === true) return this.halt(damage);
    this.#found.add(damage);
    const cure = rebuilds ? REBUILD_BY_RESTART : REPLACE_OR_RESTORE;
    runtime.log.log('error', 'the stored state is damaged', { cause: damage, cure });
  }

  halt(damage: string): void {
    if (this.#halted) return;
    this.#halted = true;
    const cause = `the stored state is damaged in ${this.#host.directory.path}: ${damage}`;
    const error = this.#restartRebuilds()
      ? new StartError('state-rebuild', cause, REBUILD_BY_RESTART)
      : new StartError('data-directory-damaged', cause, REPLACE_OR_RESTORE);
    // The host closes the member, which must not happen in the middle of the work that met the damage.
    this.#host.runtime.clock.soon(() => this.#host.fail(error));
  }

  /** Runs a whole round at full speed, in slices. Callers share a running one. @param done gets undefined if the member ends */
  scrubNow(done: (damaged: readonly string[] | undefined) => void): void {
    if (!this.#host.groups.started) return done(undefined);
    if (this.#waiting.push(done) > 1) return;
    this.#beginRound();
    const rounds = this.#rounds;
    this.#host.slices.add({
      step: () => {
        const ends = this.#host.closed() || this.#halted;
        if (!ends && this.#rounds === rounds) {
          this.#advance();
          return 'more';
        }
        if (!ends) for (const group of this.#host.groups) this.#dropDamagedEntries(group);
        for (const waiter of this.#waiting.splice(0)) waiter(ends ? undefined : this.found);
        return 'done';
      },
    });
  }

  /** This is called about ten times a second. */
  tick(now: Millis): void {
    const { options, groups } = this.#host;
    if (!groups.started) return;
    const every = options.scrubEvery ?? DEFAULT_SCRUB_EVERY;
    this.#beginAt ??= now + Math.min(every, FIRST_ROUND_AFTER);
    if (now >= this.#passAt) {
      this.#passAt = now + PASS_EVERY;
      for (const group of this.#host.groups) this.#dropDamagedEntries(group);
      this.#dropOldLog();
      if (this.#found.size > 0) this.#handOverAll();
    }
    if (this.#work.length === 0 && now >= this.#beginAt) {
      this.#beginAt = now + every;
      this.#beginRound();
    }
    this.#advance();
  }

  /** A member with peers is rebuilt from them instead, by an agent that minds the quorum. */
  #restartRebuilds(): boolean {
    const { membership, groups } = this.#host;
    return membership.cluster.members.length === 1 && [...groups].every(({ log }) => holdsAll(log));
  }

  #beginRound(): void {
    this.#work = [...this.#host.groups].map((group) => ({
      kind: 'log',
      group,
      last: group.log.lastIndex,
      from: group.log.base.index + 1,
    }));
  }

  #advance(): void {
    const [work] = this.#work;
    if (work !== undefined && (work.group.closed || this.#step(work) === 'done')) this.#next(work);
  }

  #next(done: Work): void {
    const rest = this.#work.slice(1);
    const { group } = done;
    this.#work = done.kind === 'log' && !group.closed ? [{ kind: 'state', group, job: group.space.scrubJob() }, ...rest] : rest;
    if (this.#work.length > 0) return;
    this.#rounds++;
    if (this.#mayBeHealed) this.#found.clear();
    this.#host.runtime.log.log('info', 'all stored data were read and checked', { damaged: this.#found.size });
  }

  #step(work: Work): 'more' | 'done' {
    if (work.kind === 'log') return scrubLog(work);
    const result = work.job.step();
    if (result === undefined) return 'more';
    for (const { message } of result.damaged) work.group.damage.note(`keyspace ${work.group.name}: ${message}`);
    return 'done';
  }

  #dropDamagedEntries(group: Group): void {
    const { name, log, space } = group;
    const { damaged } = log;
    if (damaged.length === 0) return;
    this.noteInLog(describeDamage(name, damaged));
    const worst = damaged.findLast((index) => index <= space.applied.index);
    if (worst !== undefined) group.dropLogThrough(worst);
  }

  /**
   * Drops a damaged log and its segments once the state contains all its entries. Otherwise each start would find the damage
   * again.
   */
  #dropOldLog(): void {
    if (this.#old === 'intact') return;
    const old =
      this.#old === 'damaged' ? [...this.#host.groups].map((group) => ({ group, last: group.log.lastIndex })) : this.#old;
    const left = old.filter(({ group, last }) => !group.closed && group.log.base.index < last);
    for (const { group, last } of left) group.dropLogThrough(last);
    this.#old = left.length === 0 ? 'intact' : left;
  }

  /** A member with a damaged state hands its leaderships to peers that can serve everything. */
  #handOverAll(): void {
    const { members } = this.#host.membership.cluster;
    const others = new Set(members.map(({ nodeId }) => nodeId).filter((node) => this.#host.links.isUp(node)));
    for (const group of this.#host.groups) if (group.status.role === 'leader') group.handOver(others);
  }
}

/** The log itself records the entries that it cannot read. */
function scrubLog(work: Extract<Work, { kind: 'log' }>): 'more' | 'done' {
  const { log } = work.group;
  const from = Math.max(work.from, log.base.index + 1);
  const through = Math.min(work.last, log.lastIndex);
  if (from > through) return 'done';
  const last = log.read(from, through, LOG_BYTES).at(-1);
  work.from = (last?.index ?? from) + 1;
  return 'more';
}
