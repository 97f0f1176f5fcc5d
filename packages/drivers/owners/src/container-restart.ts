// Restarts a container without undoing a stop that races with it. Docker's `/restart` and `/start` cannot do that: a `docker stop`
// between the exit and the start is answered with success, and leaves no trace.
//
// So a restart never asks for a start. The main process gets its signals from here. Docker takes that exit for a crash, and its restart
// policy starts the container again. Until then the container counts as running, so any stop cancels that start. Every signal through
// Docker's API would turn the policy off.
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { dirname, join } from 'node:path';
import { attempt, parseJson } from '@reknit/base';
import { type Container, pidOf, type SinceStart } from './container-state.js';
import type { DockerApi } from './docker-api.js';
import { isRequest, LATE_EVENT_MS, pastEvents, stopSignalOf } from './docker-events.js';
import type { OwnerOutcome } from './owner.js';
import { skipped, stoppedMeanwhile } from './preconditions.js';
import { slotOf } from './swarm-tasks.js';

const { SIGKILL } = constants.signals;
/** Docker pauses for up to a minute before its own start. A killed process that takes longer to exit is stuck in the kernel. */
const OVERDUE_MS = 90_000;
/** Events wake the restart. This covers a stream of events that has broken. */
const LOOK_EVERY_MS = 1000;
const NOT_STARTED = 'Docker has not started it again';

/** Returns false if the process is not on this machine, or belongs to another user. */
function signalProcess(container: Container, signal: number): boolean {
  const pid = pidOf(container);
  return pid !== undefined && attempt(() => process.kill(pid, signal)) === true;
}

/** Docker soon forgets the event of a `docker kill`, and its API does not show the mark that stays. Its file of the container does. */
function isMarkedAsStopped({ HostnamePath }: Container): boolean {
  const text = HostnamePath && attempt(() => readFileSync(join(dirname(HostnamePath), 'config.v2.json'), 'utf8'));
  return (parseJson(text ?? '') as { HasBeenManuallyStopped?: boolean } | undefined)?.HasBeenManuallyStopped === true;
}

/** Returns why no restart policy would start a running container again, and what the operator can do. */
export function whyLeftRunning(container: Container, { wasSignalled }: SinceStart): string | undefined {
  const byHand = `restart it with  docker restart ${container.Name.slice(1)}`;
  if (slotOf(container.Config.Labels) !== undefined)
    return 'Swarm runs it; replace its tasks with  docker service update --force';
  if (container.HostConfig.AutoRemove === true) return 'it was started with --rm, so Docker would remove it at its exit';
  if (wasSignalled || isMarkedAsStopped(container)) return `docker kill has suspended its restart policy; ${byHand}`;
  return signalProcess(container, 0) ? undefined : `only root on Docker's machine may signal its process; ${byHand}`;
}

export interface RestartOptions {
  readonly api: DockerApi;
  readonly name: string;
  /** As it was read while it ran and nobody had asked for its stop. */
  readonly container: Container;
  /** The grace between its stop signal and SIGKILL. It is negative if there is no limit. */
  readonly stopTimeoutMs: number;
  /** When that reading began, in milliseconds since 1970. */
  readonly readAt: number;
  /** It stays down after the exit that this restart has caused, and no event shows a request. */
  readonly onLeftDown: () => void;
}

export class ContainerRestart {
  readonly #options: RestartOptions;
  #wake: (() => void) | undefined;
  #isAbandoned = false;
  /** When it was first seen down without a reason. */
  #downAt: number | undefined;

  constructor(options: RestartOptions) {
    this.#options = options;
  }

  /** Something has happened to the container. */
  wake(): void {
    this.#wake?.();
  }

  abandon(): void {
    this.#isAbandoned = true;
    this.wake();
  }

  async run(): Promise<OwnerOutcome> {
    const { name, container, stopTimeoutMs: timeoutMs } = this.#options;
    const killAt = timeoutMs < 0 ? Number.POSITIVE_INFINITY : performance.now() + timeoutMs;
    let wasKilled = timeoutMs === 0;
    signalProcess(container, wasKilled ? SIGKILL : stopSignalOf(container.Config.StopSignal));
    while (!this.#isAbandoned) {
      const woken = new Promise<void>((resolve) => (this.#wake = resolve));
      const present = await this.#look();
      if (present === undefined) return stoppedMeanwhile(name);
      const outcome = this.#outcomeOf(present);
      if (outcome !== undefined) return outcome;
      const isRunning = present.State.Status === 'running';
      const leftMs = killAt - performance.now();
      if (leftMs < -OVERDUE_MS) return { kind: 'failed', detail: isRunning ? 'SIGKILL has not ended it' : NOT_STARTED };
      if (leftMs <= 0 && !wasKilled && isRunning) {
        wasKilled = true;
        signalProcess(container, SIGKILL);
      }
      const timer = setTimeout(() => this.wake(), leftMs > 0 ? Math.min(leftMs, LOOK_EVERY_MS) : LOOK_EVERY_MS);
      await woken;
      clearTimeout(timer);
    }
    return skipped('the agent is stopping');
  }

  /** Returns undefined if somebody has asked to stop, pause or remove the container. */
  async #look(): Promise<Container | undefined> {
    const { api, container, readAt } = this.#options;
    const present = await api.json<Container>('GET', `/containers/${container.Id}/json`);
    // They are read last, so that no state is newer than the events that explain it.
    const events = (await pastEvents(api, readAt)).filter(({ id }) => id === container.Id);
    const wasAsked = events.some((event) => event.action === 'pause' || isRequest(event, container.Config.StopSignal));
    return wasAsked || present?.State.Status === 'paused' ? undefined : present;
  }

  /** Returns undefined while the restart is under way. */
  #outcomeOf({ RestartCount, State }: Container): OwnerOutcome | undefined {
    const { name, container, onLeftDown } = this.#options;
    const isUp = State.Status === 'running' || State.Status === 'restarting';
    if (!isUp && State.Error !== '') return { kind: 'failed', detail: State.Error };
    if (State.StartedAt !== container.State.StartedAt) return { kind: 'done' };
    if (isUp) return undefined;
    onLeftDown();
    // A request that cancels Docker's own start may leave no event.
    if (RestartCount > container.RestartCount) return stoppedMeanwhile(name);
    this.#downAt ??= performance.now();
    return performance.now() - this.#downAt < LATE_EVENT_MS ? undefined : { kind: 'failed', detail: NOT_STARTED };
  }
}
