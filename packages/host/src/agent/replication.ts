// Gives the engine the drivers, the fencing watchdogs and the small files of this host's database instances.
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, messageOf } from '@reknit/base';
import { ownerMark, type ProcessDriver } from '@reknit/drivers';
import type { FencingWatchdog, ReplicationOptions, RoleMemory } from '@reknit/recovery';
import * as v from 'valibot';
import { BACKUP_MEMORY } from './gossip/backup-message.js';
import type { AgentPlatform, DatabaseDrivers } from './platform.js';
import { replaceSmallFile } from './small-file.js';

const MEMORY = v.object({ epoch: v.number(), version: v.number(), dataset: v.optional(v.string()) });

/** @param directory that of the components */
export function openReplication(
  { runtime, openDatabases, createFencingWatchdog, guards }: AgentPlatform,
  directory: string,
  processes: () => ProcessDriver,
): ReplicationOptions & DatabaseDrivers {
  const drivers = openDatabases(processes);
  const watchdogs = new Map<string, FencingWatchdog>();
  const read = <Value>(name: string, schema: v.GenericSchema<Value>): Value | undefined =>
    attempt(() => v.parse(schema, JSON.parse(readFileSync(join(directory, name), 'utf8'))));
  const write = (name: string, value: object, what: string): void => {
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      replaceSmallFile(join(directory, name), JSON.stringify(value), ' ');
    } catch (error) {
      runtime.log.log('warn', `${what} cannot be saved: ${messageOf(error)}`);
    }
  };
  return {
    fencingProof: guards?.fencing,
    driverOf: (subject, isRunning) => drivers.driverOf(subject, isRunning),
    checkDisk: (subject) => drivers.checkDisk(subject),
    isKilled: (subject, process) => processes().isKilled(subject, process),
    watchdogOf: (subject) => {
      const markOf = (each: string): string => ownerMark(each, directory);
      const watchdog =
        watchdogs.get(subject) ??
        createFencingWatchdog({
          runtime,
          directory,
          markOf,
          leaderOf: (each) => processes().leaderOf(each),
          name: `${subject}.leash`,
        });
      watchdogs.set(subject, watchdog);
      // This creates its files while there is space for them.
      attempt(() => watchdog.reserve?.());
      return watchdog;
    },
    recall: (key): RoleMemory | undefined => read(`${key}.role.json`, MEMORY),
    remember: (key, memory) => write(`${key}.role.json`, memory, `the epoch of ${key}`),
    recallBackup: (key) => read(`${key}.backup.json`, BACKUP_MEMORY),
    rememberBackup: (key, memory) => write(`${key}.backup.json`, memory, `the state of the backup of ${key}`),
    reload: (subject) => drivers.reload(subject),
    close: () => drivers.close(),
  };
}
