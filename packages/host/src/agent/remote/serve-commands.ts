// Serves the other hosts, if the fleet has `remoteCommands`. Their commands go to `dispatch`, as those of the control socket do.
import type { Readable } from 'node:stream';
import type { ClusterSecret } from '@reknit/base';
import type { Runtime, Session, SessionHandlers } from '@reknit/runtime';
import type { TaskRequest } from '../commands/entry.js';
import { type CommandTarget, openSession } from '../commands/session.js';
import { type FromAgent, PROTOCOL } from '../control-protocol.js';
import type { KnownNames } from '../desired/instance-names.js';
import { NONCE_BYTES } from '../gossip/seal.js';
import { Channel, INQUIRY_MARK, NAMES_MARK } from './channel.js';
import { type Job, type JobOptions, startTask } from './jobs.js';

interface CommandServerOptions extends CommandTarget, JobOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'random'>;
  readonly secret: ClusterSecret;
  /** With this it refuses all sessions but those that ask for `names` or to `testify`. */
  readonly takesNoCommands?: boolean;
  readonly names: () => Promise<KnownNames>;
  readonly testify: (question: unknown) => Promise<unknown>;
}

export interface CommandServer {
  /** Takes a session over after its first frame, or returns undefined to have it ended. */
  readonly accept: (session: Session, opening: Uint8Array) => SessionHandlers | undefined;
  /** The outcome of a `down` reaches its caller only through this agent, so the agent exits after that. */
  readonly afterDown: (exit: () => void) => void;
}

/** Each job is a thread, and this is enough for the operators of a fleet. */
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
  const running = new Set<Session>();
  const downs = new Set<Session>();
  const afterDown = (exit: () => void, deadline: number): void => {
    if (downs.size === 0 || clock.now() >= deadline) exit();
    else clock.after(DRAIN_POLL_MS, () => afterDown(exit, deadline));
  };
  return {
    accept: (session, opening) => {
      const dispatch = { [NAMES_MARK]: options.names, [INQUIRY_MARK]: options.testify }[opening[NONCE_BYTES]!];
      if (dispatch === undefined && options.takesNoCommands === true) return undefined;
      const served = dispatch ? { ...options, takesNoCommands: true, dispatch, events: NO_EVENTS } : options;
      return servePeer(served, { running, downs }, session, opening.slice(0, NONCE_BYTES));
    },
    afterDown: (exit) => afterDown(exit, clock.now() + DOWN_TOLD_WITHIN_MS),
  };
}

/** The sessions whose job runs, and the open ones whose command is `down`. */
type UnderWay = Readonly<Record<'running' | 'downs', Set<Session>>>;

function servePeer(options: CommandServerOptions, underWay: UnderWay, session: Session, dialler: Uint8Array): SessionHandlers {
  const { running, downs } = underWay;
  const { clock, random } = options.runtime;
  const listener = random.bytes(NONCE_BYTES);
  const channel = new Channel(session, { clock, secret: options.secret }, { dialler, listener }, 'listener');
  const deadline = clock.after(REQUEST_WITHIN_MS, () => session.close());
  const commands = openSession(options, 'peer', answer, runJob);
  let job: Job | undefined;
  let isClosed = false;

  function answer({ id = 0, result, error, event, code, values }: FromAgent): void {
    if (event === undefined)
      channel.send(error === undefined ? { kind: 'result', id, result } : { kind: 'error', id, text: error, code, values });
    else if (session.bufferedBytes > BUFFERED_BYTES_MAX) session.close();
    else channel.send({ kind: 'event', event });
  }

  async function runJob(task: TaskRequest): Promise<number> {
    if (running.size >= RUNNING_MAX || job !== undefined) throw new Error('too many commands are running; try again later');
    job = startTask(task, options);
    running.add(session);
    relay(job.stdout);
    return await job.ended.finally(() => running.delete(session));
  }

  function relay(stream: Readable): void {
    const resumeOnceSent = (): void => {
      if (isClosed || session.bufferedBytes <= BUFFERED_BYTES_MAX) return void stream.resume();
      stream.pause();
      clock.after(DRAIN_POLL_MS, resumeOnceSent);
    };
    stream.setEncoding('utf8').on('data', (text: string) => {
      channel.send({ kind: 'output', stream: 'stdout', text });
      resumeOnceSent();
    });
  }

  session.send([listener]);
  channel.send({ kind: 'ready', takesCalls: true, protocol: PROTOCOL });
  return {
    onFrame(frame) {
      const message = channel.open(frame);
      if (message?.kind === 'alive') return;
      deadline.cancel();
      if (message?.kind !== 'call') return session.close();
      if (Object(message.command).kind === 'stop-all' && options.takesNoCommands !== true) downs.add(session);
      void commands.answer(message.id, message.command);
    },
    /** Like Ctrl-C, this ends only the command. The agent goes on with what it was asked to do. */
    onClose() {
      isClosed = true;
      downs.delete(session);
      deadline.cancel();
      channel.end();
      commands.end();
      job?.kill();
    },
  };
}
