// When a changed program cannot run, the engine goes back to its earlier command, directory and environment. This makes a revision of
// that, so that the declaration says what runs, and the next `apply` finds a difference. It needs neither a quorum nor a controller.
import { attempt, type Millis, nextBackOffMs } from '@reknit/base';
import { subjectsOf } from '@reknit/config';
import type { FallBackReport } from '@reknit/health';
import type { ProcessComponent } from '@reknit/kinds';
import { type Driver, RequestRefused, routeDriver } from '@reknit/model';
import type { ComponentDriver } from '@reknit/programs';
import type { Change, RolloutExecutor } from '@reknit/rollout';
import { type Clock, sleep } from '@reknit/runtime';
import type { Specification } from './specification.js';

/** A rollout or a full disk delays the revision. The fall-back is in force and is paged meanwhile, so the retries have no end. */
const RETRY_MS: Readonly<Record<'first' | 'max', Millis>> = { first: 250, max: 10_000 };

interface Parts {
  readonly clock: Clock;
  readonly specification: Specification;
  readonly driver: () => ComponentDriver;
}

export class FallBacks {
  readonly #parts: Parts;
  #rollouts: RolloutExecutor | undefined;
  #isRecording = false;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** An earlier agent may have left a fall-back without a revision. */
  start(rollouts: RolloutExecutor): void {
    this.#rollouts = rollouts;
    void this.record();
  }

  end(): void {
    this.#rollouts = undefined;
  }

  /** The declared components, with the fall-backs that have no revision yet. */
  get inForce(): readonly ProcessComponent[] {
    const { specification, driver } = this.#parts;
    return specification.declaration.components.map((declared) => {
      // The driver may have no instance of it yet.
      const next = attempt(() => driver().componentOf(subjectsOf(declared)[0]!, 'next'));
      if (next?.fallBack === undefined || declared.fallBack !== undefined) return declared;
      const drift = driver().drift([declared]);
      return drift.some(({ isRolledBack }) => isRolledBack) ? next : declared;
    });
  }

  report(): readonly FallBackReport[] | undefined {
    const reports = this.inForce.flatMap(({ name, fallBack }) => (fallBack ? { component: name, fields: fallBack.fields } : []));
    return reports.length === 0 ? undefined : reports;
  }

  /** Call it when the engine has gone back. */
  async record(): Promise<void> {
    if (this.#isRecording || this.#parts.specification.path === undefined) return;
    this.#isRecording = true;
    for (let waitMs = RETRY_MS.first; (await this.#tryToRecord()) !== 'none left'; waitMs = nextBackOffMs(RETRY_MS, waitMs))
      await sleep(this.#parts.clock, waitMs);
    this.#isRecording = false;
  }

  async #tryToRecord(): Promise<'none left' | 'tried'> {
    const { declaration, revision: basedOn } = this.#parts.specification.record;
    const components = this.inForce;
    const changes = components.filter((each) => !declaration.components.includes(each)).map(changeOf);
    if (this.#rollouts === undefined || changes.length === 0) return 'none left';
    await this.#rollouts.fallBack({ declaration: { ...declaration, components }, changes, basedOn }).catch((error: unknown) => {
      if (!(error instanceof RequestRefused)) throw error;
    });
    return 'tried';
  }
}

const changeOf = (component: ProcessComponent): Change => ({
  kind: 'restarted',
  component: component.name,
  subjects: subjectsOf(component),
  causes: component.fallBack?.fields ?? [],
});

/** Tells the listener of each roll-back that the engine orders. */
export function afterFallBack(driver: Driver, listener: () => void): Driver {
  const routed = routeDriver(() => driver);
  return {
    ...routed,
    get subjects() {
      return driver.subjects;
    },
    act: (subject, action, order) => {
      const outcome = routed.act(subject, action, order);
      return action === 'roll-back' ? outcome.finally(listener) : outcome;
    },
  };
}
