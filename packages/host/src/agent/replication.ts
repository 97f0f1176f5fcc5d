// Gives the engine the drivers, the fencing watchdogs and the small files of this host's database instances.
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, messageOf, readJson } from '@reknit/base';
import type { ReplicationOptions } from '@reknit/engine';
import type { RoleMemory } from '@reknit/failover';
import type { FencingWatchdog } from '@reknit/model';
import { type ComponentDriver, ownerMark } from '@reknit/programs';
import * as v from 'valibot';
import { BACKUP_MEMORY, VOLUME, WATERMARK } from '../generated/reports.js';
import type { AgentPlatform, DatabaseDrivers } from './platform.js';
import { replaceSmallFile } from './small-file.js';

/** A field that it does not name would be forgotten at each restart of the agent. */
const MEMORY = v.object({
  epoch: v.number(),
  version: v.number(),
  dataset: v.optional(v.string()),
  volume: v.optional(VOLUME),
  clearedIn: v.optional(v.number()),
  continuation: v.optional(v.object({ epoch: v.number(), at: v.number() })),
  witnessed: v.optional(v.number()),
  keptIn: v.optional(v.number()),
  givenBack: v.optional(v.string()),
} satisfies Record<Exclude<keyof RoleMemory, 'watermark'>, v.GenericSchema>);
/** It changes every second, so it has a file of its own, which a power loss may leave empty. */
const WATERMARK_FILE = v.object({ watermark: v.optional(WATERMARK) });

/** Returns the keys of the instances that have run here. @param directory that of the components */
export const rememberedRoles = (directory: string): readonly string[] =>
  (attempt(() => readdirSync(directory)) ?? []).flatMap((name) => /^(.+)\.role\.json$/.exec(name)?.[1] ?? []);

/** @param directory that of the components */
export function openReplication(
  { runtime, openDatabases, createFencingWatchdog, guards }: AgentPlatform,
  directory: string,
  processes: () => ComponentDriver,
): ReplicationOptions & DatabaseDrivers {
  const drivers = openDatabases(processes);
  const watchdogs = new Map<string, FencingWatchdog>();
  const read = <Value>(name: string, schema: v.GenericSchema<Value>): Value | undefined =>
    readJson(schema, () => readFileSync(join(directory, name), 'utf8'));
  /** The last content of each file, or undefined if it could not be written. */
  const written = new Map<string, string | undefined>();
  const write = (name: string, value: object, what: string): void => {
    const text = JSON.stringify(value);
    if (written.get(name) === text) return;
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      replaceSmallFile(join(directory, name), text, ' ');
      written.set(name, text);
    } catch (error) {
      const isNews = !written.has(name) || written.get(name) !== undefined;
      if (isNews) runtime.log.log('warn', `${what} cannot be saved: ${messageOf(error)}`);
      written.set(name, undefined);
    }
  };
  return {
    fencingProof: guards?.fencing,
    driverOf: (subject, isRunning) => drivers.driverOf(subject, isRunning),
    checkDisk: (subject) => drivers.checkDisk(subject),
    isKilled: (subject, process) => processes().isKilled(subject, process),
    lacksDeclaredData: (subject) => {
      const namesIn = (process: 'present' | 'next'): readonly string[] =>
        Object.keys(Object(processes().declarationOf(subject, process).instance.target?.settings).databases ?? {});
      return namesIn('next').some((name) => !namesIn('present').includes(name));
    },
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
    recall: (key): RoleMemory | undefined => {
      const memory = read(`${key}.role.json`, MEMORY);
      return memory && { ...memory, ...read(`${key}.watermark.json`, WATERMARK_FILE) };
    },
    remember: (key, { watermark, ...memory }) => {
      write(`${key}.role.json`, memory, `the epoch of ${key}`);
      write(`${key}.watermark.json`, { watermark }, `the position of ${key}`);
    },
    recallBackup: (key) => read(`${key}.backup.json`, BACKUP_MEMORY),
    rememberBackup: (key, memory) => write(`${key}.backup.json`, memory, `the state of the backup of ${key}`),
    reload: (subject) => drivers.reload(subject),
    passwordsOf: (subject) => drivers.passwordsOf(subject),
    noteLevel: (level) => drivers.noteLevel?.(level),
    close: () => drivers.close(),
  };
}
