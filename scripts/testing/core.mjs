/** The files that every gate runs: one real test of each promise, and the checks of the documents, which any change can break. */
export const CORE = [
  // An install from the package.
  'tests/e2e/package.test.ts',
  // The upgrade from the last release.
  'tests/e2e/upgrade.test.ts',
  // The data of every release open whole.
  'tests/frozen/machines.test.ts',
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
];
