// Runs a program of the backup as the server's user. Unlike `Tools.run` it works beside other tools, and it ends with the agent.

import { spawn } from 'node:child_process';
import { attempt, formatDuration, type Millis } from '@reknit/base';
import { KILL_GRACE_MS } from '@reknit/linux';
import type { Call } from '@reknit/model';
import { NoAnswer } from '../session.js';
import type { Site } from '../site.js';

const TAIL_CHARACTERS = 16_384;
const LOOK_EVERY_MS: Millis = 50;
/** A place that does not answer a question within this time counts as away. */
const ANSWER_MS: Millis = 60_000;
/** The time of long work grows with the data, so only its silence is limited. */
export const LONG_SILENCE_MS: Millis = 60 * 60_000;

/** The shell signals its process group when its input closes, which also happens when the agent is killed. */
const supervising = (signal: string): string => `cd "$0" || exit 126; umask 077; trap : QUIT; exec 3<&0 </dev/null
{ read -r _ <&3; kill -s ${signal} 0; } >/dev/null 2>&1 &
"$@" 3<&-; code=$?; kill -s KILL $! 2>/dev/null; wait 2>/dev/null; exit $code`;

export interface Job {
  readonly site: Site;
  readonly call: Call;
}

export interface ProgramOptions {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly silenceMs?: Millis;
  /** A server needs QUIT, to stop its children and release its shared memory. */
  readonly stopSignal?: 'KILL' | 'QUIT';
  /** With it, only the end of the output is returned. */
  readonly onOutput?: (text: string, stream: 'output' | 'errors') => void;
}

export interface Exit {
  readonly code: number | null;
  readonly output: string;
  readonly errors: string;
}

/** @throws NoAnswer if it was silent for too long */
export function runProgram({ site, call }: Job, words: readonly string[], options: ProgramOptions = {}): Promise<Exit> {
  const { cwd = '/', env, silenceMs = ANSWER_MS, stopSignal = 'KILL', onOutput } = options;
  return new Promise((resolve, reject) => {
    if (call.signal.aborted) throw new Error('the call was cancelled');
    const child = spawn('/bin/sh', ['-c', supervising(stopSignal), cwd, ...words], {
      ...site.layout.ids,
      cwd: '/',
      detached: true,
      env: { PATH: `${process.env.PATH}:/usr/bin:/bin`, LC_MESSAGES: 'C', ...env },
    }).on('error', reject);
    if (child.pid === undefined) return;
    const said = { output: '', errors: '' };
    let heardAt = performance.now();
    let stop: { readonly at: Millis; readonly error: Error } | undefined;
    const watch = setInterval(() => {
      const at = performance.now();
      if (call.signal.aborted) stop ??= { at, error: new Error('the call was cancelled') };
      if (at - heardAt > silenceMs) stop ??= { at, error: new NoAnswer(`no answer within ${formatDuration(silenceMs)}`) };
      if (stop === undefined) return;
      child.stdin.destroy();
      if (at - stop.at < KILL_GRACE_MS) return;
      // A process that waits for a hanging share may never exit.
      attempt(() => process.kill(-child.pid!, 'SIGKILL'));
      clearInterval(watch);
      reject(stop.error);
    }, LOOK_EVERY_MS);
    const collect = (name: keyof typeof said) => (text: string) => {
      heardAt = performance.now();
      said[name] += text;
      if (onOutput !== undefined) said[name] = said[name].slice(-TAIL_CHARACTERS);
      onOutput?.(text, name);
    };
    child.stdout.setEncoding('utf8').on('data', collect('output'));
    child.stderr.setEncoding('utf8').on('data', collect('errors'));
    child.stdin.on('error', () => undefined);
    child.on('close', (code) => {
      clearInterval(watch);
      if (stop === undefined) resolve({ code, ...said });
      else reject(stop.error);
    });
  });
}

/** Returns an `onOutput` that passes each complete piece of the standard output on, so that none has to be kept. */
export function splitOutput(separator: RegExp, onPiece: (piece: string) => void): NonNullable<ProgramOptions['onOutput']> {
  let rest = '';
  return (text, stream) => {
    if (stream === 'errors') return;
    const pieces = (rest + text).split(separator);
    rest = pieces.pop()!.slice(0, TAIL_CHARACTERS);
    for (const piece of pieces) onPiece(piece);
  };
}

/** Returns a job that is cancelled with this one, or on its own. */
export function cancellable({ site, call }: Job): Job & { readonly cancel: () => void } {
  const own = new AbortController();
  const signal: Call['signal'] = {
    get aborted() {
      return call.signal.aborted || own.signal.aborted;
    },
    addEventListener(type, listener) {
      for (const each of [call.signal, own.signal]) each.addEventListener(type, listener);
    },
  };
  return { site, call: { ...call, signal }, cancel: () => own.abort() };
}
