// Runs members of Reknit or etcd without an agent, so that only the caller kills, stops or starts them.

import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { appendFileSync, closeSync, fstatSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { clock, sleep } from '../platform.js';
import { freePortBlock } from './ports.js';

/** A flag without a value is left out. */
export type Flags = Readonly<Record<string, string | number | boolean | undefined>>;

export interface MembersOptions {
  /** The words before the flags. */
  readonly command: readonly string[];
  readonly flags?: Flags;
  /** It holds the data and the logs. The default is a new temporary one. */
  readonly directory?: string | undefined;
  readonly clientScheme?: 'http' | 'https';
  /** Where each member runs, if not on the loopback. A wrapper is the command that runs a program there. */
  readonly hosts?: readonly { readonly address: string; readonly wrapper: readonly string[] }[];
}

/** It ends a wait that would never end, and says nothing about speed. */
const WITHIN_MS = 180_000;
const LOOK_EVERY_MS = 20;
/** This many lines hold the message and the stack of an uncaught error. */
const LAST_LINES = 30;

/** These are killed when this process exits. */
const children = new Set<ChildProcess>();
function killChildren(): void {
  for (const child of children) child.kill('SIGKILL');
}

/** @param launcher the `reknit.mjs` or `main.js` of any build */
export const reknitNode = (launcher: string): readonly string[] => [process.execPath, resolve(launcher), 'node'];

export class Members {
  readonly options: MembersOptions;
  readonly directory: string;
  /** These make up `--initial-cluster`. */
  readonly members: Member[] = [];
  readonly #planned: Member[] = [];

  private constructor(options: MembersOptions) {
    this.options = options;
    this.directory = resolve(options.directory ?? join(tmpdir(), `reknit-members-${randomBytes(6).toString('hex')}`));
    mkdirSync(this.directory, { recursive: true, mode: 0o700 });
  }

  /** Gives the members n1, n2 and so on their ports, and starts none. */
  static async plan(size: number, options: MembersOptions): Promise<Members> {
    const cluster = new Members(options);
    while (cluster.members.length < size) cluster.members.push(await cluster.#plan({}));
    return cluster;
  }

  /** `host:port` of each member. */
  get endpoints(): string[] {
    return this.members.map(({ endpoint }) => endpoint);
  }

  named(name: string): Member {
    return this.#planned.find((member) => member.name === name)!;
  }

  /** Plans a member that joins when it is started. The caller announces it to the cluster. */
  planJoiner(): Promise<Member> {
    return this.#plan({ 'initial-cluster-state': 'existing' });
  }

  /** Plans a joiner, and lists it in `members`. */
  async add(): Promise<Member> {
    const member = await this.planJoiner();
    this.members.push(member);
    return member;
  }

  /** Starts them together, because none is ready without a majority. */
  async start(flags: Flags = {}): Promise<this> {
    await Promise.all(this.members.map((member) => member.start(flags)));
    return this;
  }

  async kill(): Promise<void> {
    await Promise.all(this.#planned.map((member) => member.kill()));
  }

  /** Kills them, and removes the directory. */
  async close(): Promise<void> {
    await this.kill();
    rmSync(this.directory, { recursive: true, force: true });
  }

  async #plan(flags: Flags): Promise<Member> {
    const port = await freePortBlock(3);
    const member = new Member(this, { index: this.#planned.length, port, flags });
    this.#planned.push(member);
    return member;
  }
}

export class Member {
  readonly name: string;
  readonly dataDirectory: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /** For a second listener. */
  readonly sparePort: number;
  readonly endpoint: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  /** The process of the latest start. */
  child: ChildProcess | undefined;
  exitCode: Promise<number | null> = Promise.resolve(null);
  readonly #cluster: Members;
  readonly #command: readonly string[];
  readonly #flags: Flags;
  #logOffset = 0;

  constructor(cluster: Members, { index, port, flags }: Readonly<{ index: number; port: number; flags: Flags }>) {
    const { command, hosts, clientScheme = 'http' } = cluster.options;
    const { address = '127.0.0.1', wrapper = [] } = hosts?.[index] ?? {};
    this.name = `n${index + 1}`;
    this.dataDirectory = join(cluster.directory, this.name);
    [this.clientPort, this.peerPort, this.sparePort] = [port, port + 1, port + 2];
    this.endpoint = `${address}:${port}`;
    this.clientUrl = `${clientScheme}://${this.endpoint}`;
    this.peerUrl = `http://${address}:${this.peerPort}`;
    this.#cluster = cluster;
    this.#command = [...wrapper, ...command];
    this.#flags = { ...cluster.options.flags, ...flags };
  }

  get isRunning(): boolean {
    return this.child !== undefined && children.has(this.child);
  }

  /** The log since the latest start. */
  get output(): string {
    return readFileSync(`${this.dataDirectory}.log`).subarray(this.#logOffset).toString();
  }

  get lastLines(): string {
    return this.output.trimEnd().split('\n').slice(-LAST_LINES).join('\n');
  }

  /** The flags that the restore of a snapshot takes too. */
  get restoreWords(): string[] {
    return wordsOf(this.#identity());
  }

  words(flags: Flags = {}): string[] {
    const urls = {
      'listen-client-urls': this.clientUrl,
      'advertise-client-urls': this.clientUrl,
      'listen-peer-urls': this.peerUrl,
    };
    return wordsOf({ ...this.#identity(), ...urls, ...this.#flags, ...flags });
  }

  start(flags: Flags = {}): Promise<this> {
    return this.spawn(this.words(flags)).ready();
  }

  /** Starts it with exactly these words, and does not wait. Its output goes to a file, so it never waits for this process. */
  spawn(words: readonly string[] = this.words(), variables: NodeJS.ProcessEnv = {}): this {
    const [program, ...rest] = [...this.#command, ...words];
    const log = openSync(`${this.dataDirectory}.log`, 'a');
    this.#logOffset = fstatSync(log).size;
    const env = { ...process.env, NOTIFY_SOCKET: undefined, ...variables };
    const child = spawn(program!, rest, { cwd: this.#cluster.directory, env, stdio: ['ignore', log, log] });
    closeSync(log);
    children.add(child);
    process.off('exit', killChildren).on('exit', killChildren);
    child.on('error', (error) => appendFileSync(`${this.dataDirectory}.log`, `${error.message}\n`));
    this.child = child.once('close', () => children.delete(child));
    this.exitCode = new Promise((done) => child.once('close', done));
    return this;
  }

  ready(): Promise<this> {
    return this.logged('ready to serve client requests');
  }

  /** Rejects with the end of the log if the process exits without this text. */
  async logged(text: string): Promise<this> {
    for (const end = clock.now() + WITHIN_MS; !this.output.includes(text); await sleep(LOOK_EVERY_MS))
      if (!this.isRunning || clock.now() > end)
        throw new Error(`${this.name} ${this.isRunning ? 'runs' : 'exited'} without logging "${text}":\n${this.lastLines}`);
    return this;
  }

  signal(signal: NodeJS.Signals): void {
    this.child?.kill(signal);
  }

  /** Resolves when the process is gone. */
  kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<number | null> {
    this.signal(signal);
    return this.exitCode;
  }

  erase(): void {
    rmSync(this.dataDirectory, { recursive: true, force: true });
  }

  #identity(): Flags {
    const peers = [...new Set([...this.#cluster.members, this])].map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
    return {
      name: this.name,
      'data-dir': this.dataDirectory,
      'initial-advertise-peer-urls': this.peerUrl,
      'initial-cluster': peers,
    };
  }
}

const wordsOf = (flags: Flags): string[] =>
  Object.entries(flags).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}=${value}`]));
