// How one agent reaches the simulated services. Like every driver it decides nothing. Its detectors are the production ones.

import { Detectors, type Instruments, type ProbeAnswer } from '@reknit/diagnosis';
import type { Answer, Boot, Check, Driver, Policy, Probe, ProcessEnd, Signal } from '@reknit/model';
import { type ProcessIdentity, type ProcessState, type Runtime, sleep } from '@reknit/runtime';
import { PROBING, SERVICES } from './recovery-view.js';
import { dependencyOf, type Services } from './services.js';

const ANSWER_MS = { perService: 10, spread: 5 };
const EXIT_MS = 50;
const DETAILS = { good: '200 OK', bad: '500 Internal Server Error', silent: 'no answer', refused: 'connection refused' };
const CHECKS: ReadonlySet<Check> = new Set(['identity', 'probe', 'own', 'soak']);

export class ServiceDriver implements Driver {
  readonly subjects: readonly string[] = SERVICES;
  /** The last answer of each service, whether a detector or the engine has asked. */
  readonly answers: Map<string, ProbeAnswer['outcome']> = new Map();
  readonly #runtime: Runtime;
  readonly #services: Services;
  readonly #detectors: Detectors;
  readonly #watched: Set<string> = new Set();

  constructor(runtime: Runtime, services: Services) {
    this.#runtime = runtime;
    this.#services = services;
    const instruments: Instruments = {
      ask: ({ name }) => this.#ask(name.split('/')[0]!),
      scrape: async () => ({ kind: 'none', detail: 'the services have no metrics' }),
      tail: () => ({ read: () => ({ lines: [], skippedBytes: 0, position: undefined }), close: () => undefined }),
      room: async () => undefined,
    };
    this.#detectors = new Detectors({ runtime, instruments });
  }

  endpoint(subject: string): string {
    return `http://${subject}`;
  }

  policy(subject: string): Policy {
    const dependency = dependencyOf(subject);
    const silenceMs = PROBING.failures * PROBING.everyMs;
    return {
      mode: 'active',
      group: subject,
      dependsOn: dependency === undefined ? [] : [dependency],
      maxConcurrent: 1,
      silenceMs,
      notByDefault: ['relocate'],
    };
  }

  state(identity: ProcessIdentity): ProcessState {
    return this.#runtime.processes.state(identity);
  }

  start(subject: string, token: string, onEnd: (end: ProcessEnd) => void): ProcessIdentity {
    const identity = this.#runtime.processes.spawn({ command: subject, args: [], logFile: '/dev/null' }, ({ code = 0, signal }) =>
      onEnd(this.#noteExit(subject, signal === undefined ? { code } : { signal })),
    );
    this.#services.noteLaunch(subject, identity, token);
    return identity;
  }

  watch(subject: string, identity: ProcessIdentity, onEnd: (end: ProcessEnd) => void): () => void {
    return this.#runtime.processes.watch(identity, () => onEnd(this.#noteExit(subject, undefined)));
  }

  findLaunched(subject: string, token: string): ProcessIdentity | undefined {
    const launch = this.#services.living(subject);
    return launch?.token === token ? launch.process.identity : undefined;
  }

  async identify(subject: string): Promise<Boot | undefined> {
    const launch = this.#services.living(subject);
    if (launch === undefined || (await this.#ask(subject)).outcome !== 'good' || !launch.process.alive) return undefined;
    this.#detect(subject);
    return { process: launch.process.identity, bootId: launch.token, incarnation: subject };
  }

  async probe(subject: string): Promise<Probe> {
    const { outcome } = await this.#ask(subject);
    // A process that an earlier agent has left failing never gives the good answer that starts its detectors.
    if (outcome === 'bad') this.#detect(subject);
    return outcome === 'refused' ? { connect: 'refused', health: 'silent' } : { connect: 'accepted', health: outcome };
  }

  signals(subject: string): readonly Signal[] {
    return this.#detectors.signals(subject);
  }

  async fence(_subject: string, identity: ProcessIdentity): Promise<'gone'> {
    this.#runtime.processes.signal(identity, 'SIGKILL');
    await sleep(this.#runtime.clock, EXIT_MS);
    return 'gone';
  }

  async stop(_subject: string, identity: ProcessIdentity): Promise<'terminated'> {
    this.#runtime.processes.signal(identity, 'SIGTERM');
    await sleep(this.#runtime.clock, EXIT_MS);
    return 'terminated';
  }

  checks(): ReadonlySet<Check> {
    return CHECKS;
  }

  async verify(subject: string): Promise<Answer> {
    const { outcome, detail } = await this.#ask(subject);
    return { kind: outcome === 'good' ? 'good' : 'wait', detail };
  }

  async #ask(subject: string): Promise<ProbeAnswer> {
    const { clock, random } = this.#runtime;
    const outcome = this.#services.answerOf(subject);
    const passed = SERVICES.length - SERVICES.indexOf(subject);
    const answerMs = passed * ANSWER_MS.perService + Math.floor(ANSWER_MS.spread * random.next());
    await sleep(clock, outcome === 'silent' ? PROBING.timeoutMs : answerMs);
    this.answers.set(subject, outcome);
    return { outcome, detail: DETAILS[outcome] };
  }

  #detect(subject: string): void {
    if (this.#watched.has(subject) || this.#services.living(subject) === undefined) return;
    this.#watched.add(subject);
    const name = `${subject}/health`;
    const probe = {
      kind: 'http',
      name,
      url: `http://${name}`,
      method: 'GET',
      headers: {},
      expectStatus: [{ from: 200, to: 299 }],
    } as const;
    this.#detectors.watch(subject, { specs: [{ kind: 'probe', probe, ...PROBING }] });
  }

  #noteExit(subject: string, exit: ProcessEnd['exit']): ProcessEnd {
    this.#watched.delete(subject);
    this.#detectors.unwatch(subject);
    return { exit, source: 'kernel exit notice' };
  }
}
