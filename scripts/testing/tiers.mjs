/** A test's place decides its tier. CONTRIBUTING.md has the table. */
export function tierOf(path) {
  if (path.startsWith('tests/release/')) return 'release';
  if (path.startsWith('tests/systemd/')) return 'systemd';
  return /\/slow\/|^tests\/(?!smoke\/).+\//.test(path) ? 'gate' : 'quick';
}
