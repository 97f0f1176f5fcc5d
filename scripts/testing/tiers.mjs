/** A test's place decides its tier. CONTRIBUTING.md has the table. */
export function tierOf(path) {
  if (path.startsWith('tests/release/')) return 'release';
  if (path.startsWith('tests/systemd/')) return 'systemd';
  return /\/slow\/|^tests\/(?!smoke\/).+\//.test(path) ? 'gate' : 'quick';
}

/**
 * A test with real processes mostly waits, so most tiers run more files at once than a small machine has processors. Each file of
 * `systemd` builds the package in dist/, so they take turns. The quick tier has a worker for each processor.
 */
export const WORKERS = { gate: 3, release: 3, affected: 3, systemd: 1 };

/** On a machine with two processors. */
export const filesAtOnceOf = (path, group) => (group === 'alone' ? 1 : (WORKERS[tierOf(path)] ?? 2));
