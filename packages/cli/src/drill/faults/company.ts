// Faults of the sample services.
import { writeFileSync } from 'node:fs';
import { processOf } from '../../load/kill.js';
import { BROKEN_MENU, MENU, menuPath } from '../company.js';
import { type DrillFault, nothingToUndo } from './drill-fault.js';
import { CRASH } from './signals.js';

/** The dependants fail with the database, but only the database may be repaired. */
export const DEPENDENCY_DOWN: DrillFault = {
  kind: 'dependency-down',
  deed: 'SIGSTOP of the database that it needs',
  right: 'dependency-down',
  alsoRight: ['hang', 'unhealthy'],
  response: 'outlast',
  spreads: 'to others',
  subject: 'front-1',
  strike: async (cluster) => {
    cluster.runtime.processes.signal(await processOf(cluster, 'db-1'), 'SIGSTOP');
  },
  relent: nothingToUndo,
};

/** A configuration file is broken, and no restart helps until it is restored. */
export const CONFIG_ERROR: DrillFault = {
  kind: 'config-error',
  deed: 'a file that it reads is broken, then SIGKILL',
  right: 'config-error',
  response: 'escalate',
  subject: 'front-1',
  strike: async (cluster, victim) => {
    writeFileSync(menuPath(cluster.dataDir), BROKEN_MENU);
    await CRASH.strike(cluster, victim);
  },
  relent: async ({ dataDir }) => writeFileSync(menuPath(dataDir), MENU),
};

/** Two subjects get different faults at the same moment, and each needs its own diagnosis. */
export const TWO_AT_ONCE: DrillFault = {
  kind: 'two-at-once',
  deed: 'SIGKILL, and SIGSTOP of the database beside it',
  right: 'crash',
  alsoRight: ['hang', 'unhealthy', 'dependency-down'],
  response: 'heal',
  spreads: 'to others',
  strike: async (cluster, victim) => {
    await CRASH.strike(cluster, victim);
    cluster.runtime.processes.signal(await processOf(cluster, 'db-1'), 'SIGSTOP');
  },
  relent: nothingToUndo,
};
