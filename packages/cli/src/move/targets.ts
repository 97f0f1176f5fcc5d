// The three kinds of target, and how each is started from the snapshot: a local cluster, Reknit on other machines, and etcd.
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  clientUrls,
  clusterIn,
  directoryToStart,
  NO_FILE,
  planUp,
  readAgentConfig,
  readSettingsFile,
} from '@reknit/operations/cluster';
import { invalidError } from '@reknit/operations/common';
import { restoreFromFile } from '@reknit/operations/restore';
import type { Terminal } from '../output/terminal.js';
import { type Connection, type Direction, type LocalFlags, type MoveFlags, namedCluster, otherSide, ownSide } from './flags.js';

export interface Target {
  readonly endpoints: readonly string[];
  /** Returns undefined while it is known not to run. */
  connection(): Connection | undefined;
  /** Does what can be done here, and returns the steps that are left to the operator. */
  prepare(file: string): Promise<readonly string[]>;
}

const MEMBER_FLAGS = '--data-dir DIR --name NAME --initial-cluster NAME=PEER-URL,… --initial-advertise-peer-urls PEER-URL';

export async function targetOf(direction: Direction, flags: MoveFlags, directory: string, terminal: Terminal): Promise<Target> {
  if (direction === 'export') return remoteTarget(otherSide('to', flags), 'etcdutl snapshot restore snapshot.db', 'etcd');
  if (flags.endpoints === undefined) return await localTarget(flags, directory, terminal);
  return remoteTarget(ownSide(namedCluster(flags), flags), 'reknit restore snapshot.db --keep-revisions', 'reknit node');
}

const remoteTarget = (connection: Connection, restore: string, program: string): Target => ({
  endpoints: connection.endpoints,
  connection: () => connection,
  prepare: async (file) => [
    `Copy ${file} to each member of the target, and run there:`,
    `  ${restore} ${MEMBER_FLAGS}`,
    `Then start  ${program}  on each with the same flags, and leave this command running.`,
  ],
});

async function localTarget(flags: MoveFlags, directory: string, terminal: Terminal): Promise<Target> {
  const { data, file, nodes, protocol, clientPort, portStep, force } = flags;
  const given = Object.entries({ data, nodes, protocol, clientPort, portStep }).filter(([, value]) => value !== undefined);
  const settings: LocalFlags = Object.fromEntries(given);
  const read = file === undefined ? NO_FILE : await readSettingsFile(file);
  const { dataDir, layout } = planUp(read, { ...settings, data: directoryToStart(data, read) });
  const marker = join(directory, 'restored');
  return {
    endpoints: clientUrls(layout),
    // The agent's configuration names the certificate and the secret. `reknit up` writes it before it starts the nodes.
    connection: () => (readAgentConfig(dataDir) === undefined ? undefined : ownSide(clusterIn(dataDir), flags)),
    async prepare(snapshot) {
      if (!existsSync(marker) || !existsSync(dataDir)) {
        await restoreFromFile(
          snapshot,
          { ...settings, ...(file && { file }), force: force === true, keepRevisions: true },
          terminal.progress,
        ).finally(terminal.endProgress);
        writeFileSync(marker, '');
      }
      const up = ['reknit up', ...(file === undefined ? [] : ['-f', file]), ...(data === undefined ? [] : ['--data', data])];
      return [
        `The new cluster is in ${dataDir}. Leave this command running, and start the cluster beside it:`,
        `  ${up.join(' ')}`,
      ];
    },
  };
}

/** This catches the usual mistake early. The move itself compares the cluster ids. */
export function refuseSharedEndpoint(source: readonly string[], target: readonly string[]): void {
  const addressOf = (url: string): string => url.replace(/^https?:\/\//, '').replace(/^(localhost|\[::1\]):/, '127.0.0.1:');
  const shared = target.map(addressOf).find((address) => source.some((url) => addressOf(url) === address));
  if (shared === undefined) return;
  const cure = 'give the target other addresses; a local one takes --client-port';
  throw invalidError(`the source and the target would both be at ${shared}`, cure);
}
