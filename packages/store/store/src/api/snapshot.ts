// Maintenance.Snapshot streams this member's state as the file that etcd's tools restore. The file shows one revision, whose view
// of the state stays open until the call ends. The call does one small step in each turn of the event loop, and none while the
// client's buffer is full. While the member serves other requests, the call rests for most of the time.
import { sha256 } from '@noble/hashes/sha2.js';
import { EMPTY_BYTES, type Millis } from '@reknit/base';
import { encodeSnapshotResponse } from '@reknit/etcd-api';
import { NAME_BYTES_MAX, type Sha256, STORAGE_VERSION, writeSnapshot } from '@reknit/etcd-snapshot';
import { type CallContext, type Failure, type ServerStreamHandler, Status, type StreamReply } from '@reknit/grpc';
import type { History } from '@reknit/mvcc';
import type { Timer } from '@reknit/runtime';
import { groupRecordOf } from '../configuration/group-record.js';
import { EtcdErrors } from '../errors.js';
import type { Group } from '../group/group.js';
import { unlessDamaged } from '../group/state-damage.js';
import { exportedRecord } from '../restore/group-record-in-file.js';
import { listOf } from '../shards/table-changes.js';
import { failWhenEnabled } from './auth/identify.js';
import { type ApiMember, groupFor } from './context.js';

/** etcd sends a quarter of this. Each blob costs a write to the socket. */
const BLOB_BYTES = 128 * 1024;
/** A write needs several turns of the event loop. While one is under way, steps keep this distance instead of sharing each turn. */
const PAUSE_FOR_WRITES: Millis = 1;
/** An open view keeps the database from reusing pages, so a client that reads nothing for this long is cut off. */
const STALLED_AFTER: Millis = 60_000;
/** The snapshot should hold all acknowledged writes, but is needed most when there is no quorum to confirm that. */
const BARRIER_WITHIN: Millis = 1000;
const CALLS_MAX = 8;
/** The call waits while a hash in another thread is this far behind. */
const UNHASHED_BYTES_MAX = 4 * 1024 * 1024;
const PAUSE_FOR_HASH: Millis = 2;
/** Beside other requests the call works for this long, and then rests for a multiple of the time that it has worked. */
const WORK_MAX: Millis = 0.5;
const REST_FACTOR = 3;
/** A stall of the process must not cause a rest of three times its length. */
const REST_MAX: Millis = 20;

const TOO_MANY: Failure = {
  code: Status.resourceExhausted,
  message: `reknit: this member is sending ${CALLS_MAX} snapshots already; try again later, or ask another member`,
};
const STALLED: Failure = {
  code: Status.deadlineExceeded,
  message: `reknit: the client read nothing of the snapshot for ${STALLED_AFTER / 1000} s; take it again`,
};
const NAME_TOO_LONG: Failure = {
  code: Status.failedPrecondition,
  message: `reknit: a snapshot cannot hold a user or a role whose name has more than ${NAME_BYTES_MAX} bytes; delete it`,
};

const notHashed = ({ message }: Error): Failure => ({
  code: Status.unavailable,
  message: `reknit: this member cannot hash the snapshot (${message}); try again, or ask another member`,
});

export function snapshotHandler(member: ApiMember): ServerStreamHandler {
  let calls = 0;
  return (_request, context, reply) => {
    const group = groupFor(member, context, reply, 'serves');
    if (group === undefined) return;
    if (calls >= CALLS_MAX) return reply.fail(TOO_MANY);
    calls++;
    const { keyspaces } = member.shards.table;
    if (group.name === 'default' && keyspaces.length > 0)
      member.runtime.log.log('warn', 'a snapshot of default holds no sharded keyspace', { omitted: listOf(keyspaces) });
    new SnapshotCall(member, group, reply, () => calls--).begin(context);
  };
}

const servedBy = ({ space: { counts } }: Group): number => counts.puts + counts.deletes + counts.ranges + counts.txns;

class SnapshotCall {
  readonly #member: ApiMember;
  readonly #group: Group;
  readonly #reply: StreamReply;
  readonly #ended: () => void;
  #unguard: (() => void) | undefined;
  #file: { readonly history: History; readonly hash: Sha256; readonly chunks: Generator<Uint8Array, void> } | undefined;
  #unsent: Uint8Array = EMPTY_BYTES;
  /** The bytes of the database that are not sent yet. The hash does not count. */
  #remainingBytes = 0;
  /** It runs while the client's buffer is full. */
  #stall: Timer | undefined;
  #open = true;
  /** The time spent since the last rest, and the number of requests that the group had served then. */
  #worked: Millis = 0;
  #served: number;

  constructor(member: ApiMember, group: Group, reply: StreamReply, ended: () => void) {
    this.#member = member;
    this.#group = group;
    this.#reply = reply;
    this.#ended = ended;
    this.#served = servedBy(group);
  }

  begin(context: CallContext): void {
    this.#unguard = failWhenEnabled(this.#member, (failure) => this.#fail(failure));
    context.onCancel(() => this.#release());
    this.#reply.onDrain(() => {
      if (this.#stall === undefined) return;
      this.#stall.cancel();
      this.#stall = undefined;
      this.#stepSoon();
    });
    if (this.#group.hasLeader) this.#group.read({ ready: this.#stepSoon, failed: this.#stepSoon }, BARRIER_WITHIN);
    else this.#stepSoon();
  }

  readonly #stepSoon = (): void => {
    const { clock } = this.#member.runtime;
    if (this.#group.waitingWrites > 0) clock.after(PAUSE_FOR_WRITES, this.#guardedStep);
    else clock.soon(this.#guardedStep);
  };

  readonly #guardedStep = (): void => {
    if (!this.#open) return;
    if (this.#member.closed) return this.#fail(EtcdErrors.stopped);
    const { clock } = this.#member.runtime;
    const rest = this.#takeRest();
    if (rest > 0) return void clock.after(rest, this.#guardedStep);
    const begun = clock.now();
    unlessDamaged(
      () => this.#step(),
      (damage) => {
        this.#group.damage.note(damage);
        this.#fail(EtcdErrors.damagedHere);
      },
    );
    this.#worked += clock.now() - begun;
  };

  /** Returns 0 unless a rest is due. */
  #takeRest(): Millis {
    if (this.#worked < WORK_MAX) return 0;
    const served = servedBy(this.#group);
    const rest = served === this.#served ? 0 : Math.min(REST_FACTOR * this.#worked, REST_MAX);
    this.#served = served;
    this.#worked = 0;
    return rest;
  }

  #step(): void {
    if (this.#file === undefined) return this.#openFile();
    if (this.#unsent.length === 0) {
      if (this.#awaitsHash(this.#file.hash)) return;
      const next = this.#file.chunks.next();
      if (next.done === true) {
        this.#release();
        return this.#reply.end();
      }
      this.#unsent = next.value;
    }
    if (this.#unsent.length === 0 || this.#sendBlob()) this.#stepSoon();
    else if (this.#open) this.#stall = this.#member.runtime.clock.after(STALLED_AFTER, () => this.#fail(STALLED));
  }

  /** The hash follows the last byte of the database, and must be complete then. */
  #awaitsHash({ waitingBytes = 0, failure }: Sha256): boolean {
    if (waitingBytes <= (this.#remainingBytes === 0 ? 0 : UNHASHED_BYTES_MAX)) return false;
    if (failure === undefined) this.#member.runtime.clock.after(PAUSE_FOR_HASH, this.#guardedStep);
    else this.#fail(notHashed(failure));
    return true;
  }

  #openFile(): void {
    const { space } = this.#group;
    const { auth, alarms } = exportedRecord(groupRecordOf(space));
    if ([...auth.users, ...auth.roles].some(({ name }) => name.length > NAME_BYTES_MAX)) return this.#fail(NAME_TOO_LONG);
    const history = space.history();
    const hash = this.#member.options.createSha256?.(this.#group.size.inUseBytes) ?? sha256.create();
    const measured = (bytes: number): void => {
      this.#remainingBytes = bytes;
    };
    this.#file = { history, hash, chunks: writeSnapshot({ ...history, auth, alarms }, hash, { measured }) };
    this.#stepSoon();
  }

  /** Returns false if the client's buffer is full. */
  #sendBlob(): boolean {
    const blob = this.#unsent.subarray(0, BLOB_BYTES);
    this.#unsent = this.#unsent.subarray(blob.length);
    const remainingBytes = Math.max(0, this.#remainingBytes - blob.length);
    this.#remainingBytes = remainingBytes;
    return this.#reply.send(encodeSnapshotResponse({ header: undefined, remainingBytes, blob, version: STORAGE_VERSION }));
  }

  #fail(failure: Failure): void {
    if (!this.#open) return;
    this.#release();
    this.#reply.fail(failure);
  }

  #release(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#stall?.cancel();
    this.#unguard?.();
    this.#file?.chunks.return();
    this.#file?.history.close();
    this.#file?.hash.close?.();
    this.#ended();
  }
}
