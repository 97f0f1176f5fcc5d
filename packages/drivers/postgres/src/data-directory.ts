// What can be read from a data directory without a server, and the marks that Reknit keeps about it.

import { createHash, randomUUID } from 'node:crypto';
import { endianness } from 'node:os';
import { dirname, join } from 'node:path';
import { attempt, messageOf } from '@reknit/base';
import { generationOf, historyOf, MAIN_HISTORY, withGeneration } from '@reknit/failover';
import { entryOf, listPids, meansOtherFile, readLink, readProcFile, userOf } from '@reknit/linux';
import { guardedFs as fs, readText } from '@reknit/linux/guarded-fs';
import type { Layout } from './layout.js';

const SHUT_DOWN_AS_PRIMARY = 1;
/** The keys are the states of pg_control. */
const PHASES: Readonly<Record<number, Control['phase']>> = { 1: 'shut down', 2: 'shut down', 3: 'last checkpoint' };
const CONTROL_BYTES_MIN = 112;

export interface Control {
  /** The system identifier. */
  readonly dataset: string;
  readonly isCleanPrimary: boolean;
  readonly phase: 'in use' | 'last checkpoint' | 'shut down';
  readonly checkpoint: { readonly timeline: number; readonly offset: number; readonly redo: number; readonly at: number };
}

/**
 * Reads the first fields of pg_control, which have the same places in all supported versions.
 * @returns undefined if the directory is absent or empty
 * @throws if it holds something else
 */
export function readControl(data: string): Control | undefined {
  if (entriesOf(data).length === 0) return undefined;
  const bytes = attempt(() => fs.readFileSync(join(data, 'global/pg_control')));
  if (bytes === undefined || bytes.length < CONTROL_BYTES_MIN || !fs.existsSync(join(data, 'PG_VERSION')))
    throw new Error(`${data} is not empty, and is no PostgreSQL data directory: name an empty or new directory in  data:`);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const isLittle = endianness() === 'LE';
  return {
    dataset: `${view.getBigUint64(0, isLittle)}`,
    isCleanPrimary: view.getUint32(16, isLittle) === SHUT_DOWN_AS_PRIMARY,
    phase: PHASES[view.getUint32(16, isLittle)] ?? 'in use',
    checkpoint: {
      offset: Number(view.getBigUint64(32, isLittle)),
      redo: Number(view.getBigUint64(40, isLittle)),
      timeline: view.getUint32(48, isLittle),
      at: 1000 * Number(view.getBigInt64(104, isLittle)),
    },
  };
}

function entriesOf(data: string): readonly string[] {
  try {
    return fs.readdirSync(data);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw new Error(`cannot read the data directory (${messageOf(cause)}): correct  data:  or its permissions`, { cause });
  }
}

/** A restore in place writes it. It lies in the data, so that every clone has it. */
export const GENERATION_FILE = 'reknit-generation';

/** Returns the system identifier with the generation and the history. */
export function datasetOf(data: string, control: Control | undefined = readControl(data)): string | undefined {
  const [, generation = 0, history] = /^(\d+)(?: (\S+))?/.exec(readText(join(data, GENERATION_FILE)).trim()) ?? [];
  return control && withGeneration(control.dataset, Number(generation), history);
}

export function writeGeneration(layout: Layout, data: string, dataset: string): void {
  const history = historyOf(dataset) === MAIN_HISTORY ? '' : ` ${historyOf(dataset)}`;
  layout.write(join(data, GENERATION_FILE), `${generationOf(dataset)}${history}\n`);
}

export const majorOf = (data: string): number => Number(readText(join(data, 'PG_VERSION')));

/** A mount point cannot be replaced by renaming. */
export function refuseMountPoint({ data }: Layout): void {
  if (fs.existsSync(data) && fs.statSync(data).dev !== fs.statSync(dirname(data)).dev)
    throw new Error(`${data} is a mount point: name a directory below it in  data:  such as ${join(data, 'db')}`);
}

/**
 * A directory that somebody has replaced, for example with a backup, has other files and so another incarnation. One on which
 * somebody else has started a server, for example to restore it in place, has none until the next start.
 */
export function incarnationOf(layout: Layout): string | undefined {
  const token = readText(layout.inOwn('incarnation'));
  const file = attempt(() => fs.statSync(layout.inData('PG_VERSION'), { bigint: true }));
  const lastCommand = readText(layout.inData('postmaster.opts'));
  if (token === '' || file === undefined || (lastCommand !== '' && !lastCommand.includes(layout.own))) return undefined;
  return createHash('sha256').update(`${token} ${file.ino} ${file.birthtimeNs}`).digest('hex').slice(0, 16);
}

export function renewIncarnation(layout: Layout): void {
  layout.write(layout.inOwn('incarnation'), `${randomUUID()}\n`);
  layout.remove(layout.inData('postmaster.opts'));
}

/** Returns the dataset that Reknit has created, adopted or copied here. */
export const managedDataset = (layout: Layout): string => readText(layout.inOwn('dataset')).trim();

export const noteManaged = (layout: Layout, dataset: string): void => layout.write(layout.inOwn('dataset'), `${dataset}\n`);

/** This file exists while a rewind changes the data. */
export const rewindMark = (layout: Layout): string => layout.inOwn('rewinding');

/** This file exists from the start of a standby until just before anybody asks for its promotion. */
export const readOnlyMark = (layout: Layout): string => layout.inOwn('read-only');

export interface Postmaster {
  readonly pid: number;
  readonly port: number;
  /** Whether it takes connections. */
  readonly isReady: boolean;
  readonly isStarting: boolean;
  readonly isStopping: boolean;
}

/** Reads postmaster.pid, which a killed server leaves behind. A server in single-user mode is no postmaster. */
export function readPostmaster(layout: Layout): Postmaster | undefined {
  const lines = readText(layout.inData('postmaster.pid')).split('\n');
  const pid = Number(lines[0]);
  const state = lines[7]?.trim();
  return pid > 0
    ? {
        pid,
        port: Number(lines[3]),
        isReady: state === 'ready',
        isStarting: state === 'starting',
        isStopping: state === 'stopping',
      }
    : undefined;
}

/** Every process of a server has the data as its working directory. That of another user cannot be read. */
function isServing(layout: Layout, pid: number): boolean {
  if (entryOf(pid) === undefined || !/^post(gres|master)$/.test(readProcFile(pid, 'comm').trim())) return false;
  const directory = readLink(`/proc/${pid}/cwd`);
  return directory === '' || (directory === attempt(() => fs.realpathSync(layout.data)) && !meansOtherFile(pid, directory));
}

/** The result gets signals, so the file may name only a process of the user whose data these are. */
export function runningPostmaster(layout: Layout): Postmaster | undefined {
  const postmaster = readPostmaster(layout);
  if (postmaster === undefined || !isServing(layout, postmaster.pid)) return undefined;
  const users = [layout.uid, attempt(() => fs.lstatSync(layout.data).uid)];
  return users.includes(userOf(postmaster.pid)) ? postmaster : undefined;
}

/** @throws if a server runs on the data */
export function requireStopped(layout: Layout): void {
  const pid = runningPostmaster(layout)?.pid;
  if (pid !== undefined) throw new Error(`a PostgreSQL server (pid ${pid}) runs on ${layout.data}: stop it first`);
}

/**
 * PostgreSQL refuses to start while the pid in its lock file exists, even as a zombie or as another program after a reboot.
 * The file stays while a process of the old server is left, because the server finds such processes through it.
 */
export function removeStaleLock(layout: Layout): void {
  const file = layout.inData('postmaster.pid');
  if (!fs.existsSync(file)) return;
  if (!listPids().some((pid) => readLink(`/proc/${pid}/cwd`) !== '' && isServing(layout, pid))) layout.remove(file);
}

export interface Child {
  readonly pid: number;
  /** For example `postgres: db-1: walreceiver`. */
  readonly title: string;
}

export const childProcesses = (postmaster: Postmaster): readonly Child[] =>
  listPids().flatMap((pid) => (entryOf(pid)?.parent === postmaster.pid ? [{ pid, title: readProcFile(pid, 'cmdline') }] : []));

export const childTitles = (postmaster: Postmaster): readonly string[] => childProcesses(postmaster).map(({ title }) => title);

/** SQL cannot send a signal to the server's auxiliary processes. @param kind for example `archiver` */
export function signalChild(layout: Layout, kind: string, signal: NodeJS.Signals): void {
  const postmaster = runningPostmaster(layout);
  const child = postmaster && childProcesses(postmaster).find(({ title }) => title.includes(`: ${kind} `));
  if (child !== undefined) attempt(() => process.kill(child.pid, signal));
}
