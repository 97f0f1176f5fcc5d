// Serves the other hosts, if the fleet has `remoteCommands`. A call goes to `dispatch`. Arguments, which a command with `--host` and the
// dashboard of an older agent send, start `reknit` as if they were typed here, so that it checks programs and files on this machine.
import { type ChildProcess, spawn } from 'node:child_process';
import type { Readable } from 'node:stream';
import { type ClusterSecret, messageOf } from '@reknit/base';
import type { Runtime, Session, SessionHandlers, Timer } from '@reknit/runtime';
import type { Dispatch } from '../commands/entry.js';
import type { KnownNames } from '../desired/instance-names.js';
import { NONCE_BYTES } from '../gossip/seal.js';
import { Channel, type Message, NAMES_MARK, ORIGIN_VARIABLE } from './channel.js';

export interface CommandServerOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'random' | 'log'>;
  readonly secret: ClusterSecret;
  readonly dispatch: Dispatch;
  /** With this it refuses all sessions but those that ask for `names`. */
  readonly takesNoCommands?: boolean;
  readonly names: () => Promise<KnownNames>;
  readonly dataDir: string;
  readonly host: string;
  /** The program and the arguments that start `reknit`. */
  readonly reknit: readonly [string, ...string[]];
}

export interface CommandServer {
  /** Takes a session over after its first frame, or returns undefined to have it ended. */
  readonly accept: (session: Session, opening: Uint8Array) => SessionHandlers | undefined;
  /** The outcome of a `down` reaches its caller only through this agent, so the agent exits after that. */
  readonly afterDown: (exit: () => void) => void;
}

/** These ask or direct the agent. Commands that start agents, or that write or restore data, are only run where they are typed. */
const SERVED: ReadonlySet<string> = new Set([
  ...['status', 'why', 'incidents', 'incident', 'logs', 'history', 'bundle', 'pages'],
  ...['apply', 'scale', 'rollback', 'restart', 'reload', 'repair', 'recreate', 'replace', 'stop', 'start'],
  ...['pause', 'resume', 'mode', 'approve', 'reject', 'ack', 'down', 'switchover'],
]);
/** These only direct the agent too. The flag comes first, where it cannot be the value of another one. */
const isForDatabase = (words: readonly string[]): boolean =>
  (words[0] === 'backup' || words[0] === 'restore') && words[words[0] === 'backup' ? 2 : 1]?.startsWith('--component=') === true;
/** Each is a process, and this is enough for the operators of a fleet. */
const RUNNING_MAX = 16;
const REQUEST_WITHIN_MS = 5000;
/** With more output on its way, the command waits for the caller. */
const BUFFERED_BYTES_MAX = 1024 * 1024;
const DRAIN_POLL_MS = 50;
/** A `down` that was typed on this host at the same time waits 30 s for the agent to exit. */
const DOWN_TOLD_WITHIN_MS = 20_000;

export function commandServer(options: CommandServerOptions): CommandServer {
  const { clock } = options.runtime;
  const running = new Set<ChildProcess>();
  const downs = new Set<Session>();
  const afterDown = (exit: () => void, deadline: number): void => {
    if (downs.size === 0 || clock.now() >= deadline) exit();
    else clock.after(DRAIN_POLL_MS, () => afterDown(exit, deadline));
  };
  return {
    accept: (session, opening) => {
      const asksForNames = opening[NONCE_BYTES] === NAMES_MARK;
      if (!asksForNames && options.takesNoCommands === true) return undefined;
      const served = asksForNames ? { ...options, takesNoCommands: true, dispatch: options.names } : options;
      return new PeerSession(served, { running, downs }, session, opening.slice(0, NONCE_BYTES));
    },
    afterDown: (exit) => afterDown(exit, clock.now() + DOWN_TOLD_WITHIN_MS),
  };
}

interface UnderWay {
  readonly running: Set<ChildProcess>;
  /** The open sessions whose command is `down`. */
  readonly downs: Set<Session>;
}

class PeerSession implements SessionHandlers {
  readonly #options: CommandServerOptions;
  readonly #running: Set<ChildProcess>;
  readonly #downs: Set<Session>;
  readonly #session: Session;
  readonly #channel: Channel;
  readonly #deadline: Timer;
  #child: ChildProcess | undefined;
  #hasRequest = false;
  #isClosed = false;

  constructor(options: CommandServerOptions, { running, downs }: UnderWay, session: Session, dialler: Uint8Array) {
    const { clock, random } = options.runtime;
    const listener = random.bytes(NONCE_BYTES);
    this.#options = options;
    this.#running = running;
    this.#downs = downs;
    this.#session = session;
    this.#channel = new Channel(session, { clock, secret: options.secret }, { dialler, listener }, 'listener');
    this.#deadline = clock.after(REQUEST_WITHIN_MS, () => session.close());
    session.send([listener]);
    this.#channel.send({ kind: 'ready', takesCalls: true });
  }

  onFrame(frame: Uint8Array): void {
    const message = this.#channel.open(frame);
    if (message?.kind === 'alive') return;
    if (this.#hasRequest || (message?.kind !== 'run' && message?.kind !== 'call')) return this.#session.close();
    this.#hasRequest = true;
    this.#deadline.cancel();
    if (message.kind === 'run') return this.#options.takesNoCommands === true ? this.#session.close() : this.#run(message);
    this.#options.dispatch(message.command, 'peer').then(
      (result) => this.#channel.send({ kind: 'result', result }),
      (error: unknown) => this.#channel.send({ kind: 'error', text: messageOf(error) }),
    );
  }

  /** Like Ctrl-C, this ends only the command. The agent goes on with what it was asked to do. */
  onClose(): void {
    this.#isClosed = true;
    this.#downs.delete(this.#session);
    this.#deadline.cancel();
    this.#channel.end();
    this.#child?.kill();
  }

  #run({ words, origin }: Extract<Message, { readonly kind: 'run' }>): void {
    const { runtime, dataDir, host, reknit } = this.#options;
    const [name = ''] = words;
    if (!SERVED.has(name) && !isForDatabase(words))
      return this.#refuse(`${host} does not run "${name}" for another host; type it there`);
    if (this.#running.size >= RUNNING_MAX) return this.#refuse(`${host} runs ${RUNNING_MAX} commands already; try again later`);
    runtime.log.log('info', `runs "reknit ${name}" for ${origin.by}`, { from: this.#session.remoteAddress });
    if (name === 'down') this.#downs.add(this.#session);
    try {
      const env = { ...process.env, [ORIGIN_VARIABLE]: JSON.stringify(origin) };
      const args = [...reknit.slice(1), ...words, `--data=${dataDir}`, `--host=${host}`];
      this.#watch(spawn(reknit[0], args, { env, stdio: ['ignore', 'pipe', 'pipe'] }));
    } catch (error) {
      this.#refuse(`${host} cannot run the command: ${messageOf(error)}`);
    }
  }

  #watch(child: ChildProcess): void {
    this.#child = child;
    this.#running.add(child);
    child.on('error', (error) => this.#refuse(`${this.#options.host} cannot run the command: ${error.message}`));
    child.once('close', (code) => {
      this.#running.delete(child);
      this.#exit(code ?? 1);
    });
    for (const name of ['stdout', 'stderr'] as const) if (child[name]) this.#relay(name, child[name]);
  }

  #relay(name: 'stdout' | 'stderr', stream: Readable): void {
    const resumeOnceSent = (): void => {
      if (this.#isClosed || this.#session.bufferedBytes <= BUFFERED_BYTES_MAX) return void stream.resume();
      stream.pause();
      this.#options.runtime.clock.after(DRAIN_POLL_MS, resumeOnceSent);
    };
    stream.setEncoding('utf8').on('data', (text: string) => {
      this.#channel.send({ kind: 'output', stream: name, text });
      resumeOnceSent();
    });
  }

  #refuse(reason: string): void {
    this.#channel.send({ kind: 'output', stream: 'stderr', text: `reknit: ${reason}\n` });
    this.#exit(1);
  }

  /** The caller closes the session. Closing it here could reset the connection before the last frames are read. */
  #exit(code: number): void {
    this.#channel.send({ kind: 'exit', code });
  }
}
