// A chain of simulated services, each of which calls the next. They yield the facts that the production diagnosis reads.
import type { Millis } from '@reknit/base';
import { type CauseFacts, findRootCause, type LoggedError, outlookOf } from '@reknit/diagnosis/causes';
import type { Examination, ExaminationRequest, Traffic } from '@reknit/model';
import type { Launched, Programs } from '../rollout/programs.js';

export interface Service {
  readonly name: string;
  /** A proxy passes the errors of its callee on without logging them. */
  readonly isProxy: boolean;
  /** A `deep` probe fails with the requests, and a `shallow` one passes while the process runs. */
  readonly probe: 'deep' | 'shallow' | 'none';
  readonly declaresCallee: boolean;
  /** It logs an error when it fails by itself. */
  readonly logsOwnErrors: boolean;
}

const FIRST_PORT = 9000;

export class Services {
  /** Whether this process fails every request by itself. */
  isBroken: (process: Launched) => boolean = () => false;
  readonly #services: readonly Service[];
  readonly #programs: Programs;
  readonly #wall: () => Millis;
  readonly #logs: Map<Launched, Map<string, LoggedError>> = new Map();
  readonly #wellUntil: Map<string, number> = new Map();

  constructor(services: readonly Service[], programs: Programs, wall: () => Millis) {
    this.#services = services;
    this.#programs = programs;
    this.#wall = wall;
  }

  /** Sends a request to the service at this position, which logs what it sees. */
  request(at: number): 'good' | 'bad' | 'refused' {
    const process = this.#processAt(at);
    if (process?.isReady !== true) return 'refused';
    const { isProxy, logsOwnErrors } = this.#services[at]!;
    if (this.isBroken(process)) {
      if (logsOwnErrors) this.#log(process, 'TypeError: cannot read the price', 'trace');
      return 'bad';
    }
    const answer = at + 1 < this.#services.length ? this.request(at + 1) : 'good';
    if (answer === 'refused') this.#log(process, `connect ECONNREFUSED ${addressAt(at + 1)}`, 'error');
    if (answer === 'bad' && !isProxy) this.#log(process, `http://${addressAt(at + 1)} has answered with status 500`, 'error');
    return answer === 'good' ? 'good' : 'bad';
  }

  probe(subject: string): 'good' | 'bad' | 'refused' {
    const at = this.#positionOf(subject);
    const outcome = this.#services[at]!.probe === 'deep' ? this.request(at) : this.#processAt(at)?.isReady ? 'good' : 'refused';
    if (outcome === 'good') this.#wellUntil.set(subject, this.#wall());
    return outcome;
  }

  traffic(subject: string): Traffic {
    const at = this.#positionOf(subject);
    const onMachine = (position: number): string => `${addressAt(position)}@host`;
    return { listens: [onMachine(at)], calls: at + 1 < this.#services.length ? [onMachine(at + 1)] : [] };
  }

  examine(subject: string, request: ExaminationRequest): Examination {
    const facts = this.#factsOf(subject, request);
    const rootCause = findRootCause(facts);
    return {
      at: facts.at,
      ...(rootCause && { rootCause }),
      ...(facts.probe?.outcome === 'bad' && { answersBadly: true }),
      outlook: outlookOf(facts),
      unavailable: [],
      history: [],
    };
  }

  #factsOf(subject: string, { caller, onset, exit }: ExaminationRequest): CauseFacts {
    const [position, at] = [this.#positionOf(subject), this.#wall()];
    const { isProxy, probe } = this.#services[position]!;
    const process = this.#processAt(position);
    const outcome = probe === 'none' || process === undefined ? undefined : this.probe(subject);
    const callees = position + 1 < this.#services.length ? [addressAt(position + 1)] : [];
    const reach = this.#processAt(position + 1)?.isReady ? 'accepted' : 'refused';
    const { listens } = this.traffic(subject);
    return {
      ...{ subject, at, caller, onset, exit, isProxy, since: onset ?? at, failedAtStart: false },
      state: process === undefined ? 'exited' : onset === undefined && outcome !== 'bad' ? 'well' : 'failing',
      wellUntil: this.#wellUntil.get(subject),
      probe: outcome && { outcome, detail: outcome === 'bad' ? '500 Internal Server Error' : outcome },
      errors: [...((process && this.#logs.get(process)?.values()) ?? [])].sort((a, b) => b.lastAt - a.lastAt),
      peers: callees.map((address) => ({ address, reach, connections: 0, usualConnections: 0, connecting: 0 })),
      traffic: { machine: 'host', listens, listensNow: listens, isLoopbackOnly: true, declared: callees, resolved: {} },
      ...{ disks: [], paths: [], takenPorts: [], dependencies: [], setVariables: [], changes: [], history: [] },
    };
  }

  #log(process: Launched, headline: string, severity: LoggedError['severity']): void {
    const [log, now] = [this.#logs.get(process) ?? new Map<string, LoggedError>(), this.#wall()];
    const { count = 0, firstAt = now } = log.get(headline) ?? {};
    const block = { headline, lines: [headline], severity, linesAfter: 0 };
    const began = { from: firstAt, to: firstAt };
    log.set(headline, { ...block, source: 'log', count: count + 1, countBefore: 0, firstAt, lastAt: now, began });
    this.#logs.set(process, log);
  }

  #positionOf(subject: string): number {
    return this.#services.findIndex(({ name }) => subject === `${name}-1`);
  }

  #processAt(position: number): Launched | undefined {
    return this.#programs.living.find(({ subject }) => subject === `${this.#services[position]?.name}-1`);
  }
}

const addressAt = (position: number): string => `127.0.0.1:${FIRST_PORT + position}`;
