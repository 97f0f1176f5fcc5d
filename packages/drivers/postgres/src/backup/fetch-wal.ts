// The command with which a scratch server fetches WAL. A replay may outlast the credentials, and the environment of a server cannot
// change, so they are in a file that follows the user's.
import { join } from 'node:path';
import { attempt, type Millis, shellWord } from '@reknit/base';
import { asConfiguration, asVariables } from './options.js';
import type { PlaceJob } from './pgbackrest.js';
import { type Place, stanzaOf, withFreshCredentials } from './place.js';

const FILE = 'reknit-credentials.conf';
const RENEW_EVERY_MS: Millis = 1000;

export interface WalFetcher {
  /** A part of a restore_command, which fails unless it has fetched the file. */
  readonly command: string;
  /** The server needs this environment. */
  readonly env: Readonly<Record<string, string>>;
}

const partOf = ({ options }: Place, part: 'credentials' | 'rest'): Place['options'] =>
  Object.fromEntries(
    Object.entries(options).filter(([name]) => /^repo1-s3-(key|key-secret|token)$/.test(name) === (part === 'credentials')),
  );

export async function withWalFetcher<Result>(
  { site: { layout }, place }: PlaceJob,
  { origin, data }: Record<'origin' | 'data', string>,
  work: (fetcher: WalFetcher) => Promise<Result>,
): Promise<Result> {
  const fetchWith = (configuration: string): string => {
    const words = [place.program, configuration, `--stanza=${stanzaOf(origin)}`, `--pg1-path=${data}`, 'archive-get'];
    return `${words.map(shellWord).join(' ').replaceAll('%', '%%')} %f %p`;
  };
  if (place.readCredentials === undefined) return work({ command: fetchWith('--no-config'), env: asVariables(place.options) });
  const file = join(data, FILE);
  let [current, isOver] = [await withFreshCredentials(place), false];
  const write = (): void => layout.write(file, asConfiguration(partOf(current, 'credentials')));
  const renew = async (): Promise<void> => {
    current = await withFreshCredentials(current);
    if (!isOver) attempt(write);
  };
  write();
  const timer = setInterval(() => void renew(), RENEW_EVERY_MS);
  const fetch = fetchWith(`--config=${file}`);
  try {
    // The old credentials may be revoked just before the file has the new ones.
    const command = `${fetch} || { sleep ${(3 * RENEW_EVERY_MS) / 1000}; ${fetch}; }`;
    return await work({ command, env: asVariables(partOf(place, 'rest')) });
  } finally {
    isOver = true;
    clearInterval(timer);
    layout.remove(file);
  }
}
