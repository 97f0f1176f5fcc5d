// The command line of an instance.
import { existsSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import type { Launch } from '@reknit/launch';
import { CONFIGURATION_FILE } from './data-directory.js';
import { requireUsableData } from './ownership.js';
import { NO_UPSTREAM, type RedisSettings } from './settings.js';

const SERVERS = ['redis-server', 'valkey-server'] as const;

/** Arguments win over the file, so the process starts as a disconnected replica whatever CONFIG REWRITE has put there. */
export const replicaCommand = ({ bin, data }: RedisSettings, directory: string): readonly string[] => [
  serverIn(bin === undefined ? undefined : resolve(directory, bin)),
  join(data, CONFIGURATION_FILE),
  ...['--replicaof', ...NO_UPSTREAM, '--replica-read-only', 'yes', '--replica-priority', '0'],
];

export function requireRunnable({ bin, data }: RedisSettings, { cwd, env, ids }: Launch['options']): void {
  requireUsableData(resolve(cwd, data), ids);
  const places = bin === undefined ? placesOf(env.PATH ?? process.env.PATH) : [resolve(cwd, bin)];
  if (findServer(places) !== undefined) return;
  const where = bin === undefined ? 'the PATH' : places[0];
  throw new Error(`neither redis-server nor valkey-server is in ${where}: install one of them, or name its directory in  bin:`);
}

const placesOf = (path: string | undefined): readonly string[] => (path ?? '').split(delimiter);

const findServer = (places: readonly string[]): string | undefined =>
  SERVERS.find((each) => places.some((place) => existsSync(join(place, each))));

/** If there is neither, the start of the first fails. */
const serverIn = (bin: string | undefined): string =>
  join(bin ?? '', findServer(bin === undefined ? placesOf(process.env.PATH) : [bin]) ?? SERVERS[0]);
