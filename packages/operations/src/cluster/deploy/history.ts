// Lists the revisions that a host remembers.
import {
  agentConfigPath,
  componentsOfRevision,
  type NamedRelease,
  type Revision,
  readHistory,
  readReleases,
  releasesOf,
  restartsIn,
} from '@reknit/host/agent';
import type { PastRestart } from '@reknit/rollout';
import { deploymentIn, nearestDirectory } from '../deployment/deployment.js';

export interface History {
  readonly dataDir: string;
  /** The revision that is in force. */
  readonly current: number;
  /** The declarations are left out, because they may hold secrets. */
  readonly revisions: readonly (Omit<Revision, 'components' | 'fleet'> & {
    readonly isOfFleet?: true;
    readonly releases: readonly NamedRelease[];
  })[];
  /** The recent restarts of components, the newest last. */
  readonly restarts: readonly PastRestart[];
}

export function listRevisions(data: string | undefined): History {
  const { dataDir, config } = deploymentIn(nearestDirectory(data));
  const known = readReleases(agentConfigPath(dataDir));
  const revisions = readHistory(agentConfigPath(dataDir)).map(({ components, fleet, ...rest }) => ({
    ...rest,
    releases: releasesOf(componentsOfRevision({ components, ...(fleet && { fleet }) }), known),
    ...(fleet && { isOfFleet: true as const }),
  }));
  return { dataDir, current: config.revision ?? 1, revisions, restarts: restartsIn(dataDir).recent };
}
