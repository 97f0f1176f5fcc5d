// Where a name leads. The resolver may send a query, so for a service that is only watched /etc/hosts is read instead.
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { Millis } from '@reknit/base';
import { canonicalAddress } from '@reknit/diagnosis/causes';
import { REMOTE, readText, within } from '@reknit/linux';

export type NameSource = 'resolver' | 'hosts-file';

export function hostsFileEntriesOf(name: string, file: string = readText('/etc/hosts')): readonly string[] {
  const wanted = name.toLowerCase();
  // A list of blocked names may have a hundred thousand lines.
  const lines = file.toLowerCase().includes(wanted) ? file.toLowerCase().split('\n') : [];
  return lines.flatMap((line) => {
    const [address = '', ...names] = line.includes(wanted) ? line.replace(/#.*/, '').trim().split(/\s+/) : [];
    return isIP(address) !== 0 && names.includes(wanted) ? address : [];
  });
}

/** Returns undefined if the resolver has no answer in time, and no address if /etc/hosts has no entry. */
export async function hostsNamed(name: string, source: NameSource, timeoutMs: Millis): Promise<readonly string[] | undefined> {
  if (source === 'hosts-file') return hostsFileEntriesOf(name);
  const found = await within(
    timeoutMs,
    REMOTE.run(name, () => lookup(name, { all: true })),
  );
  return found?.map(({ address }) => address);
}

export const addressAt = (host: string, port: number): string =>
  canonicalAddress(`${host.includes(':') ? `[${host}]` : host}:${port}`);
