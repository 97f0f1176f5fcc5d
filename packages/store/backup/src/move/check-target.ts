// Decides whether a cluster is a copy of the source, before anything is written to it.
import { type Client, EtcdError } from '@reknit/client';
import { FIRST_KEY } from '../follow/calls.js';
import { compareKeys } from './compare.js';
import { headOf } from './history.js';
import { ask, BEGIN_AGAIN, MoveError, type Side } from './move-error.js';
import type { Progress } from './progress.js';
import type { Clusters, Position, Report } from './types.js';

/** Each endpoint is asked, because a single one that leads to the source would be enough to write there. */
export async function refuseSourceAsTarget(target: Client, endpoints: readonly string[], sourceCluster: bigint): Promise<void> {
  const statuses = await Promise.all(
    endpoints.map((endpoint) => target.maintenance.status(endpoint, { timeoutMs: 2000 }).catch(() => undefined)),
  );
  const endpoint = endpoints.find((_, at) => statuses[at]?.header?.clusterId === sourceCluster);
  if (endpoint === undefined) return;
  throw new MoveError(
    'wrong-target',
    `the target's endpoint ${endpoint} belongs to the source`,
    'give the target other addresses or ports',
  );
}

/** Returns a position at which both sides hold the same. The target may have gone on from there. */
export async function checkTarget(
  clusters: Clusters,
  progress: Progress | undefined,
  report: Report,
  signal: AbortSignal,
): Promise<Position> {
  const position = await likelyPosition(clusters, progress);
  const isPossible =
    position.target <= (await headOf(clusters, 'target')) && position.source <= (await headOf(clusters, 'source'));
  const comparison = isPossible ? await compareKeys(clusters, position, report, signal) : undefined;
  if (comparison?.kind === 'equal') return position;
  const cure = progress
    ? BEGIN_AGAIN
    : "stop it, remove its data and run this again: the target is started from the source's snapshot";
  throw new MoveError(
    'wrong-target',
    `the target is not a copy of the source: ${comparison?.difference ?? 'their revisions do not match'}`,
    cure,
  );
}

async function likelyPosition(clusters: Clusters, progress: Progress | undefined): Promise<Position> {
  const head = await headOf(clusters, 'target');
  const first = progress?.snapshot?.revision ?? head;
  const known = progress?.position ?? { source: first, target: first };
  if (head <= known.target) return known;
  const isKept = await isReadable(clusters, 'target', known.target);
  // A restore that did not keep the revisions has jumped ahead, and marked the gap as compacted.
  if (progress?.position === undefined) return isKept ? known : { source: first, target: head };
  if (isKept && (await isReadable(clusters, 'source', known.source))) return known;
  return { source: head - (known.target - known.source), target: head };
}

const isReadable = (clusters: Clusters, side: Side, revision: number): Promise<boolean> =>
  ask(clusters.clock, side, () =>
    clusters[side].kv.range({ key: FIRST_KEY, revision, countOnly: true }).then(
      () => true,
      (error: unknown) => (error instanceof EtcdError && error.reason === 'compacted' ? false : Promise.reject(error)),
    ),
  );
