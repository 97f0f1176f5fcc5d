// Decides whether `up` can give a directory the store that was planned for it.
import { isDeepStrictEqual } from 'node:util';
import { readLastKnown } from '@reknit/host/agent';
import type { Processes } from '@reknit/runtime';
import type { AgentSettings } from '../layout/agent-config.js';
import { hasCluster, type Layout } from '../layout/layout.js';
import { withFreePrivatePorts } from '../store/own-store.js';

interface Start extends Pick<AgentSettings, 'components'> {
  readonly stored: Layout | undefined;
  readonly planned: Layout;
  readonly hasAgent: boolean;
  readonly asStored?: boolean;
}

/** A running agent keeps its nodes, and a running member its ports. Only `apply` changes them in place. */
export function layoutToStart(dataDir: string, start: Start, processes: Processes, tell: (text: string) => void): Layout {
  const { stored, planned, hasAgent, asStored, components = [] } = start;
  if (stored === undefined || asStored === true) return planned;
  const { isBeingAdded: _, ...settled } = planned;
  if (hasCluster(stored)) return hasAgent ? planned : settled;
  const isMemberLeft = (readLastKnown(dataDir)?.subjects ?? []).some(
    ({ subject, process }) =>
      stored.nodes.some(({ name }) => name === subject) && process !== undefined && processes.state(process) !== 'gone',
  );
  if (!hasAgent && !isMemberLeft) return withFreePrivatePorts(dataDir, settled, components);
  if (!hasCluster(planned) && isDeepStrictEqual(planned.nodes, stored.nodes)) return planned;
  tell(
    `what runs here has no ${hasCluster(planned) ? 'cluster' : 'store for its databases'} yet; add it with  reknit apply -f FILE`,
  );
  return stored;
}
