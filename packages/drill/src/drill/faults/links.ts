// Faults of the links between nodes, while every node itself is well.
import type { SupervisedCluster } from '@reknit/operations/cluster';
import type { DrillFault } from './drill-fault.js';
import { otherNodeNames, peerAddresses, setFaultSwitch } from './fault-switch.js';

/** This is long enough for all nodes to diagnose the cut, and short enough for a round. */
const CUT_MS = 10_000;
const SLOW_MS = 6000;
/** This is the delay of a wide-area link, which needs no repair. */
const DELAY_MS = 40;

/** Drops what one node sends to the named nodes for a while, or to all others if none is named. */
const cut = (cluster: SupervisedCluster, from: string, to: readonly string[]): Promise<void> =>
  setFaultSwitch(cluster, from, { kind: 'cut-links', peers: peerAddresses(cluster, to), ms: CUT_MS });

export const ISOLATION: DrillFault = {
  kind: 'isolation',
  description: `all its links cut both ways, for ${CUT_MS / 1000} s`,
  right: 'full-partition',
  response: 'outlast',
  inject: async (cluster, { name }) => {
    for (const other of otherNodeNames(cluster, name)) await cut(cluster, other, [name]);
    await cut(cluster, name, []);
  },
};

/** A fault of a link affects both of its ends. */
const OF_A_LINK = {
  right: 'partial-partition',
  response: 'outlast',
  spreads: 'to others',
} as const;

export const ONE_LINK: DrillFault = {
  ...OF_A_LINK,
  kind: 'one-link',
  description: `its link with one other node cut both ways, for ${CUT_MS / 1000} s`,
  inject: async (cluster, { name }) => {
    const [other = name] = otherNodeNames(cluster, name);
    await cut(cluster, other, [name]);
    await cut(cluster, name, [other]);
  },
};

export const ONE_WAY: DrillFault = {
  ...OF_A_LINK,
  kind: 'one-way',
  description: `one other node does not hear it any more, for ${CUT_MS / 1000} s`,
  inject: async (cluster, { name }) => cut(cluster, name, otherNodeNames(cluster, name).slice(0, 1)),
};

export const SLOW_LINKS: DrillFault = {
  kind: 'slow-links',
  description: `all that it sends arrives ${DELAY_MS} ms later, for ${SLOW_MS / 1000} s`,
  right: 'silence',
  response: 'nothing',
  inject: (cluster, { name }) =>
    setFaultSwitch(cluster, name, { kind: 'delay-links', peers: '', delayMs: DELAY_MS, ms: SLOW_MS }),
};
