// Work that goes on after its command has answered. Each operation has an id, by which its progress and its outcome can be read later.
// They are kept in memory: the incident or the rollout behind an operation is what outlives the agent.
import { messageOf, toHex } from '@reknit/base';
import type { Runtime } from '@reknit/runtime';
import * as v from 'valibot';
import { AgentError } from '../agent-error.js';
import { integer, oneOf, text } from './fields.js';

export const OPERATION = v.object({
  id: text(),
  sequence: integer('It rises with each change.'),
  state: oneOf(['running', 'succeeded', 'failed']),
  message: text('The latest progress, the result, or the error.'),
  incident: v.optional(text('The id of the incident that carries it out.')),
  /** What it has returned beside its message, if its command says so. */
  result: v.optional(v.unknown()),
});

export type Operation = Readonly<v.InferOutput<typeof OPERATION>>;
export type Progress = Pick<Operation, 'message' | 'incident' | 'result'>;

/** Its first report says that it has begun. It resolves with its result. */
export type Work = (report: (progress: Progress) => void) => Promise<Progress>;

/** Beyond this number, the oldest operation that has ended is forgotten. */
const KEPT_MAX = 100;
/** A refusal comes within this time, also that of a switchover whose replica does not catch up. */
const ANSWER_WITHIN_MS = 6000;
const ID_BYTES = 8;

interface Tracked {
  latest: Operation;
  error?: unknown;
  readonly readers: Set<() => void>;
}

export class LongOperations {
  readonly #runtime: Pick<Runtime, 'clock' | 'random' | 'log'>;
  readonly #kept: Map<string, Tracked> = new Map();

  constructor(runtime: Pick<Runtime, 'clock' | 'random' | 'log'>) {
    this.#runtime = runtime;
  }

  /** Resolves once the work has begun, has ended, or has been silent for a while. An earlier failure is thrown as it is. */
  async start(name: string, work: Work): Promise<Operation> {
    this.#makeRoom();
    const id = toHex(this.#runtime.random.bytes(ID_BYTES));
    const tracked: Tracked = { latest: { id, sequence: 1, state: 'running', message: `${name} has begun` }, readers: new Set() };
    this.#kept.set(id, tracked);
    const answered = this.read(id, tracked.latest.sequence);
    void this.#run(name, work, tracked);
    const answer = await answered;
    if (answer.state !== 'failed') return answer;
    this.#kept.delete(id);
    throw tracked.error;
  }

  /** Waits a while if the operation runs and its sequence is `after`. @throws AgentError 'refused' */
  async read(id: string, after: number): Promise<Operation> {
    const tracked = this.#kept.get(id);
    if (tracked === undefined)
      throw new AgentError(
        'refused',
        `the outcome of operation ${id} is not known, because an agent keeps only the last ${KEPT_MAX} since its start; see  reknit status`,
      );
    if (tracked.latest.state !== 'running' || tracked.latest.sequence !== after) return tracked.latest;
    return await new Promise((resolve) => {
      const answer = (): void => {
        timer.cancel();
        tracked.readers.delete(answer);
        resolve(tracked.latest);
      };
      const timer = this.#runtime.clock.after(ANSWER_WITHIN_MS, answer);
      tracked.readers.add(answer);
    });
  }

  async #run(name: string, work: Work, tracked: Tracked): Promise<void> {
    const update = (state: Operation['state'], { message, incident = tracked.latest.incident, result }: Progress): void => {
      if (tracked.latest.state !== 'running') return;
      tracked.latest = { id: tracked.latest.id, sequence: tracked.latest.sequence + 1, state, message, incident, result };
      for (const answer of tracked.readers) answer();
    };
    try {
      update('succeeded', await work((progress) => update('running', progress)));
    } catch (error) {
      tracked.error = error;
      update('failed', { message: messageOf(error) });
      this.#runtime.log.log('warn', `${name} has failed: ${messageOf(error)}`);
    }
  }

  #makeRoom(): void {
    if (this.#kept.size < KEPT_MAX) return;
    const ended = [...this.#kept.values()].find(({ latest }) => latest.state !== 'running');
    if (ended === undefined) throw new AgentError('refused', `${KEPT_MAX} operations are running already; try again later`);
    this.#kept.delete(ended.latest.id);
  }
}
