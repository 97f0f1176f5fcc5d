// Reads /proc. A process that has ended meanwhile, or that this user may not inspect, yields empty results.

import { readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { attempt } from '@reknit/base';
import type { ProcessIdentity } from '@reknit/runtime';
import { isHiddenProcess } from '@reknit/runtime/proc';

export interface ProcessEntry extends ProcessIdentity {
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** Its processor time, with that of the children that it has waited for. */
  readonly cpuTicks: number;
}

/** Returns undefined for a zombie too, unless one of its threads still runs and keeps its files open. See proc_pid_stat(5). */
export function entryOf(pid: number): ProcessEntry | undefined {
  const text = readText(`/proc/${pid}/stat`);
  // The name may contain anything, so fields are counted from its closing parenthesis.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const field = (number: number): number => Number(fields[number - 3]);
  if (text === '' || ((fields[0] === 'Z' || fields[0] === 'X') && field(20) <= 1)) return undefined;
  const cpuTicks = field(14) + field(15) + field(16) + field(17);
  return { pid, parent: field(4), group: field(5), session: field(6), startTime: field(22), cpuTicks };
}

export const isLiving = (process: ProcessIdentity): boolean =>
  entryOf(process.pid)?.startTime === process.startTime || isHidden(process);

/** It lives, but a restricted /proc does not show it. */
export const isHidden = (process: ProcessIdentity): boolean =>
  isHiddenProcess(process) && readProcFile(process.pid, 'stat') === '';

const SIGKILL_BIT: number = 1 << 8;

/** Such a process exits as soon as the kernel lets go of it, and never returns to its own code. */
export function hasKillPending({ pid }: ProcessIdentity): boolean {
  const [, lowBits = '0'] = /^ShdPnd:\s*\w*(\w{4})$/m.exec(readText(`/proc/${pid}/status`)) ?? [];
  return (Number.parseInt(lowBits, 16) & SIGKILL_BIT) !== 0;
}

export const listPids = (): number[] => listDirectory('/proc').map(Number).filter(Number.isInteger);

export const childrenOf = ({ pid }: ProcessIdentity): readonly ProcessIdentity[] =>
  listPids()
    .flatMap((each) => entryOf(each) ?? [])
    .filter(({ parent }) => parent === pid);

export const environmentOf = (pid: number): readonly string[] => readText(`/proc/${pid}/environ`).split('\0');

/** The processes of containers are in this table too, and a path that they name may lead to a file of their own. */
export function meansOtherFile(pid: number, path: string): boolean {
  const [theirs, ours] = [`/proc/${pid}/root${path}`, path].map((each) => attempt(() => statSync(each, { bigint: true })));
  return theirs !== undefined && (theirs.dev !== ours?.dev || theirs.ino !== ours.ino);
}

/** False also if this user may not look. */
export function hasOwnNamespace(pid: number | undefined, kind: 'mnt' | 'net'): boolean {
  const theirs = pid === undefined ? '' : readLink(`/proc/${pid}/ns/${kind}`);
  return theirs !== '' && theirs !== readLink(`/proc/self/ns/${kind}`);
}

/** Returns an id that changes with each reboot. */
export const machineBoot = (): string => readText('/proc/sys/kernel/random/boot_id').trim();

export const listDirectory = (path: string): readonly string[] => attempt(() => readdirSync(path)) ?? [];

export const readText = (path: string): string => attempt(() => readFileSync(path, 'utf8')) ?? '';

export const readLink = (path: string): string => attempt(() => readlinkSync(path)) ?? '';

export const readProcFile = (pid: number, name: string): string => readText(`/proc/${pid}/${name}`);

/** Reads on another thread. */
export const readSlowProcFile = (pid: number, name: string): Promise<string> =>
  readFile(`/proc/${pid}/${name}`, 'utf8').catch(() => '');

export const userOf = (pid: number): number => Number(/^Uid:\s+(\d+)/m.exec(readProcFile(pid, 'status'))?.[1]);
