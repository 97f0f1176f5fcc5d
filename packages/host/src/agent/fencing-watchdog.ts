// The fencing watchdog ends singletons when their agent is dead or hung and another host may soon start them. It is a
// shell that only waits, so it survives whatever brings down an agent. It reads its deadline and its instances from a
// file that the agent rewrites at each renewal. Both work on a full disk: their two files are created early and never removed.
//
// The deadline is counted in time since boot, including suspend, and is rounded down, so it comes early rather than late.

import { existsSync, mkdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, type Millis } from '@reknit/base';
import type { FencingWatchdog } from '@reknit/model';
import { ownerTag } from '@reknit/programs';
import type { FencedContainer } from '@reknit/programs/containers';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import { sinceBootMs } from './boot-clock.js';
import { FENCING_SCRIPT, RUN_SCRIPT, SCRIPT_VARIABLE } from './fencing-script.js';
import { replaceSmallFile } from './small-file.js';

/** Bash can wait without starting a process, which dash, Debian's /bin/sh, cannot. */
export const bestShell = (): string => (existsSync('/bin/bash') ? '/bin/bash' : '/bin/sh');

/** These would make bash run a file first, or exit at the first command that fails. */
const PLAIN_SHELL = { BASH_ENV: '', SHELLOPTS: '', BASHOPTS: '', SHLVL: '1', LC_ALL: 'C' };
/** The shell's first heap is then large enough for its whole life, so it asks for no memory when it has to kill. */
const RESERVED_HEAP = { MALLOC_TOP_PAD_: `${2 * 1024 * 1024}` };

export interface FencingWatchdogOptions {
  readonly runtime: Runtime;
  readonly directory: string;
  /** The name of its file. The default is that of the singletons' watchdog. */
  readonly name?: string;
  /** Returns the `NAME=value` that is in the environment of all processes of a subject. */
  readonly markOf: (subject: string) => string;
  /** Returns the first process of a running subject. Through it the others are found when no program can be started. */
  readonly leaderOf?: (subject: string) => ProcessIdentity | undefined;
  /** Returns the containers that the subject's `docker run` has started, or is about to. */
  readonly containersOf?: (subject: string) => readonly FencedContainer[];
  readonly shell?: string;
}

export function createFencingWatchdog(options: FencingWatchdogOptions): FencingWatchdog {
  const { runtime, directory, markOf, leaderOf, containersOf, name = 'leash', shell = bestShell() } = options;
  // The file's name must stay the same across versions: a new agent takes over from the previous watchdog through it.
  const file = join(directory, name);
  const holderFile = `${file}.holder`;
  let holder: ProcessIdentity | undefined;
  let deadline = 0;
  let held: readonly string[] = [];
  const linesOf = (subject: string): readonly string[] => {
    const [mark, leader] = [markOf(subject), leaderOf?.(subject)];
    const containers = (containersOf?.(subject) ?? []).map(containerLine);
    return [mark, ownerTag(mark), ...(leader === undefined ? [] : [leaderLine(leader)]), ...containers];
  };
  const start = (): ProcessIdentity => {
    const args = ['-c', RUN_SCRIPT, 'reknit-leash', file, shell];
    const env = { ...PLAIN_SHELL, ...RESERVED_HEAP, [SCRIPT_VARIABLE]: FENCING_SCRIPT };
    const started = runtime.processes.spawn({ command: shell, args, env, logFile: `${file}.log` }, () => {
      if (holder === started) holder = undefined;
    });
    return started;
  };
  /** An existing file may belong to the watchdog of the last agent, and stays as it is. */
  const reserve = (): void => {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    for (const path of [file, holderFile]) if (!statSync(path, { throwIfNoEntry: false })?.size) write(path, [NOBODY]);
  };
  return {
    reserve,
    hold: (subjects, until) => {
      reserve();
      if (subjects.length === 0) held = [];
      if (subjects.length === 0 && holder === undefined) return;
      const next = deadlineOf(until - runtime.clock.now());
      write(file, [...deadlineLines(next), ...subjects.flatMap(linesOf)]);
      // A watchdog whose deadline has passed may be about to exit, or may wait for a fork, so a new one takes over.
      if (deadline <= deadlineOf(0) && deadlineOf(0) < next) holder = undefined;
      deadline = next;
      held = subjects;
      holder ??= start();
    },
    refresh: () => {
      if (held.length > 0) attempt(() => write(file, [...deadlineLines(deadline), ...held.flatMap(linesOf)]));
    },
    hasKilled: (process) => attempt(() => isKilling(file, process) || hasLoggedKill(`${file}.log`, process)) === true,
    release: () => {
      if (holder !== undefined) runtime.processes.signal(holder, 'SIGKILL');
      holder = undefined;
      held = [];
      try {
        // The watchdog of an earlier agent exits when it reads either.
        if (statSync(holderFile, { throwIfNoEntry: false }) !== undefined) write(holderFile, [NOBODY]);
      } catch {
        rmSync(file, { force: true });
      }
    },
  };
}

const leaderLine = ({ pid, startTime }: ProcessIdentity): string => `leader=${pid}:${startTime}`;

const containerLine = ({ id = '-', label, host }: FencedContainer): string => `container=${id} ${label} ${host}`;

/** The watchdog writes its log only after it has searched all processes, which takes less than this. */
const SEARCH_SECONDS = 10;
/** The unit of a start time in /proc. */
const TICK_MS: Millis = 10;

function isKilling(file: string, process: ProcessIdentity): boolean {
  const [deadline, ...lines] = readFileSync(file, 'utf8').split('\n');
  const overdue = sinceBootMs() / 1000 - Number(`${deadline}.${/^hundredths=(\d+)/.exec(lines[0] ?? '')?.[1] ?? 0}`);
  return overdue >= 0 && overdue < SEARCH_SECONDS && lines.includes(leaderLine(process));
}

/** A log from before the start of the process is about an earlier one with its pid. */
function hasLoggedKill(log: string, { pid, startTime }: ProcessIdentity): boolean {
  const startedAt = Date.now() - sinceBootMs() + startTime * TICK_MS;
  if (statSync(log).mtimeMs <= startedAt) return false;
  return readFileSync(log, 'utf8').includes(`killed=${pid}\n`);
}

/** As a pid it names no watchdog, and as a deadline without instances it ends nothing. */
const NOBODY = '0';

/** It counts ticks since boot. */
const deadlineOf = (leftMs: Millis): number => Math.max(0, Math.floor((sinceBootMs() + leftMs) / TICK_MS));

/** The first line has the whole seconds, and the second line the rest. */
const deadlineLines = (ticks: number): readonly string[] => [
  `${Math.floor(ticks / 100)}`,
  `hundredths=${String(ticks % 100).padStart(2, '0')}`,
];

const write = (path: string, lines: readonly string[]): void => replaceSmallFile(path, `${lines.join('\n')}\n`, ' ');
