// Loads a snapshot into a server without a TCP port. It is a disconnected replica, so it keeps the keys that have expired since.
import { spawn } from 'node:child_process';
import { connect } from 'node:net';
import { freemem, setPriority } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { BackupError } from '@reknit/backup/files';
import { attempt, type Millis } from '@reknit/base';
import type { Launch } from '@reknit/launch';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { Call } from '@reknit/model';
import { replicaCommand } from '../command.js';
import { SNAPSHOT } from '../data-directory.js';
import { memoryNeededBy } from '../data-files.js';
import { NO_UPSTREAM, type RedisSettings, textsOf } from '../settings.js';

const SOCKET = 'redis.sock';
const LOOK_EVERY_MS: Millis = 50;
const ANSWER_WITHIN_MS: Millis = 5000;
const OUTPUT_MAX = 4000;
const NICENESS = 10;
/** The allocator needs more than the server counts. */
const MEMORY_FACTOR = 1.25;
/** If memory runs out after all, the kernel kills this server and not the database. */
const FIRST_TO_GO = ['--oom-score-adj', 'absolute', '--oom-score-adj-values', '1000', '1000', '1000'];

export interface Scratch {
  readonly directory: string;
  readonly settings: RedisSettings;
  readonly launch: Launch['options'];
}

/** The command of a server that reads the snapshot in the directory, and writes nothing. */
export function serverCommand({ directory, settings, launch }: Scratch): readonly string[] {
  const needed = ['databases', 'loadmodule'].flatMap((name) =>
    textsOf(settings.settings, name).flatMap((line) => [`--${name}`, ...line.trim().split(/\s+/)]),
  );
  const [program = ''] = replicaCommand(settings, launch.cwd);
  return [program, '--dir', directory, '--port', '0', '--unixsocket', SOCKET, '--save', '', ...needed];
}

export async function whyNoMemory(directory: string): Promise<string | undefined> {
  const needed = (await memoryNeededBy(join(directory, SNAPSHOT))) * MEMORY_FACTOR;
  const free = freemem();
  if (needed <= free) return undefined;
  return `a test restore needs ${Math.ceil(needed / 1e6)} MB of memory, and ${Math.floor(free / 1e6)} MB are free: add memory to one host`;
}

/** Returns whether the snapshot has the key. @throws BackupError if no server can load it */
export async function loadAndFind(scratch: Scratch, key: string, call: Call): Promise<boolean> {
  const { directory, launch } = scratch;
  const [program = '', ...args] = serverCommand(scratch);
  // The path of a socket is limited to 107 bytes, and one through the directory's descriptor is short.
  const handle = await fs.promises.open(directory);
  const server = spawn(program, [...args, '--replicaof', ...NO_UPSTREAM, '--enable-debug-command', 'yes', ...FIRST_TO_GO], {
    ...launch.ids,
    cwd: launch.cwd,
    env: { PATH: process.env.PATH, ...launch.env },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  let failure: Error | undefined;
  for (const stream of [server.stdout, server.stderr])
    stream.on('data', (bytes) => (output = `${output}${bytes}`.slice(-OUTPUT_MAX)));
  const exited = new Promise<Error>((resolve) => {
    server.on('error', (error) =>
      resolve(new BackupError('bad-setting', `${error.message}: install the server, or correct  bin:`)),
    );
    server.on('close', (code, signal) => resolve(explainExit(output, signal ?? `code ${code}`)));
  }).then((error) => (failure = error));
  attempt(() => server.pid !== undefined && setPriority(server.pid, NICENESS));
  call.onProgress('loading the snapshot into a scratch server');
  try {
    const socket = `/proc/self/fd/${handle.fd}/${SOCKET}`;
    for (; failure === undefined && !call.signal.aborted; await sleep(LOOK_EVERY_MS)) {
      // Unlike GET, this command also finds a key that has expired.
      const answer = (await ask(socket, 'DBSIZE')).startsWith(':') ? await ask(socket, `DEBUG OBJECT ${key}`) : '';
      if (answer !== '') return !answer.startsWith('-');
    }
    throw failure ?? new Error('the test restore was cancelled');
  } finally {
    server.kill('SIGKILL');
    await Promise.all([exited, handle.close()]);
  }
}

function explainExit(output: string, exit: string): Error {
  const lines = output.trim().split('\n');
  const find = (pattern: RegExp): string | undefined => lines.find((line) => pattern.test(line))?.replace(/^.*? # /, '');
  const ofHost = find(/ # .*(RDB format version|Wrong signature|module|configured to handle more)/i);
  if (ofHost !== undefined)
    return new BackupError(
      'bad-setting',
      `the server cannot load the snapshot (${ofHost}): use the version, the modules and the settings that wrote it`,
    );
  const ofData = /out of memory|failed allocating/i.test(output) ? undefined : find(/ # .*(RDB|loading (the )?DB)/);
  return ofData === undefined
    ? new Error(`the scratch server has exited with ${exit} (${lines.at(-1)}): check the memory and the settings`)
    : new BackupError('damaged', `the server cannot load the snapshot (${ofData}): take a new one`);
}

/** Returns the beginning of the answer, or nothing if the server is not there yet. */
function ask(path: string, command: string): Promise<string> {
  const socket = connect({ path, timeout: ANSWER_WITHIN_MS }, () => socket.write(`${command}\r\n`));
  return new Promise<string>((resolve) => {
    socket.on('data', (bytes) => resolve(bytes.toString()));
    for (const event of ['error', 'close', 'timeout']) socket.on(event, () => resolve(''));
  }).finally(() => socket.destroy());
}
