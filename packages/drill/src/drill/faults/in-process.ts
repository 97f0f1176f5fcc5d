// Faults that a node injects into itself through its fault switches. Only the nodes of a drill have them, and they require the
// secret.
import { disarmExits } from '@reknit/host/member';
import { nodeDirectory } from '@reknit/operations/cluster';
import { sleep } from '@reknit/operations/common';
import type { DrillFault } from './drill-fault.js';
import { setFaultSwitch } from './fault-switch.js';
import { CRASH } from './signals.js';

/**
 * This is several times what the engine should wait for a blocked loop. It ends, so that a missed fault does not hold up the
 * drill.
 */
const BLOCKED_MS = 30_000;
/** The node lets its answer leave first, and may accept writes until then. */
const BLOCK_BEGINS_MS = 25;
/** This is more starts than an engine that never gives up would make in a round. */
const EXITS = 1000;
const EXIT_CODE = 37;

export const CRASH_LOOP: DrillFault = {
  kind: 'crash-loop',
  description: `SIGKILL, and exit code ${EXIT_CODE} at each start`,
  right: 'crash-loop',
  response: 'escalate',
  inject: async (cluster, victim) => {
    await setFaultSwitch(cluster, victim.name, { kind: 'exit-at-start', times: EXITS, code: EXIT_CODE });
    await CRASH.inject(cluster, victim);
  },
  revert: async ({ dataDir }, { name }) => disarmExits(nodeDirectory(dataDir, name)),
};

export const BLOCKED_LOOP: DrillFault = {
  kind: 'blocked-loop',
  description: `its event loop computes for ${BLOCKED_MS / 1000} s`,
  right: 'blocked-loop',
  response: 'heal',
  inject: async (cluster, victim) => {
    await setFaultSwitch(cluster, victim.name, { kind: 'block-loop', ms: BLOCKED_MS });
    await sleep(BLOCK_BEGINS_MS);
  },
};

const OFFSET_MS = 5 * 60_000;
const WRONG_MS = 8000;

export const WRONG_CLOCK: DrillFault = {
  kind: 'wrong-clock',
  description: `its wall clock is ${OFFSET_MS / 60_000} minutes ahead, for ${WRONG_MS / 1000} s`,
  right: 'clock-jump',
  response: 'outlast',
  inject: (cluster, { name }) => setFaultSwitch(cluster, name, { kind: 'clock-offset', offsetMs: OFFSET_MS, ms: WRONG_MS }),
};
