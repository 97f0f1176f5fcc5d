// After Reknit has restarted a service, this follows the services that depended on its process until each runs again. They need not
// be declared. A file carries the list over to the next agent.
import { attempt, type Millis } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';
import { keep, readStateFile } from '@reknit/linux';
import type { Answer } from '@reknit/model';
import type { Owner, OwnerOutcome, ServiceState } from '@reknit/owners';
import type { Runtime } from '@reknit/runtime';
import * as v from 'valibot';
import { commandForOutput, commandToRestart } from './standing.js';

/** A service that cannot work after the restart usually exits within this time. */
const SOAK_MS: Millis = 10_000;
/** A stop that the restart has brought about ends within systemd's default limit. A later one is somebody's request. */
const OWN_STOP_MS: Millis = 90_000;
/** Stopping a unit that is down leaves no trace, so nobody could dismiss it otherwise. */
const DOWN_MS_MAX: Millis = 24 * 3_600_000;

/** The time of the restart, by the name of each dependant. */
const RECORD = v.record(v.string(), v.number());

interface Dependant {
  readonly restartedAt: number;
  unfollow?: () => void;
  state?: ServiceState;
  /** It was seen to run after the restart, so a stop is somebody's request. */
  hasRun?: boolean;
  wellSince?: number | undefined;
}

export interface DependantsOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'disk'>;
  readonly owner: Owner;
  readonly file: string;
  /** True for a service whose own component reports its failures. */
  readonly isDeclared: (name: string) => boolean;
}

const isWell = ({ phase, job, health, lostNamespace }: ServiceState): boolean =>
  (phase === 'running' || phase === 'finished') &&
  job === undefined &&
  lostNamespace === undefined &&
  (health?.status ?? 'healthy') === 'healthy';

const looksStopped = ({ phase, end }: ServiceState): boolean =>
  phase === 'paused' || (phase === 'down' && end?.reason === 'request');

const answer = (kind: 'wait' | 'wrong', { text, ...coded }: Message): Answer => ({ kind, detail: text, ...coded });

export class Dependants {
  readonly #options: DependantsOptions;
  readonly #byName: Map<string, Dependant> = new Map();

  constructor(options: DependantsOptions) {
    this.#options = options;
    const kept = readStateFile(options.runtime.disk, options.file, RECORD) ?? {};
    for (const [name, restartedAt] of Object.entries(kept)) this.#follow(name, restartedAt);
  }

  get areFollowed(): boolean {
    return this.#byName.size > 0;
  }

  /** Says which of them has not come back, and what to type. It is `wait` while the owner is still at work on that one. */
  get objection(): Answer | undefined {
    const { owner, isDeclared } = this.#options;
    for (const [name, { state }] of this.#byName) {
      // A declared unit takes a stop that systemd has passed on for a request, and would stay silent.
      if (state !== undefined && (isWell(state) || (isDeclared(name) && !looksStopped(state)))) continue;
      const service = { kind: owner.kind, name };
      if (state === undefined) return answer('wait', say('owner.dependant-unchecked', { name }));
      if (state.lostNamespace !== undefined)
        return answer('wrong', say('owner.dependant-cut-off', { name, command: commandToRestart(service, state) }));
      const kind = state.phase === 'down' && state.job === undefined ? 'wrong' : 'wait';
      return answer(kind, say('owner.dependant-down', { name, command: commandForOutput(service, state) }));
    }
    return undefined;
  }

  /** Runs a restart, and follows these services from its end on. */
  async around(names: readonly string[], restart: () => Promise<OwnerOutcome>): Promise<OwnerOutcome> {
    if (names.length === 0) return await restart();
    this.#save(names);
    let outcome: OwnerOutcome | undefined;
    try {
      outcome = await restart();
      return outcome;
    } finally {
      if (outcome?.kind !== 'skipped') for (const name of names) this.#follow(name, this.#now);
      this.#save([]);
    }
  }

  /** Forgets those that have been well for long enough, or that nobody wants any more. */
  review(): void {
    for (const [name, dependant] of this.#byName) {
      if (!this.#isSettled(dependant)) continue;
      dependant.unfollow?.();
      this.#byName.delete(name);
      this.#save([]);
    }
  }

  end(): void {
    for (const { unfollow } of this.#byName.values()) unfollow?.();
  }

  get #now(): number {
    return this.#options.runtime.clock.wall();
  }

  #isSettled({ state, restartedAt, hasRun, wellSince }: Dependant): boolean {
    if (state === undefined) return false;
    if (wellSince !== undefined) return this.#now - wellSince >= SOAK_MS;
    if (looksStopped(state) && (hasRun || (state.since ?? 0) > restartedAt + OWN_STOP_MS)) return true;
    return state.phase === 'missing' || (state.phase === 'down' && this.#now - restartedAt > DOWN_MS_MAX);
  }

  #follow(name: string, restartedAt: number): void {
    const dependant: Dependant = { restartedAt };
    this.#byName.get(name)?.unfollow?.();
    this.#byName.set(name, dependant);
    dependant.unfollow = this.#options.owner.follow(name, {
      onState: (state) => {
        const isSame = state.invocation === dependant.state?.invocation;
        dependant.wellSince = isWell(state) ? ((isSame ? dependant.wellSince : undefined) ?? this.#now) : undefined;
        dependant.hasRun ||= state.phase === 'running' && state.job === undefined;
        dependant.state = state;
        this.review();
      },
    });
  }

  /** A full disk must not prevent a repair. @param coming those of a restart that is about to begin */
  #save(coming: readonly string[]): void {
    const { runtime, file } = this.#options;
    const entries = [
      ...[...this.#byName].map(([name, { restartedAt }]) => [name, restartedAt]),
      ...coming.map((name) => [name, this.#now]),
    ];
    attempt(() => (entries.length === 0 ? runtime.disk.remove(file) : keep(runtime.disk, file, Object.fromEntries(entries))));
  }
}
