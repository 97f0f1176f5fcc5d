// Moves a running cluster to another one. Either may be Reknit or etcd, because only the etcd API is used.
//
// 1. The source's snapshot is saved, and the target is started from it with the same revisions (this file).
// 2. The target is compared with the source before anything is written to it (check-target.ts).
// 3. Every later revision is written to the target, whose leases are kept alive (following.ts).
// 4. On request the source is seen to be quiet, both sides are compared, and users and alarms are copied (switch-over.ts).
import { join } from 'node:path';
import type { Client } from '@reknit/client';
import { isTransient, readHead } from '../follow/calls.js';
import { type BackupClock, pause } from '../time.js';
import { checkTarget, refuseSourceAsTarget } from './check-target.js';
import { Following, type SwitchRequest } from './following.js';
import { isEndOfLease, revisionsAfter } from './history.js';
import { ask, blame, MoveError, showKey } from './move-error.js';
import { type Progress, type ProgressFile, readProgress, writeProgress } from './progress.js';
import { saveSnapshot } from './snapshots.js';
import { TargetLeases } from './target-leases.js';
import type { MoveResult, Position, Report } from './types.js';

export interface MoveTarget {
  readonly client: Client;
  readonly endpoints: readonly string[];
  /** The user as whom the client logs in. */
  readonly user: string | undefined;
}

export interface MoveOptions extends ProgressFile {
  /** While users are on, it needs the role root. It should be sticky, so that a snapshot comes from a member that is up to date. */
  readonly source: Client;
  /** Makes a new client for each attempt to reach the target, which the move closes. Returns undefined while there is no target. */
  connectTarget(): MoveTarget | undefined;
  /** Restores the file, or asks somebody to do so. It is called again after an interruption, until the target has answered. */
  startTarget(file: string): Promise<void>;
  /** How long the target may take to answer for the first time. */
  readonly waitMs: number;
  takeSwitchRequest(): SwitchRequest | undefined;
  readonly report: Report;
  readonly signal: AbortSignal;
  readonly clock: BackupClock;
}

/** A restored lease runs from the target's first election, so the move must notice the target well within the shortest TTL. */
const TARGET_POLL_MS = 200;

/** Resolves after a switch-over. Throws a MoveError, or the signal's reason. It can be run again after any interruption. */
export async function moveCluster(options: MoveOptions): Promise<MoveResult> {
  const { source, directory, report } = options;
  const { clusterId } = await readHead(source).catch((error: unknown) => Promise.reject(blame('source', error)));
  let progress = readProgress(directory);
  if (progress !== undefined && progress.sourceCluster !== clusterId.toString(16)) {
    throw new MoveError(
      'bad-directory',
      `${directory} belongs to the move of another cluster`,
      'remove it, or choose another directory',
    );
  }
  if (progress?.result !== undefined) return await confirmFinished(options, progress.result);
  let target = await reachTarget(options, clusterId);
  if (typeof target === 'string') {
    const file = join(directory, 'snapshot.db');
    progress ??= await begin(options, file, clusterId);
    if (progress.position === undefined) {
      report({ event: 'saved', file, revision: progress.snapshot?.revision ?? 0 });
      await options.startTarget(file);
    }
    target = await waitForTarget(options, clusterId);
  }
  try {
    return await moveTo(target, options, clusterId, progress);
  } finally {
    target.client.close();
  }
}

async function begin(options: MoveOptions, file: string, clusterId: bigint): Promise<Progress> {
  const { source, report, signal, clock } = options;
  const { revision, auth } = await saveSnapshot({ side: 'source', client: source, clock, file, report, signal });
  const progress: Progress = {
    format: 1,
    sourceCluster: clusterId.toString(16),
    snapshot: { revision, authRevision: auth.revision },
  };
  writeProgress(options, progress);
  return progress;
}

/** Returns the reason if the target does not answer. */
async function reachTarget(options: MoveOptions, sourceCluster: bigint): Promise<MoveTarget | string> {
  const target = options.connectTarget();
  if (target === undefined) return 'it has not been started';
  try {
    // Linearizable reads wait for a leader, and a dead endpoint among living ones is skipped.
    const { header } = await target.client.kv.range({ key: '\0', countOnly: true }, { timeoutMs: 3000 });
    await refuseSourceAsTarget(target.client, target.endpoints, sourceCluster);
    // An endpoint that was too slow for its status has passed that check.
    if (header?.clusterId === sourceCluster)
      throw new MoveError(
        'wrong-target',
        "the target's endpoints lead to the source",
        'give the target other addresses or ports',
      );
    return target;
  } catch (error) {
    target.client.close();
    if (error instanceof Error && isTransient(error)) return error.message;
    throw blame('target', error);
  }
}

async function waitForTarget(options: MoveOptions, sourceCluster: bigint): Promise<MoveTarget> {
  const { signal, clock } = options;
  const giveUpAt = clock.now() + options.waitMs;
  for (;;) {
    const target = await reachTarget(options, sourceCluster);
    if (typeof target !== 'string') return target;
    if (clock.now() > giveUpAt) {
      throw new MoveError(
        'unreachable',
        `the target does not answer (${target})`,
        'start it, check its certificates, and run this again',
      );
    }
    options.report({ event: 'waiting', cause: target });
    await pause(clock, TARGET_POLL_MS, signal);
    signal.throwIfAborted();
  }
}

async function moveTo(
  target: MoveTarget,
  options: MoveOptions,
  sourceCluster: bigint,
  earlier: Progress | undefined,
): Promise<MoveResult> {
  const { report, signal, clock } = options;
  const clusters = { source: options.source, target: target.client, clock };
  const leases = new TargetLeases(clusters);
  const ended = new AbortController();
  try {
    // The comparison may take longer than a lease lasts.
    await leases.reload();
    void leases.keepAlive(ended.signal);
    const position = await checkTarget(clusters, earlier, report, signal);
    const base = { format: 1, sourceCluster: sourceCluster.toString(16), snapshot: earlier?.snapshot } as const;
    let saved: Position | undefined;
    const savePosition = (reached: Position): void => {
      if (reached.target !== saved?.target) writeProgress(options, { ...base, position: reached });
      saved = reached;
    };
    savePosition(position);
    // An alarm from the snapshot would refuse the writes. A target that is full raises it again, and the switch-over copies the source's.
    await ask(clock, 'target', () => target.client.maintenance.disarmNoSpace());
    const users = { firstAuthRevision: earlier?.snapshot?.authRevision, targetUser: target.user };
    const result = await new Following({ ...options, ...users, clusters, leases, sourceCluster, savePosition }, position).run();
    writeProgress(options, { ...base, position: saved, result });
    return result;
  } finally {
    ended.abort();
  }
}

/** A client that was forgotten may have written to the source after the switch-over. */
async function confirmFinished({ source, clock }: MoveOptions, result: MoveResult): Promise<MoveResult> {
  const clusters = { source, clock };
  for await (const revision of revisionsAfter(clusters, 'source', result.sourceRevision)) {
    if (await isEndOfLease(clusters, revision)) continue;
    const problem = `the source was written to after the switch-over (key ${showKey(revision.events[0]!.kv.key)}), and the target lacks that write`;
    throw new MoveError(
      'source-written',
      problem,
      `list the writes there with  etcdctl watch --prefix "" --rev ${revision.revision}`,
    );
  }
  return result;
}
