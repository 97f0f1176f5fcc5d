// Processes of this machine through /proc. A pid alone names nobody: every look compares the start time, so that a
// signal never reaches a later holder of the pid. Children get a session and files of their own and do not keep this
// process's event loop alive: it may end while they live on.
import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir, uptime } from 'node:os';
import { join } from 'node:path';
import {
  MARKER_DESCRIPTOR,
  type ProcessExit,
  type Processes,
  type ProcessIdentity,
  type ProcessState,
  type SpawnOptions,
} from '../processes.js';
import { isHiddenProcess, noteProcessOfThisBoot } from './hidden-processes.js';
import { nodePath, nodeProgram } from './own-node.js';
import { readProcessStatus, toProcessState } from './process-status.js';

/** The exit of a process that is not a child is polled for. With many of them the pause grows, so that an idle agent stays cheap. */
const WATCH_EVERY_MS_MIN = 20;
const WATCH_EVERY_MS_MAX = 250;
const WATCH_MS_EACH = 5;

export function createNodeProcesses(): Processes {
  return { self: ownIdentity(), spawn: spawnDetached, identify, state, signal, watch };
}

/** Returns why no agent can run here, and what works instead. Returns undefined on Linux with /proc. */
export function supervisionObstacle(): { readonly cause: string; readonly cure: string } | undefined {
  if (process.platform === 'linux' && identify(process.pid) !== undefined) return undefined;
  return {
    cause: 'the agent runs only on Linux with /proc',
    cure: 'here you can use the library, the commands demo, lab and simulate, and commands with --endpoints',
  };
}

/** Without /proc nobody compares the start time with the kernel's, so it only has to differ between two holders of the pid. */
const ownIdentity = (): ProcessIdentity =>
  identify(process.pid) ?? { pid: process.pid, startTime: Math.round(performance.timeOrigin) };

const isOtherUser = (ids: SpawnOptions['ids']): boolean => ids !== undefined && ids.uid !== process.geteuid?.();

function spawnDetached(options: SpawnOptions, onExit: (exit: ProcessExit) => void): ProcessIdentity {
  const given = options.descriptors ?? {};
  const output = given.output ?? openLog(options.logFile);
  const marker = options.markerFile === undefined ? undefined : openMarker(options.markerFile);
  const beyondStreams = marker === undefined ? [] : [...new Array<'ignore'>(MARKER_DESCRIPTOR - 3).fill('ignore'), marker];
  const input = options.input === undefined ? 'ignore' : openInput(options.input, options.ids);
  try {
    if (options.ids !== undefined) giveLog(output, options.logFile, options.ids);
    const child = spawn(options.command === nodePath() ? nodeProgram() : options.command, options.args, {
      argv0: options.command,
      detached: true,
      ...options.ids,
      ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
      stdio: [given.input ?? input, output, output, ...beyondStreams],
      env: { ...(!isOtherUser(options.ids) && process.env), ...options.env },
    });
    // The process need not read its input.
    child.stdin?.on('error', () => {}).end(options.input);
    return observe(child, options.command, onExit);
  } finally {
    if (given.output === undefined) fs.closeSync(output);
    if (marker !== undefined) fs.closeSync(marker);
    if (typeof input === 'number') fs.closeSync(input);
  }
}

/** A full disk must not prevent the start, so the output is discarded if its file cannot be created. */
function openLog(path: string): number {
  try {
    return fs.openSync(path, 'a', 0o600);
  } catch (error) {
    if (!['ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    return fs.openSync('/dev/null', 'a');
  }
}

/**
 * Uses a file without a name. Unlike the socket that Node.js calls a pipe, it can be opened as `/dev/stdin`, and outlives
 * this process.
 */
function openInput(text: string, ids: SpawnOptions['ids']): number | 'pipe' {
  const path = join(tmpdir(), `reknit-input-${randomUUID()}`);
  let input: number | undefined;
  try {
    input = fs.openSync(path, 'wx+', 0o600);
    fs.unlinkSync(path);
    if (ids !== undefined) fs.fchownSync(input, ids.uid, ids.gid);
    // A write at a position leaves the descriptor at the beginning.
    if (fs.writeSync(input, text, 0) === Buffer.byteLength(text)) return input;
  } catch {
    // A full disk must not prevent the start.
  }
  if (input !== undefined) fs.closeSync(input);
  return 'pipe';
}

/** It never follows a link, which the user could have made in order to be given somebody else's file. */
function giveLog(output: number, path: string, { uid, gid }: NonNullable<SpawnOptions['ids']>): void {
  try {
    const [opened, named] = [fs.fstatSync(output), fs.lstatSync(path)];
    if (named.isFile() && named.nlink === 1 && named.ino === opened.ino && named.dev === opened.dev)
      fs.fchownSync(output, uid, gid);
  } catch {
    // The process can still write through the descriptor.
  }
}

function openMarker(path: string): number | undefined {
  let marker: number | undefined;
  try {
    marker = fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_CREAT | fs.constants.O_EXCL, 0o600);
    fs.unlinkSync(path);
  } catch {
    // A full disk must not prevent the start.
  }
  return marker;
}

function observe(child: ChildProcess, command: string, onExit: (exit: ProcessExit) => void): ProcessIdentity {
  // The missing pid below reports the same failure. Without a listener this event would end our process.
  child.on('error', () => {});
  // Until its exit is reported, a child that ended stands in /proc as a zombie, unless it is hidden.
  const identity = child.pid === undefined ? undefined : (identify(child.pid) ?? identifyHiddenChild(child.pid));
  if (identity === undefined) throw new Error(`cannot start "${command}": not found, not executable, or no process left`);
  child.on('exit', (code, signalName) => {
    estimatedStarts.delete(identity.pid);
    // The signal that ended the child may be pending here too. Between two immediates the event loop reads its signals once more.
    setImmediate(() => setImmediate(onExit, { code: code ?? undefined, signal: signalName ?? undefined }));
  });
  child.unref();
  return identity;
}

function identify(pid: number): ProcessIdentity | undefined {
  const status = readProcessStatus(pid);
  const identity = status && { pid, startTime: status.startTime };
  if (identity !== undefined) noteProcessOfThisBoot(identity);
  return identity;
}

/** The children that were hidden at their start. Each keeps its estimate until its exit notice, even if it comes into view. */
const estimatedStarts: Map<number, number> = new Map();

function identifyHiddenChild(pid: number): ProcessIdentity {
  // It is a second early, so that none of its descendants seems to be older.
  const identity = { pid, startTime: Math.max(1, Math.floor((uptime() - 1) * 100)) };
  estimatedStarts.set(pid, identity.startTime);
  noteProcessOfThisBoot(identity);
  return identity;
}

function readState(identity: ProcessIdentity): ProcessState {
  const status = readProcessStatus(identity.pid);
  if (status === undefined) return isHiddenProcess(identity) ? 'running' : 'gone';
  if ((estimatedStarts.get(identity.pid) ?? status.startTime) !== identity.startTime) return 'gone';
  noteProcessOfThisBoot(identity);
  return toProcessState(status);
}

function state(identity: ProcessIdentity): ProcessState {
  const found = readState(identity);
  tellWatches(identity, found);
  return found;
}

function signal(identity: ProcessIdentity, name: NodeJS.Signals): boolean {
  if (state(identity) === 'gone') return false;
  try {
    return process.kill(identity.pid, name);
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ESRCH') return false;
    throw error;
  }
}

interface Watch {
  readonly identity: ProcessIdentity;
  readonly onGone: () => void;
  /** Its state has been read since the last poll, so the next poll can skip it. */
  wasRead: boolean;
}

const watches: Set<Watch> = new Set();
let nextPoll: NodeJS.Timeout | undefined;

function watch(identity: ProcessIdentity, onGone: () => void): () => void {
  let notice: NodeJS.Immediate | undefined;
  const notify = (): void => {
    // Pending signals are handled first: the one that ended it may have been sent to this process too.
    notice = setImmediate(onGone);
  };
  const entry = { identity, onGone: notify, wasRead: false };
  watches.add(entry);
  if (nextPoll === undefined) nextPoll = setTimeout(poll, WATCH_EVERY_MS_MIN).unref();
  return () => {
    watches.delete(entry);
    clearImmediate(notice);
  };
}

function tellWatches({ pid, startTime }: ProcessIdentity, found: ProcessState): void {
  for (const entry of watches) {
    if (entry.identity.pid !== pid || entry.identity.startTime !== startTime) continue;
    entry.wasRead = true;
    if (found === 'gone' && watches.delete(entry)) entry.onGone();
  }
}

function poll(): void {
  for (const entry of watches) {
    if (!entry.wasRead) state(entry.identity);
    entry.wasRead = false;
  }
  const pauseMs = Math.min(Math.max(watches.size * WATCH_MS_EACH, WATCH_EVERY_MS_MIN), WATCH_EVERY_MS_MAX);
  nextPoll = watches.size === 0 ? undefined : setTimeout(poll, pauseMs).unref();
}
