// The middle of a move: the source's changes are written to the target until a switch-over succeeds.
import { readHead } from '../follow/calls.js';
import type { Change } from '../follow/changes.js';
import { follow } from '../follow/follow.js';
import { type BackupClock, pause } from '../time.js';
import { headOf } from './history.js';
import { blame, GIVE_UP_AFTER_MS, Misaligned, MoveError, retryPauseMs } from './move-error.js';
import { realign } from './realign.js';
import { SwitchOver } from './switch-over.js';
import type { TargetLeases } from './target-leases.js';
import { TargetWriter } from './target-writer.js';
import type { MoveResult, Position } from './types.js';
import type { UsersJob } from './users.js';

export interface SwitchRequest {
  /** How long the source must stay unwritten. */
  readonly quietMs: number;
  /** The move goes on following, unless this throws. */
  refuse(reason: MoveError): void;
}

export interface FollowingJob extends UsersJob {
  readonly leases: TargetLeases;
  readonly sourceCluster: bigint;
  /** It is asked at least twice a second, while no switch-over is under way. */
  takeSwitchRequest(): SwitchRequest | undefined;
  savePosition(position: Position): void;
}

const MARK_INTERVAL_MS = 400;
const LAG_INTERVAL_MS = 1000;

export class Following {
  readonly #job: FollowingJob;
  readonly #clock: BackupClock;
  readonly #writer: TargetWriter;
  #switch: { readonly request: SwitchRequest; readonly steps: SwitchOver } | undefined;
  #caughtUpAt: number;
  /** The time since which the target has failed without a single revision or mark in between. */
  #failingSince: number | undefined;

  constructor(job: FollowingJob, position: Position) {
    this.#job = job;
    this.#clock = job.clusters.clock;
    this.#caughtUpAt = this.#clock.wall();
    this.#writer = new TargetWriter(job.clusters, job.leases, position, job.report);
  }

  async run(): Promise<MoveResult> {
    const ended = new AbortController();
    void this.#reportLag(ended.signal);
    try {
      for (let attempt = 0; ; attempt++) {
        try {
          return await this.#follow();
        } catch (error) {
          if (!(error instanceof Misaligned)) throw blame('source', error);
          if (this.#failingSince === undefined) [this.#failingSince, attempt] = [this.#clock.now(), 0];
          if (this.#clock.now() - this.#failingSince > GIVE_UP_AFTER_MS) {
            throw new MoveError(
              'unreachable',
              `the target takes no writes (${error.message})`,
              'look at its log, and run this again',
            );
          }
          await pause(this.#clock, retryPauseMs(attempt), this.#job.signal);
          this.#job.signal.throwIfAborted();
        }
      }
    } finally {
      ended.abort();
    }
  }

  async #follow(): Promise<MoveResult> {
    const { clusters, leases, report, signal, sourceCluster: clusterId } = this.#job;
    this.#switch?.steps.compareAgain();
    await realign(clusters, this.#writer, leases, report);
    const after = this.#writer.position.source;
    report({ event: 'following', revision: after });
    const options = { client: clusters.source, after, clusterId, leases: leases.ttls().keys(), signal };
    for await (const change of follow({ ...options, clock: this.#clock, markIntervalMs: MARK_INTERVAL_MS })) {
      await this.#lookForRequest();
      await this.#apply(change);
      const result = await this.#advanceSwitch(change);
      if (result !== undefined) return result;
    }
    throw signal.reason;
  }

  async #apply(change: Change): Promise<void> {
    const { clusters, leases, signal } = this.#job;
    if (change.kind === 'revisions') {
      await leases.grant(change.leases);
      await this.#writer.apply(change.revisions, signal);
      this.#failingSince = undefined;
    } else if (change.kind === 'leases') {
      await leases.grant(change.granted);
      await leases.revoke(change.revoked);
    } else if (change.kind === 'caught-up') {
      const { position } = this.#writer;
      if (leases.hasLost) throw new Misaligned('a lease has expired at the target');
      if ((await headOf(clusters, 'target')) !== position.target) throw new Misaligned('the target has another revision');
      this.#job.savePosition(position);
      this.#caughtUpAt = change.atMs;
      this.#failingSince = undefined;
    }
  }

  async #lookForRequest(): Promise<void> {
    const request = this.#switch === undefined ? this.#job.takeSwitchRequest() : undefined;
    if (request === undefined) return;
    const lastRevision = await headOf(this.#job.clusters, 'source');
    this.#switch = { request, steps: new SwitchOver({ ...this.#job, quietMs: request.quietMs, lastRevision }) };
    this.#job.report({ event: 'switching' });
  }

  async #advanceSwitch(change: Change): Promise<MoveResult | undefined> {
    if (this.#switch === undefined) return undefined;
    const { request, steps } = this.#switch;
    try {
      if (change.kind === 'revisions') await steps.inspect(change.revisions);
      return change.kind === 'caught-up' ? await steps.caughtUp(change.atMs, this.#writer.position) : undefined;
    } catch (error) {
      if (!(error instanceof MoveError && error.fault === 'source-written')) throw error;
      this.#switch = undefined;
      request.refuse(error);
      return undefined;
    }
  }

  /** The follower reports a source that stays away. Until then the time behind grows. */
  async #reportLag(signal: AbortSignal): Promise<void> {
    let sourceRevision = 0;
    for (;;) {
      await pause(this.#clock, LAG_INTERVAL_MS, signal);
      if (signal.aborted) return;
      const head = await readHead(this.#job.clusters.source).catch(() => undefined);
      const revision = this.#writer.position.source;
      sourceRevision = Math.max(sourceRevision, revision, head?.revision ?? 0);
      const behindMs = head?.revision === revision ? 0 : Math.max(this.#clock.wall() - this.#caughtUpAt, 0);
      if (!signal.aborted) this.#job.report({ event: 'lag', revision, sourceRevision, behindMs });
    }
  }
}
