// Runs the tests of the owners again on Debian's unstable release, which has its newest systemd, Docker and Compose.
import { beforeAll, describe } from 'vitest';
import { installedSystem } from '../owners/machine.js';

/** These depend most on what the owners answer. */
const FILES = {
  adapters: () => import('../owners/adapters.test.js'),
  watch: () => import('../owners/watch.test.js'),
  mistakes: () => import('../owners/mistakes.test.js'),
  repairs: () => import('../owners/repairs.test.js'),
  dependants: () => import('../owners/dependants.test.js'),
  'docker-labels': () => import('../owners/docker-labels.test.js'),
  chains: () => import('../owners/chains.test.js'),
};

beforeAll(async () => {
  process.env.DEBIAN_RELEASE = 'sid';
  await installedSystem();
}, 1_800_000);

for (const [name, load] of Object.entries(FILES)) describe(name, async () => void (await load()));
