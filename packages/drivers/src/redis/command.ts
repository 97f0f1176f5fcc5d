// The command line of an instance.
import { existsSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { CONFIGURATION_FILE } from './data-directory.js';
import { NO_UPSTREAM, type RedisSettings } from './settings.js';

const SERVERS = ['redis-server', 'valkey-server'] as const;

/** Arguments win over the file, so the process starts as a disconnected replica whatever CONFIG REWRITE has put there. */
export const replicaCommand = ({ bin, data }: RedisSettings, directory: string): readonly string[] => [
  serverIn(bin === undefined ? undefined : resolve(directory, bin)),
  join(data, CONFIGURATION_FILE),
  ...['--replicaof', ...NO_UPSTREAM, '--replica-read-only', 'yes', '--replica-priority', '0'],
];

/** If there is neither, the process driver reports the first as missing. */
function serverIn(bin: string | undefined): string {
  const places = bin === undefined ? (process.env.PATH ?? '').split(delimiter) : [bin];
  const name = SERVERS.find((each) => places.some((place) => existsSync(join(place, each)))) ?? SERVERS[0];
  return join(bin ?? '', name);
}
