// What the gate may cost, in the weights of tests/weights.json, and what it runs every time. tests/weights.test.ts holds the tests to it.
import { REFERENCE } from './weights.mjs';

/** All that the gate runs, the quick tier included. It is meant to take 40 minutes on a slow machine with two processors. */
export const BUDGET = 44_000;
export const WEIGHT_PER_MINUTE = BUDGET / 40;

export const QUICK_MAX = 4400;
/** This is about 4 s. A heavier file goes into a folder `slow`; only the smoke tests are exempt. */
export const QUICK_FILE_MAX = 55;
export const CORE_MAX = 4500;
/** The cap of the files that prove one folder (proofs.mjs). With the whole quick tier they take about five minutes. */
export const PROOF_MAX = 1700;

/** One real proof of each promise, and the checks of the documents, which nearly any change can break. */
export const CORE = [
  // An install from the package.
  'tests/e2e/package.test.ts',
  // The upgrade from the last release.
  'tests/e2e/upgrade.test.ts',
  // A failover of PostgreSQL and of Redis.
  'tests/e2e/failover.test.ts',
  // A backup and its restore.
  'tests/e2e/backup-raft.test.ts',
  // Programs work as they do without Reknit.
  'tests/e2e/transparency.test.ts',
  // The etcd API.
  'tests/conformance/raft.test.ts',
  // Simulations of all three protocols.
  'packages/simulator/test/slow/cluster/first-seeds.test.ts',
  // The documents.
  'tests/docs/links.test.ts',
  'tests/docs/printed-links.test.ts',
  'tests/docs/readme.test.ts',
  'tests/docs/references.test.ts',
  'tests/docs/snippets.test.ts',
  'tests/docs/translations.test.ts',
  // The reference of the weights, so that any run of the gate can be recorded.
  REFERENCE,
];
