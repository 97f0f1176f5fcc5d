// Runs scripts as root on a machine, through the system's ssh and sudo. The user's configuration decides about keys, jump hosts and
// host keys. Other users can read a script in the list of processes, so files and passwords travel on standard input.
import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { shellWord } from '@reknit/base';
import { invalidError, systemReason } from '../common/operation-error.js';
import type { Machine } from '../machines/settings.js';
import { HostError } from './host-error.js';

export interface Login {
  readonly user?: string | undefined;
  /** A file in place of ~/.ssh/config. */
  readonly sshConfig?: string | undefined;
}

/** It is absent without a terminal, and ssh then asks nothing either. */
export type AskPassword = ((prompt: string) => Promise<string>) | undefined;

export interface Ended {
  readonly code: number;
  readonly output: string;
  readonly errors: string;
}

export type OnLine = (stream: 'stdout' | 'stderr', line: string) => void;

export interface RunOptions {
  /** The script is ended when this process ends, and only its last lines are kept. */
  readonly isEndless?: boolean;
  readonly input?: Readable | Uint8Array | string | undefined;
  readonly onLine?: OnLine | undefined;
}

/** ssh exits with this code for its own failures. */
const SSH_FAILED = 255;
/** What a login script prints comes before this line. */
const BEGIN = 'reknit: begin of output';
const OPTIONS = ['ConnectTimeout=20', 'ServerAliveInterval=15', 'ClearAllForwardings=yes', 'RemoteCommand=none'];
const HEARTBEAT_MS = 15_000;
const LAST_LINES = 10;

/** The last command of a script for `hold`. It also exits if the operator's machine goes silent. */
export const UNTIL_RELEASED: string = 'while [ -n "$(timeout 120 head -c 1)" ]; do :; done';

/** The connections of one command. Each machine gets one, so a passphrase or a second factor is asked for once. */
export class Ssh implements Disposable {
  /** The path of a socket has about 100 bytes at most, which TMPDIR may use up. OpenSSH for Windows shares no connections. */
  readonly #sockets: string | undefined = process.platform === 'win32' ? undefined : mkdtempSync('/tmp/reknit-ssh-');
  readonly #opened: (readonly string[])[] = [];
  readonly #flags: readonly string[];
  readonly #askPassword: AskPassword;
  #lastPassword: string | undefined;
  #lastLogin: Promise<unknown> = Promise.resolve();

  constructor({ user, sshConfig }: Login, askPassword: AskPassword) {
    const options = [...OPTIONS, ...(askPassword === undefined ? ['BatchMode=yes'] : [])].map((option) => `-o${option}`);
    this.#flags = ['-T', ...options, ...(user ? ['-l', user] : []), ...(sshConfig ? ['-F', sshConfig] : [])];
    this.#askPassword = askPassword;
    process.once('exit', this[Symbol.dispose]);
  }

  /** With a terminal, on which ssh and sudo may ask, the logins take turns. @throws OperationError */
  connect(machine: Machine): Promise<RemoteShell> {
    if (this.#askPassword === undefined) return this.#logIn(machine);
    const login = this.#lastLogin.then(() => this.#logIn(machine));
    this.#lastLogin = login.catch(() => undefined);
    return login;
  }

  async #logIn(machine: Machine): Promise<RemoteShell> {
    const socket = this.#sockets && join(this.#sockets, `${this.#opened.length}`);
    const sharing = socket === undefined ? [] : ['-oControlMaster=auto', '-oControlPersist=120', `-oControlPath=${socket}`];
    const words = [...this.#flags, ...sharing, this.#destinationOf(machine)];
    if (socket !== undefined) this.#opened.push(words);
    const plain = new RemoteShell(machine.name, words, '');
    const [uid, user] = (await plain.run('log in', 'id -u; id -un')).split('\n');
    return uid === '0' ? plain : await this.#withSudo(machine.name, words, user!);
  }

  readonly [Symbol.dispose] = (): void => {
    process.off('exit', this[Symbol.dispose]);
    for (const words of this.#opened) spawnSync('ssh', ['-O', 'exit', ...words], { stdio: 'ignore' });
    if (this.#sockets !== undefined) rmSync(this.#sockets, { recursive: true, force: true });
  };

  /** The name serves if the user's configuration gives it a HostName, and otherwise the address. */
  #destinationOf({ name, address }: Machine): string {
    const { error, stdout } = spawnSync('ssh', [...this.#flags, '-G', name], { encoding: 'utf8' });
    if (error !== undefined) throw invalidError(`cannot run ssh: ${systemReason(error)}`, "install OpenSSH's client");
    // ssh reads a name such as 1 as the address 0.0.0.1.
    const [, configured = name] = /^hostname (?!0\.)(\S+)/m.exec(stdout) ?? [];
    return configured === name ? address : name;
  }

  async #withSudo(name: string, words: readonly string[], user: string): Promise<RemoteShell> {
    const withPassword = (password: string): RemoteShell => new RemoteShell(name, words, "sudo -H -k -S -p ''", password);
    let shell = new RemoteShell(name, words, 'sudo -H -n');
    let ended = await shell.attempt('true');
    if (ended.code === 1 && this.#lastPassword !== undefined) {
      shell = withPassword(this.#lastPassword);
      ended = await shell.attempt('true');
    }
    if (ended.code === 1 && this.#askPassword !== undefined) {
      this.#lastPassword = await this.#askPassword(`[sudo] password for ${user} on ${name}: `);
      shell = withPassword(this.#lastPassword);
      ended = await shell.attempt('true');
    }
    if (ended.code === 0) return shell;
    throw new HostError(
      name,
      `${user} cannot become root (${failureOf(ended)})`,
      'name root or a user who has sudo with  reknit install --user NAME ; a password for sudo needs a terminal',
    );
  }
}

export class RemoteShell {
  readonly #name: string;
  readonly #words: readonly string[];
  readonly #sudo: string;
  readonly #password: string | undefined;

  constructor(name: string, words: readonly string[], sudo: string, password?: string) {
    this.#name = name;
    this.#words = words;
    this.#sudo = sudo;
    this.#password = password;
  }

  /** The script exits at its first failed command. @throws OperationError only if ssh itself fails */
  async attempt(script: string, { input = '', onLine, isEndless }: RunOptions = {}): Promise<Ended> {
    if (isEndless) return await this.#runEndless(script, onLine);
    const child = this.#spawn(script);
    if (input instanceof Readable) input.once('error', () => child.stdin.end()).pipe(child.stdin);
    else child.stdin.end(input);
    return await this.#follow(child, onLine);
  }

  /** @param purpose follows "cannot" in the error @returns the output @throws OperationError */
  async run(purpose: string, script: string, options?: RunOptions): Promise<string> {
    return this.#outputOf(purpose, await this.attempt(script, options));
  }

  /** Resolves at the script's first line of output. Disposing closes its input, and waits for its exit. @throws OperationError */
  async hold(purpose: string, script: string): Promise<AsyncDisposable> {
    const child = this.#spawn(script);
    const heartbeat = setInterval(() => child.stdin.write('.'), HEARTBEAT_MS);
    let ended: Promise<unknown>;
    await new Promise((resolve, reject) => {
      ended = this.#follow(child, (stream, line) => stream === 'stdout' && resolve(line))
        .then((end) => resolve(this.#outputOf(purpose, end)))
        .catch(reject)
        .finally(() => clearInterval(heartbeat));
    });
    return {
      async [Symbol.asyncDispose](): Promise<void> {
        child.stdin.end();
        await ended;
      },
    };
  }

  /** Connects the input and the output of the child with `host:port`, as the machine reaches that. */
  dial(address: string): ChildProcessWithoutNullStreams {
    return spawn('ssh', ['-W', address, ...this.#words]);
  }

  /** Without a terminal sshd sends no signal, so the script watches its input. */
  #runEndless(script: string, onLine: OnLine | undefined): Promise<Ended> {
    const child = this.#spawn(`exec 3<&0; (${UNTIL_RELEASED}; kill $$) <&3 >/dev/null 2>&1 &\n${script}`);
    const heartbeat = setInterval(() => child.stdin.write('.'), HEARTBEAT_MS);
    return this.#follow(child, onLine, LAST_LINES).finally(() => clearInterval(heartbeat));
  }

  #outputOf(purpose: string, ended: Ended): string {
    if (ended.code === 0) return ended.output;
    throw new HostError(this.#name, `cannot ${purpose}: ${failureOf(ended)}`, 'run this again when that is resolved');
  }

  #spawn(script: string): ChildProcessWithoutNullStreams {
    const command = `${this.#sudo} ${inAnyShell(`echo; echo ${BEGIN}; cd /; umask 077\n${script}`)}`;
    const child = spawn('ssh', [...this.#words, command]);
    // A script that exits without reading its input reports by its exit code.
    child.stdin.on('error', () => undefined);
    if (this.#password !== undefined) child.stdin.write(`${this.#password}\n`);
    return child;
  }

  async #follow(
    child: ChildProcessWithoutNullStreams,
    onLine: OnLine | undefined,
    kept = Number.POSITIVE_INFINITY,
  ): Promise<Ended> {
    const lines: Record<'stdout' | 'stderr', string[]> = { stdout: [], stderr: [] };
    const take: OnLine = (stream, line) => {
      if (lines[stream].push(line) > kept) lines[stream].shift();
      onLine?.(stream, line);
    };
    let hasBegun = false;
    createInterface(child.stderr).on('line', (line) => take('stderr', line));
    createInterface(child.stdout).on('line', (line) => {
      if (hasBegun) take('stdout', line);
      hasBegun ||= line === BEGIN;
    });
    const code = await new Promise<number | null>((resolve, reject) => child.once('close', resolve).once('error', reject));
    const ended = { code: code ?? SSH_FAILED, output: lines.stdout.join('\n'), errors: lines.stderr.join('\n') };
    if (ended.code !== SSH_FAILED) return ended;
    throw new HostError(
      this.#name,
      `ssh has failed (${failureOf({ ...ended, output: 'the connection was lost' }, 2)})`,
      `make  ${loginCommand(this.#words)}  work, and run this again`,
      'unreachable',
    );
  }
}

/**
 * sshd hands a command to the user's login shell. Within single quotes fish reads backslashes, and tcsh exclamation marks and the ends
 * of lines. Those travel in octal, which leaves the script readable in the log of sudo.
 */
export function inAnyShell(script: string): string {
  const escaped = script.replace(/[\\'!\n]/g, (character) => `\\${character.charCodeAt(0).toString(8).padStart(4, '0')}`);
  return `sh -ec 'eval "$(printf %b "$1")"' sh '${escaped}'`;
}

/** The same login as an operator would type it. */
const loginCommand = (words: readonly string[]): string =>
  ['ssh', ...words.filter((word) => !/^-[To]/.test(word))].map(shellWord).join(' ');

/** The last lines of a failed script, as one. */
export const failureOf = ({ code, errors, output }: Ended, lines: number = 6): string =>
  (errors.replace(/^warning: .*$/gm, '').trim() || output.trim() || `exit code ${code}`)
    .replace(/^reknit: /gm, '')
    .split(/\s*\n\s*/)
    .slice(-lines)
    .join(' ');
