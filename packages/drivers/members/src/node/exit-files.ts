// Reads what a node leaves on disk when it exits: the exit journal and the last line of its log.

import { ownValue } from '@reknit/base';
import { readEnd } from '@reknit/linux';
import type { ExitMark, StoreAlarm } from '@reknit/model';
import { type Disk, DiskError } from '@reknit/runtime';
import * as v from 'valibot';
import type { NodeAlarm } from './node-vitals.js';
import { parseAs } from './parse-as.js';

const EXIT_FILE_BYTES_MAX = 4096;
const LOG_TAIL_BYTES = 4096;
const LAST_WORDS_MAX = 240;
/** A member's refusal to start ends with its cure, which may be a command with two paths. */
const REFUSAL_MAX = 500;
/** A member needs about half of this to start. */
const START_BYTES = 8 << 20;

const EXIT_MARK = v.object({
  bootId: v.string(),
  pid: v.number(),
  at: v.number(),
  reason: v.string(),
  ending: v.optional(v.string()),
});
const IDENTITY = v.object({ memberId: v.pipe(v.string(), v.regex(/^[0-9a-f]+$/)) });
/** The log line by which a member says that it cannot start. */
const REFUSAL = v.object({ level: v.literal('error'), code: v.string(), msg: v.string() });

export function readExitMark(disk: Disk, dataDirectory: string): ExitMark | undefined {
  const text = readEnd(disk, `${dataDirectory}/exit.json`, EXIT_FILE_BYTES_MAX);
  const mark = parseAs(EXIT_MARK, text ?? '');
  // Versions up to 0.4.0 wrote only the reason.
  return mark && { ...mark, ending: mark.ending ?? /^fatal|(?<=^signal ).*/.exec(mark.reason)?.[0] ?? '' };
}

/** The tombstone of a member that was removed from its cluster, or its note of an unsafe recovery that has given it up. */
export function readRemoval(disk: Disk, dataDirectory: string): string | undefined {
  const read = (name: string): string | undefined => readEnd(disk, `${dataDirectory}/${name}`, EXIT_FILE_BYTES_MAX);
  return (read('removed.json') ?? read('abandoned.json')) === undefined
    ? undefined
    : 'its member was removed from the cluster, and joins again only with an empty directory';
}

export function readMemberId(disk: Disk, dataDirectory: string): bigint | undefined {
  const identity = parseAs(IDENTITY, readEnd(disk, `${dataDirectory}/identity.json`, EXIT_FILE_BYTES_MAX) ?? '');
  return identity && BigInt(`0x${identity.memberId}`);
}

export function readLastWords(disk: Disk, logFile: string): string | undefined {
  const last = readLastLine(disk, logFile);
  if (last === undefined) return undefined;
  const { msg } = parseRefusal(last) ?? {};
  return msg?.slice(0, REFUSAL_MAX) ?? last.slice(0, LAST_WORDS_MAX);
}

/** Turns a last log line that says why the member cannot start into a store alarm. Any other line yields undefined. */
export function readRefusal(disk: Disk, logFile: string): NodeAlarm | undefined {
  const refusal = parseRefusal(readLastLine(disk, logFile) ?? '');
  const alarm = refusal === undefined ? undefined : ownValue(ALARM_BY_CODE, refusal.code);
  return refusal === undefined || alarm === undefined ? undefined : { alarm, member: undefined, detail: refusal.msg };
}

/** Explains an exit. A member on a full disk cannot log its reason, so the free space is measured here. Damage comes first. */
export function explainExit(disk: Disk, { dataDir, logFile }: { dataDir: string; logFile: string }): NodeAlarm | undefined {
  const refusal = readRefusal(disk, logFile);
  if (refusal !== undefined && refusal.alarm !== 'config') return refusal;
  const free = freeBytesAt(disk, dataDir);
  if (free === undefined || free >= START_BYTES) return refusal;
  const cure = `free ${START_BYTES >> 20} MiB to start and 256 MiB to take writes, or grow the volume; delete nothing in that directory`;
  return { alarm: 'nospace', member: undefined, detail: `${free} bytes are free on the disk of ${dataDir}; ${cure}` };
}

function freeBytesAt(disk: Disk, path: string): number | undefined {
  try {
    return disk.freeBytes(path);
  } catch (error) {
    if (error instanceof DiskError) return undefined;
    throw error;
  }
}

/**
 * Maps the codes of `StartError`. Codes that concern neither data nor configuration are left out: another process holds
 * the directory, or the member was removed.
 */
const ALARM_BY_CODE: Readonly<Record<string, StoreAlarm>> = {
  usage: 'config',
  'data-directory-unusable': 'config',
  'data-directory-foreign': 'wrong-directory',
  'data-directory-damaged': 'rot',
  'cluster-already-initialised': 'wrong-directory',
  // It was told to join after an earlier rebuild and has lost its data since, while the cluster waits for the member with
  // those data.
  'not-admitted': 'wrong-directory',
  'founders-differ': 'config',
  'protocol-differs': 'config',
  'restore-differs': 'config',
  'name-not-in-cluster': 'config',
  'log-damaged': 'rot',
  'lost-write': 'lost-write',
  'history-forked': 'diverged',
  'version-too-old': 'config',
  'older-peers': 'config',
  'wrong-secret': 'config',
  tls: 'config',
  'insecure-address': 'config',
};

const parseRefusal = (line: string) => (line.startsWith('{') ? parseAs(REFUSAL, line) : undefined);

export function readLastLine(disk: Disk, logFile: string): string | undefined {
  const last = readEnd(disk, logFile, LOG_TAIL_BYTES)?.trimEnd().split('\n').at(-1);
  return last === '' ? undefined : last;
}
