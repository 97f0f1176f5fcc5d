// Tells where a probe connects to.
import type { ProbeSpec } from '@reknit/diagnosis';

/** Returns `host:port`, or undefined for a probe that opens no connection itself. */
export function addressOf(probe: ProbeSpec): string | undefined {
  if (probe.kind !== 'http') return 'address' in probe ? probe.address : undefined;
  const { hostname, port, protocol } = new URL(probe.url);
  return `${hostname}:${port === '' ? (protocol === 'https:' ? 443 : 80) : port}`;
}
