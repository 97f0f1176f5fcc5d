// Lets one instance do a job for another. A request stays in the report of the one who asks until it is answered, so neither a lost
// message nor a restart of the other agent loses it. A job whose request is gone is cancelled.
import type { Millis } from '@reknit/base';
import type { Call } from '@reknit/model';
import { sleep } from '@reknit/runtime';
import { CallSignal } from '../replication/call-signal.js';
import { type BackupPorts, backupError, failureOf, heardOthers, shareable } from './ports.js';
import type { BackupJob, InstanceBackupReport, JobAnswer, JobRequest } from './report.js';

const LOOK_EVERY_MS: Millis = 200;

type Perform = (job: BackupJob, call: Call) => Promise<string>;

export class JobExchange {
  readonly #ports: BackupPorts;
  readonly #perform: Perform;
  readonly #requests: Set<JobRequest> = new Set();
  readonly #served: Map<string, { answer: JobAnswer; readonly signal: CallSignal }> = new Map();

  constructor(ports: BackupPorts, perform: Perform) {
    this.#ports = ports;
    this.#perform = perform;
  }

  report(): Pick<InstanceBackupReport, 'requests' | 'answers'> {
    return { requests: [...this.#requests], answers: [...this.#served.values()].map(({ answer }) => answer) };
  }

  async ask(to: string, job: BackupJob, call: Call): Promise<string> {
    const ports = this.#ports;
    if (to === ports.name) return await this.#perform(job, call);
    const request = { ...job, id: ports.newId(), to };
    this.#requests.add(request);
    ports.onNews();
    return await this.#awaitAnswer(request, call).finally(() => this.#requests.delete(request));
  }

  /** Starts the jobs that the others ask for. */
  serve(): void {
    const ports = this.#ports;
    const requests = heardOthers(ports).flatMap(({ backup }) => backup?.requests.filter(({ to }) => to === ports.name) ?? []);
    for (const [id, { signal }] of this.#served) {
      if (requests.some((each) => each.id === id)) continue;
      signal.abort();
      this.#served.delete(id);
    }
    for (const request of requests) if (!this.#served.has(request.id)) void this.#answer(request);
  }

  end(): void {
    for (const { signal } of this.#served.values()) signal.abort();
  }

  async #awaitAnswer({ id, to }: JobRequest, call: Call): Promise<string> {
    for (let told = ''; !call.signal.aborted; await sleep(this.#ports.clock, LOOK_EVERY_MS)) {
      const { backup } = heardOthers(this.#ports).find(({ name }) => name === to) ?? {};
      if (backup === undefined) throw backupError('cluster-away', `${to} has stopped reporting: try again`);
      const { state, text = told, fault = 'crashed' } = backup.answers.find((each) => each.id === id) ?? {};
      if (state === 'succeeded') return text;
      if (state === 'failed') throw backupError(fault, `on ${to}: ${text}`);
      if (text !== told) call.onProgress(text);
      told = text;
    }
    throw backupError('cluster-away', `the job on ${to} was cancelled: try again`);
  }

  async #answer({ id, ...job }: JobRequest): Promise<void> {
    const answer: JobAnswer = { id, state: 'running', text: '' };
    const served = { answer, signal: new CallSignal() };
    const onProgress = (text: string): void => {
      if (served.answer.state === 'running') served.answer = { ...answer, text: shareable(text) };
    };
    this.#served.set(id, served);
    try {
      served.answer = { id, state: 'succeeded', text: await this.#perform(job, { signal: served.signal, onProgress }) };
    } catch (error) {
      const { fault, message } = failureOf(error);
      served.answer = { id, state: 'failed', text: message, fault };
    }
    this.#ports.onNews();
  }
}
