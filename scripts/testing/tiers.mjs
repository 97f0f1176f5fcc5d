/** A test's place decides its tier. CONTRIBUTING.md has the table. */
export function tierOf(path) {
  const named = /^tests\/(release|long|systemd)\//.exec(path);
  if (named !== null) return named[1];
  return /\/slow\/|^tests\/(?!smoke\/).+\//.test(path) ? 'gate' : 'quick';
}

/** These tiers are no part of the release run. They run when their subject changes, and once before a release is frozen. */
export const isLong = (path) => ['long', 'systemd'].includes(tierOf(path));
