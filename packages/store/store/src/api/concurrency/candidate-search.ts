// Finds one candidate of a lock or an election by its age. That reads all keys under the name, also those that are deleted but not
// compacted, and thousands may ask at once. So it runs in slices, on one state.
import { assert, Fifo, toBinaryString } from '@reknit/base';
import { createRangeRequest, type RangeRequest } from '@reknit/etcd-api';
import type { Failure } from '@reknit/grpc';
import type { Job, KeyValue, Outcome, RangeResult } from '@reknit/mvcc';
import { EtcdErrors } from '../../errors.js';
import type { Group } from '../../group/group.js';
import type { SlicedWork } from '../../slices.js';
import type { ApiMember } from '../context.js';
import { candidatesOf, undamaged } from './inner-calls.js';

const ASCENDING = 1;
const DESCENDING = 2;
const BY_CREATE_REVISION = 2;

export interface Finding {
  readonly kv: KeyValue | undefined;
  /** The revision at which it is true. A watch from the next one misses nothing. */
  readonly revision: number;
}

/** Once `wanted` returns false, nothing else is called. Otherwise one of the others is, perhaps before `search` returns. */
export interface SearchCallbacks {
  wanted(): boolean;
  found(finding: Finding): void;
  failed(failure: Failure): void;
}

/** Selects the oldest candidate, which is the leader. */
export const oldest = (name: Uint8Array): RangeRequest =>
  createRangeRequest({ ...candidatesOf(name), limit: 1, sortOrder: ASCENDING, sortTarget: BY_CREATE_REVISION });

/** Selects the newest candidate that was created before this revision, which is 2 or more. */
export const newestBefore = (name: Uint8Array, createRevision: number): RangeRequest => ({
  ...oldest(name),
  sortOrder: DESCENDING,
  maxCreateRevision: createRevision - 1,
});

export interface SearchOptions {
  /** Searches the present state, which stays in memory while the search waits for its turn. By default it is the state then. */
  readonly now?: boolean;
  /** Tells that the result could no longer change anything, so that the search may fail. It may read the state. */
  isMoot?(): boolean;
}

export function search(
  member: ApiMember,
  group: Group,
  request: RangeRequest,
  callbacks: SearchCallbacks,
  { now = false, isMoot }: SearchOptions = {},
): void {
  let revision = 0;
  let job: Job<Outcome<RangeResult>> | undefined;
  let state: 'more' | 'done' = 'more';
  const open = (): Job<Outcome<RangeResult>> => {
    revision = group.space.revision;
    job = group.space.rangeJob(request);
    return job;
  };
  const fail = (failure: Failure): void => {
    state = 'done';
    job?.cancel();
    if (callbacks.wanted()) callbacks.failed(failure);
  };
  const slice = (): void => {
    if (member.closed || group.closed || !callbacks.wanted() || isMoot?.() === true) return fail(EtcdErrors.stopped);
    const outcome = (job ?? open()).step();
    if (outcome === undefined) return;
    assert(outcome.ok, 'the newest revision can be read');
    state = 'done';
    callbacks.found({ kv: outcome.value.kvs[0], revision });
  };
  const step = (): 'more' | 'done' => {
    undamaged(group, slice, fail);
    return state;
  };
  const begin = (): void => {
    if (now) open();
    enqueue(member, group, toBinaryString(request.key), { step });
  };
  undamaged(group, begin, fail);
}

/** The searches under one name run one after the other. That bounds their memory, and they share one place among the slices. */
const queues = new WeakMap<Group, Map<string, Fifo<SlicedWork>>>();

function enqueue(member: ApiMember, group: Group, name: string, work: SlicedWork): void {
  const byName = queues.get(group) ?? new Map<string, Fifo<SlicedWork>>();
  const queue = byName.get(name) ?? new Fifo();
  queues.set(group, byName.set(name, queue));
  queue.push(work);
  if (queue.length > 1) return;
  const step = (): 'more' | 'done' => {
    if (queue.first!.step() === 'done') queue.shift();
    if (queue.length > 0) return 'more';
    byName.delete(name);
    return 'done';
  };
  member.slices.add({ step });
}
