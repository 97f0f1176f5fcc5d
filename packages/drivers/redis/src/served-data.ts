// Finds out which files hold what a stopped server last served. Its configuration decided that and is not known, so the times of
// the files must prove it.
import { basename } from 'node:path';
import type { DataFile } from './data-files.js';

export interface FoundFiles {
  readonly directory: string;
  readonly snapshot: DataFile | undefined;
  /** The parts of the append-only file that a server would read. */
  readonly log: readonly DataFile[];
  /** Those that have other names, and which no server of Reknit would read. */
  readonly others: readonly DataFile[];
}

const lastWrite = (files: readonly DataFile[]): number => Math.max(...files.map(({ writtenAt }) => writtenAt));

/** @throws with cause and cure, unless the choice is certain */
export function servedFrom({ directory, snapshot, log, others }: FoundFiles): 'snapshot' | 'log' {
  const usual = [snapshot ?? [], log].flat();
  const usualAt = usual.some(({ holdsData }) => holdsData) ? lastWrite(usual) : 0;
  const newer = others.find(({ holdsData, writtenAt }) => holdsData && writtenAt > usualAt);
  if (newer !== undefined)
    throw new Error(
      `the newest data are in ${newer.path}, which would not be read; if the server used ${basename(newer.path)}, ` +
        'rename its last snapshot to dump.rdb, and otherwise move that file away',
    );
  if (snapshot === undefined || log.length === 0) return snapshot === undefined ? 'log' : 'snapshot';
  const choice = newerOf(snapshot, log);
  if (choice !== undefined) return choice;
  throw new Error(
    `${directory} holds dump.rdb and an append-only file, and it is not clear which one the server used; ` +
      'move dump.rdb away if it had  appendonly yes , and otherwise appendonlydir and appendonly.aof',
  );
}

function newerOf(snapshot: DataFile, log: readonly DataFile[]): 'snapshot' | 'log' | undefined {
  const isLogEmpty = log.every(({ holdsData }) => !holdsData);
  if ((isLogEmpty && !snapshot.holdsData) || log.some(({ identity }) => identity === snapshot.identity)) return 'log';
  if ([snapshot, ...log].some(({ hasTimeOfCopy }) => hasTimeOfCopy)) return undefined;
  // An empty file beside older data is what a start with the wrong configuration leaves behind.
  if (lastWrite(log) > snapshot.writtenAt) return isLogEmpty ? undefined : 'log';
  return lastWrite(log) < (snapshot.begunAt ?? 0) && snapshot.holdsData ? 'snapshot' : undefined;
}
