// Decides which instances of this host may get requests. A process is admitted once it passes its probes and `verify`, and accepts
// connections at the address that the proxies will use.
import { backOffMs, type Millis, messageOf } from '@reknit/base';
import type { Backend } from '@reknit/health';
import { sameProcess } from '@reknit/model';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import type { UpstreamsMemory } from './contract.js';

const ADMISSION_PAUSE_MS = { first: 100, max: 1000 };
/** An instance that fails again within this time flaps. Each further failure doubles its wait, because each costs two reloads. */
const FLAP_WINDOW_MS: Millis = 60_000;
const HOLD_DOWN_MS = { first: 2000, max: 16_000 };

export interface OwnInstance {
  readonly subject: string;
  readonly component: string;
  readonly port: number;
  readonly process: ProcessIdentity | undefined;
  /** `unjudged` keeps the standing that its process has, and `absent` is not meant to run here. */
  readonly health: 'well' | 'unwell' | 'unjudged' | 'absent';
}

export type Admission = { readonly address: string } | { readonly refusal: string };

interface OwnBackendsOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'random'>;
  readonly host: string;
  readonly address: string;
  readonly admit: (instance: OwnInstance) => Promise<Admission>;
  readonly onChange: () => void;
}

/** A process that is well, and not admitted yet. */
interface Candidate {
  readonly since: Millis;
  dueAt: Millis;
  tries: number;
  refusal: string;
}

interface Slot {
  process: ProcessIdentity | undefined;
  backend?: Backend | undefined;
  candidate?: Candidate | undefined;
  /** What the process was before it was taken out for a stop. */
  withdrawn?: Backend | undefined;
  failures?: { readonly count: number; readonly lastAt: Millis };
}

export class OwnBackends {
  readonly #options: OwnBackendsOptions;
  readonly #slots: Map<string, Slot>;

  constructor(options: OwnBackendsOptions, remembered: UpstreamsMemory['own']) {
    this.#options = options;
    this.#slots = new Map(remembered.map((each) => [each.backend.subject, { ...each }]));
  }

  get memory(): UpstreamsMemory['own'] {
    return [...this.#slots.values()].flatMap(({ backend, process }) => (backend === undefined ? [] : [{ backend, process }]));
  }

  get backends(): readonly Backend[] {
    return this.memory.map(({ backend }) => backend);
  }

  of(subject: string): Backend | undefined {
    return this.#slots.get(subject)?.backend;
  }

  candidate(subject: string): Readonly<Pick<Candidate, 'since' | 'refusal'>> | undefined {
    return this.#slots.get(subject)?.candidate;
  }

  /** Only `readmit` brings this process back. */
  withdraw(subject: string, process: ProcessIdentity): void {
    const slot = this.#slots.get(subject);
    if (slot?.backend !== undefined) this.#slots.set(subject, { process, withdrawn: slot.backend });
  }

  withdrawn(subject: string): Backend | undefined {
    return this.#slots.get(subject)?.withdrawn;
  }

  readmit(subject: string): void {
    const slot = this.#slots.get(subject);
    if (slot?.withdrawn !== undefined) this.#slots.set(subject, { process: slot.process, backend: slot.withdrawn });
  }

  update(instances: readonly OwnInstance[]): void {
    const present = instances.filter(({ health }) => health !== 'absent');
    for (const subject of this.#slots.keys()) if (!present.some((each) => each.subject === subject)) this.#slots.delete(subject);
    for (const instance of present) {
      const { subject, process, health } = instance;
      const slot = this.#slots.get(subject) ?? { process };
      this.#slots.set(subject, slot);
      const isReplaced = !sameProcess(slot.process, process);
      if (isReplaced || health === 'unwell') this.#fail(slot);
      if (isReplaced) Object.assign(slot, { process, withdrawn: undefined });
      if (health === 'well' && slot.withdrawn === undefined && slot.backend?.state !== 'ready')
        void this.#tryToAdmit(slot, instance);
    }
  }

  #fail(slot: Slot): void {
    const { backend, failures } = slot;
    slot.candidate = undefined;
    if (backend?.state === 'joining') slot.backend = undefined;
    if (backend?.state !== 'ready') return;
    const now = this.#options.runtime.clock.now();
    const earlier = failures !== undefined && now - failures.lastAt < FLAP_WINDOW_MS ? failures.count : 0;
    slot.failures = { count: earlier + 1, lastAt: now };
    slot.backend = { ...backend, state: 'failing' };
  }

  async #tryToAdmit(slot: Slot, instance: OwnInstance): Promise<void> {
    const { runtime, host, address, admit, onChange } = this.#options;
    const { clock, random } = runtime;
    const { subject, component, port } = instance;
    slot.backend ??= { id: subject, subject, component, host, address: `${address}:${port}`, state: 'joining' };
    slot.candidate ??= newCandidate(clock.now(), slot);
    const { candidate } = slot;
    if (clock.now() < candidate.dueAt) return;
    candidate.dueAt = Number.POSITIVE_INFINITY;
    const admission = await admit(instance).catch((error: unknown) => ({ refusal: messageOf(error) }));
    if (slot.candidate !== candidate) return;
    if ('refusal' in admission) {
      candidate.refusal = admission.refusal;
      candidate.dueAt = clock.now() + backOffMs(ADMISSION_PAUSE_MS, candidate.tries++);
      return;
    }
    const id = Math.floor(random.next() * 2 ** 48).toString(36);
    slot.candidate = undefined;
    slot.backend = { id, subject, component, host, address: admission.address, state: 'ready' };
    onChange();
  }
}

function newCandidate(now: Millis, { failures }: Slot): Candidate {
  const count = failures !== undefined && now - failures.lastAt < FLAP_WINDOW_MS ? failures.count : 0;
  if (count < 2) return { since: now, dueAt: now, tries: 0, refusal: 'it is being verified' };
  const holdMs = backOffMs(HOLD_DOWN_MS, count - 2);
  const refusal = `it has failed ${count} times in a row, and must stay healthy for ${holdMs / 1000} s`;
  return { since: now, dueAt: now + holdMs, tries: 0, refusal };
}
