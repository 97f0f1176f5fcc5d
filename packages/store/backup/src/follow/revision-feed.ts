// A watch on all keys with a bounded queue. The client would resume a watch on whatever answers after a broken connection, so the feed
// closes it instead, and its owner opens it again after checking that the cluster is still the same.
import type { Client, EtcdError, Subscription, WatchBatch } from '@reknit/client';
import type { BackupClock } from '../time.js';
import type { Revision } from './changes.js';

/** Above this the server is made to wait. A single message may be larger, because a revision is never split. */
const QUEUED_BYTES_MAX = 4 * 1024 * 1024;
/** The memory of an event apart from its key and value. */
const EVENT_BYTES = 256;

export class RevisionFeed {
  /** The error that has ended the watch for good. */
  failure: EtcdError | undefined;
  readonly #client: Client;
  readonly #clock: BackupClock;
  readonly #onChange: () => void;
  #open: { readonly subscription: Subscription; readonly stopListening: () => void } | undefined;
  #queue: Revision[] = [];
  #queuedBytes = 0;

  constructor(client: Client, clock: BackupClock, onChange: () => void) {
    this.#client = client;
    this.#clock = clock;
    this.#onChange = onChange;
  }

  get isOpen(): boolean {
    return this.#open !== undefined;
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  open(startRevision: number): void {
    const end = (): void => {
      this.close();
      this.#onChange();
    };
    const subscription = this.#client.subscribe(
      { key: '', prefix: true, startRevision },
      {
        onReady: () => undefined,
        onBatch: (batch) => this.#add(batch),
        onError: (error) => {
          this.failure = error;
          end();
        },
      },
    );
    this.#open = { subscription, stopListening: this.#client.on('disconnected', end) };
  }

  take(): readonly Revision[] {
    const taken = this.#queue;
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#open?.subscription.resume();
    return taken;
  }

  /** What has arrived can still be taken. */
  close(): void {
    this.#open?.subscription.close();
    this.#open?.stopListening();
    this.#open = undefined;
  }

  #add({ revision, events }: WatchBatch): void {
    this.#queue.push({ revision, events, seenAtMs: this.#clock.wall() });
    for (const { kv } of events) this.#queuedBytes += EVENT_BYTES + kv.key.length + kv.value.length;
    if (this.#queuedBytes > QUEUED_BYTES_MAX) this.#open?.subscription.pause();
    this.#onChange();
  }
}
