// Faults of the sample services.
import { writeFileSync } from 'node:fs';
import { processOf } from '../../load/kill.js';
import { BROKEN_CONFIG, frontConfigPath, VALID_CONFIG } from '../sample-services.js';
import type { DrillFault } from './drill-fault.js';
import { CRASH } from './signals.js';

/** The dependants fail with the database, but only the database may be repaired. */
export const DEPENDENCY_DOWN: DrillFault = {
  kind: 'dependency-down',
  description: 'SIGSTOP of the database that it needs',
  right: 'dependency-down',
  alsoRight: ['hang', 'unhealthy'],
  response: 'outlast',
  spreads: 'to others',
  subject: 'front-1',
  inject: async (cluster) => {
    cluster.runtime.processes.signal(await processOf(cluster, 'db-1'), 'SIGSTOP');
  },
};

/** A configuration file is broken, and no restart helps until it is restored. */
export const CONFIG_ERROR: DrillFault = {
  kind: 'config-error',
  description: 'a file that it reads is broken, then SIGKILL',
  right: 'config-error',
  response: 'escalate',
  subject: 'front-1',
  inject: async (cluster, victim) => {
    writeFileSync(frontConfigPath(cluster.dataDir), BROKEN_CONFIG);
    await CRASH.inject(cluster, victim);
  },
  revert: async ({ dataDir }) => writeFileSync(frontConfigPath(dataDir), VALID_CONFIG),
};

/** Two subjects get different faults at the same moment, and each needs its own diagnosis. */
export const TWO_AT_ONCE: DrillFault = {
  kind: 'two-at-once',
  description: 'SIGKILL, and SIGSTOP of the database beside it',
  right: 'crash',
  alsoRight: ['hang', 'unhealthy', 'dependency-down'],
  response: 'heal',
  spreads: 'to others',
  inject: async (cluster, victim) => {
    await CRASH.inject(cluster, victim);
    cluster.runtime.processes.signal(await processOf(cluster, 'db-1'), 'SIGSTOP');
  },
};
