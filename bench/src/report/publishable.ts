// Older releases of etcd are slower and lack RangeStream, so a comparison with one of them is not published.
import type { Versions } from './results.js';

/** Returns the cause and the cure if figures beside these systems must not be published. */
export function whyNotPublishable(systems: readonly Versions[]): string | undefined {
  const old = systems.find(({ name, version }) => name.startsWith('etcd') && !isCurrent(version));
  return old && `--docs needs etcd 3.7 or newer, not ${old.version}; put a newer etcd first in PATH and measure again`;
}

export function isCurrent(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > 3 || (major === 3 && minor >= 7);
}
