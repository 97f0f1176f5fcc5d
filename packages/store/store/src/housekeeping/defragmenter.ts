// Runs the defragmentations of one member, one at a time. Clients are served meanwhile; rewritable-pages.ts of `@reknit/mvcc` says how.
import type { Millis } from '@reknit/base';
import { type Failure, Status } from '@reknit/grpc';
import { CorruptRecordError } from '@reknit/mvcc';
import type { Runtime } from '@reknit/runtime';
import { EtcdErrors } from '../errors.js';
import type { Group } from '../group/group.js';
import type { DiskSpace } from '../health/disk-space.js';
import type { Scrubber } from '../health/scrubber.js';
import type { MemberOptions } from '../options.js';

/** Copied pages may be packed a little worse than the original ones. */
const COPY_SIZE_FACTOR = 1.1;
/** A member that does not catch up within this time is defragmented as it is. */
const CATCH_UP_WITHIN: Millis = 1000;
/** The old file is freed in the background. For this long after a run, the next one waits for space instead of being refused. */
const FREED_WITHIN: Millis = 10_000;
const LOOK_AGAIN_AFTER: Millis = 250;

export interface DefragmenterHost {
  readonly runtime: Runtime;
  readonly options: Pick<MemberOptions, 'meters'>;
  readonly diskSpace: Pick<DiskSpace, 'spareBytes'>;
  readonly scrubber: Pick<Scrubber, 'stateDamaged' | 'note'>;
  closed(): boolean;
}

type Done = (failure: Failure | undefined) => void;

export class Defragmenter {
  readonly #host: DefragmenterHost;
  /** A request that arrives during a run gets the next one, because it may follow a later compaction. */
  readonly #waiting = new Map<Group, Done[]>();
  #running: Group | undefined;
  #freedBy: Millis = Number.NEGATIVE_INFINITY;

  constructor(host: DefragmenterHost) {
    this.#host = host;
  }

  get running(): boolean {
    return this.#running !== undefined;
  }

  request(group: Group, done: Done): void {
    const waiters = this.#waiting.get(group) ?? [];
    waiters.push(done);
    this.#waiting.set(group, waiters);
    this.#runNext();
  }

  /** The copy gives way if the disk fills up meanwhile, because a failed flush would end the member. */
  tick(): void {
    if (this.#running?.closed === false && this.#host.diskSpace.spareBytes() === 0)
      this.#running.space.cancelDefragmentation('the disk is nearly full; free some space and try again');
  }

  #runNext(): void {
    const [next] = this.#waiting;
    if (next === undefined || this.#running !== undefined) return;
    const [group, waiters] = next;
    this.#waiting.delete(group);
    this.#running = group;
    this.#afterCompaction(group, () =>
      this.#run(group, (failure) => {
        this.#running = undefined;
        for (const done of waiters) done(failure);
        this.#runNext();
      }),
    );
  }

  /** An operator compacts and then defragments, perhaps through another member. That compaction must have freed its pages first. */
  #afterCompaction(group: Group, then: () => void): void {
    const caughtUp = (): void => {
      // On a full disk the compaction would wait for room, while the operator should be told of it.
      if (this.#host.closed() || this.#host.scrubber.stateDamaged || this.#host.diskSpace.spareBytes() === 0) then();
      else group.compactPhysically({ done: then, closed: then });
    };
    if (this.#host.closed()) then();
    else group.read({ ready: caughtUp, failed: caughtUp }, CATCH_UP_WITHIN);
  }

  #run(group: Group, done: Done): void {
    const { name, space } = group;
    const { runtime, diskSpace, scrubber } = this.#host;
    if (this.#host.closed() || group.closed) return done(EtcdErrors.stopped);
    if (scrubber.stateDamaged) return done(EtcdErrors.damagedHere);
    const before = space.statistics();
    const needed = Math.ceil(before.inUseBytes * COPY_SIZE_FACTOR);
    const spare = diskSpace.spareBytes();
    const begun = runtime.clock.now();
    if (spare <= needed && begun >= this.#freedBy) return done(noRoom(needed, spare));
    if (spare <= needed) return void runtime.clock.after(LOOK_AGAIN_AFTER, () => this.#run(group, done));
    space.defragment((error) => {
      if (this.#host.closed() || group.closed) return done(EtcdErrors.stopped);
      if (error !== undefined) {
        runtime.log.log('warn', 'a defragmentation failed and changed nothing', { keyspace: name, cause: error.message });
        if (!(error instanceof CorruptRecordError)) return done(givenUp(error));
        group.damage.note(error.message);
        return done(EtcdErrors.damagedHere);
      }
      this.#freedBy = runtime.clock.now() + FREED_WITHIN;
      this.#host.options.meters?.defragmented?.(runtime.clock.now() - begun);
      const sizes = { bytesBefore: before.sizeBytes, bytesAfter: space.statistics().sizeBytes };
      runtime.log.log('info', 'the state was defragmented', {
        keyspace: name,
        ...sizes,
        ms: Math.round(runtime.clock.now() - begun),
      });
      done(undefined);
    });
  }
}

const noRoom = (needed: number, spare: number): Failure => ({
  code: Status.resourceExhausted,
  message: `reknit: defragmenting needs ${needed} bytes for a copy, and the disk can spare ${spare}; free some space, or delete keys and compact`,
});

const givenUp = ({ message }: Error): Failure => ({
  code: Status.aborted,
  message: `reknit: the defragmentation changed nothing: ${message}`,
});
