// Serves the other hosts, if the fleet has `remoteCommands`. Their commands go to `dispatch`, as those of the control socket do.
import type { Readable } from 'node:stream';
import { type ClusterSecret, messageOf } from '@reknit/base';
import type { Runtime, Session, SessionHandlers, Timer } from '@reknit/runtime';
import { type CommandSession, type CommandTarget, openSession } from '../commands/session.js';
import type { FromAgent } from '../control-protocol.js';
import type { KnownNames } from '../desired/instance-names.js';
import { NONCE_BYTES } from '../gossip/seal.js';
import { startWithArguments } from './arguments.js';
import { Channel, type Message, NAMES_MARK } from './channel.js';
import { type Job, type JobOptions, startTask } from './jobs.js';

export interface CommandServerOptions extends CommandTarget, JobOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'random' | 'log'>;
  readonly secret: ClusterSecret;
  /** With this it refuses all sessions but those that ask for `names`. */
  readonly takesNoCommands?: boolean;
  readonly names: () => Promise<KnownNames>;
}

export interface CommandServer {
  /** Takes a session over after its first frame, or returns undefined to have it ended. */
  readonly accept: (session: Session, opening: Uint8Array) => SessionHandlers | undefined;
  /** The outcome of a `down` reaches its caller only through this agent, so the agent exits after that. */
  readonly afterDown: (exit: () => void) => void;
}

/** Each job is a thread or a process, and this is enough for the operators of a fleet. */
const RUNNING_MAX = 16;
const REQUEST_WITHIN_MS = 5000;
/** With more output on its way, a job waits for the caller, and a subscriber is dropped. */
const BUFFERED_BYTES_MAX = 1024 * 1024;
const DRAIN_POLL_MS = 50;
/** A `down` that was typed on this host at the same time waits 30 s for the agent to exit. */
const DOWN_TOLD_WITHIN_MS = 20_000;
const NO_EVENTS: CommandTarget['events'] = { follow: () => () => undefined };

export function commandServer(options: CommandServerOptions): CommandServer {
  const { clock } = options.runtime;
  const running = new Set<Job>();
  const downs = new Set<Session>();
  const afterDown = (exit: () => void, deadline: number): void => {
    if (downs.size === 0 || clock.now() >= deadline) exit();
    else clock.after(DRAIN_POLL_MS, () => afterDown(exit, deadline));
  };
  return {
    accept: (session, opening) => {
      const asksForNames = opening[NONCE_BYTES] === NAMES_MARK;
      if (!asksForNames && options.takesNoCommands === true) return undefined;
      const served = asksForNames ? { ...options, takesNoCommands: true, dispatch: options.names, events: NO_EVENTS } : options;
      return new PeerSession(served, { running, downs }, session, opening.slice(0, NONCE_BYTES));
    },
    afterDown: (exit) => afterDown(exit, clock.now() + DOWN_TOLD_WITHIN_MS),
  };
}

interface UnderWay {
  readonly running: Set<Job>;
  /** The open sessions whose command is `down`. */
  readonly downs: Set<Session>;
}

class PeerSession implements SessionHandlers {
  readonly #options: CommandServerOptions;
  readonly #running: Set<Job>;
  readonly #downs: Set<Session>;
  readonly #session: Session;
  readonly #channel: Channel;
  readonly #deadline: Timer;
  readonly #commands: CommandSession;
  #job: Job | undefined;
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
    this.#commands = openSession(
      options,
      'peer',
      (answer) => this.#answer(answer),
      (task) => this.#runJob(() => startTask(task, options)),
    );
    session.send([listener]);
    this.#channel.send({ kind: 'ready', takesCalls: true });
  }

  onFrame(frame: Uint8Array): void {
    const message = this.#channel.open(frame);
    if (message?.kind === 'alive') return;
    this.#deadline.cancel();
    if (message?.kind === 'run' && this.#options.takesNoCommands !== true) return void this.#run(message);
    if (message?.kind !== 'call') return this.#session.close();
    if (Object(message.command).kind === 'stop-all' && this.#options.takesNoCommands !== true) this.#downs.add(this.#session);
    void this.#commands.answer(message.id ?? 1, message.command);
  }

  /** Like Ctrl-C, this ends only the command. The agent goes on with what it was asked to do. */
  onClose(): void {
    this.#isClosed = true;
    this.#downs.delete(this.#session);
    this.#deadline.cancel();
    this.#channel.end();
    this.#commands.end();
    this.#job?.kill();
  }

  #answer({ id, result, error, event }: FromAgent): void {
    if (event === undefined)
      this.#channel.send(error === undefined ? { kind: 'result', id, result } : { kind: 'error', id, text: error });
    else if (this.#session.bufferedBytes > BUFFERED_BYTES_MAX) this.#session.close();
    else this.#channel.send({ kind: 'event', event });
  }

  /** The caller closes the session. Closing it here could reset the connection before the last frames are read. */
  async #run({ words, origin }: Extract<Message, { readonly kind: 'run' }>): Promise<void> {
    const { runtime, host } = this.#options;
    runtime.log.log('info', `runs "reknit ${words[0]}" for ${origin.by}`, { from: this.#session.remoteAddress });
    if (words[0] === 'down') this.#downs.add(this.#session);
    const code = await this.#runJob(() => startWithArguments(words, origin, this.#options)).catch((error: unknown) => {
      this.#channel.send({
        kind: 'output',
        stream: 'stderr',
        text: `reknit: ${host} cannot run the command: ${messageOf(error)}\n`,
      });
      return 1;
    });
    this.#channel.send({ kind: 'exit', code });
  }

  async #runJob(start: () => Job): Promise<number> {
    if (this.#running.size >= RUNNING_MAX || this.#job !== undefined)
      throw new Error('too many commands are already running; try again later');
    const job = start();
    this.#job = job;
    this.#running.add(job);
    for (const name of ['stdout', 'stderr'] as const) if (job[name]) this.#relay(name, job[name]);
    return await job.ended.finally(() => this.#running.delete(job));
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
}
