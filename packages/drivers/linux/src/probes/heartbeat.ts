// A component's heartbeat is one of its declared probes. While all is well it runs no more often than declared, and
// otherwise with a back-off. It always gets its declared timeout, so the engine's pace causes neither load nor false failures.
//
// The engine expects a heartbeat about once a second, however seldom a component is probed. A good answer therefore stays
// valid until the next one is due, as long as the process lives and is not stopped. Without a probe only the kernel's
// process state is known.

import type { Millis } from '@reknit/base';
import type { DetectSpec, Instruments, ProbeAnswer, ProbeSpec } from '@reknit/diagnosis';
import type { Probe } from '@reknit/model';
import { type Clock, type ProcessState, sleep } from '@reknit/runtime';
import { addressOf } from './probe-address.js';
import { ProbeBackOff } from './probe-back-off.js';

export type PacedProbe = Extract<DetectSpec, { readonly kind: 'probe' }>;

/**
 * Chooses the probe for the heartbeat. It prefers an answer of the application, because the kernel accepts connections
 * even for a hung process. A command costs a process, so it comes last.
 */
export function heartbeatProbe(detect: readonly DetectSpec[]): PacedProbe | undefined {
  const probes = detect.filter((spec): spec is PacedProbe => spec.kind === 'probe');
  const first = (...kinds: readonly ProbeSpec['kind'][]) => probes.find(({ probe }) => kinds.includes(probe.kind));
  return first('driver', 'http', 'grpc') ?? probes.find(({ probe }) => probe.login) ?? first('tcp') ?? probes[0];
}

/** Returns the tolerated silence. A silence counts as the number of failed probes that would have fitted into it. */
export function toleratedSilence(detect: readonly DetectSpec[]): Millis {
  const sign = heartbeatProbe(detect);
  if (sign === undefined) return 0;
  const { failures, everyMs, timeoutMs, window } = sign;
  return Math.max(failures * Math.max(everyMs, timeoutMs), window === undefined ? 0 : window.share * window.overMs);
}

/** This is long enough for a process that was stopped for a moment, by a profiler for example, to continue and answer. */
const STOPPED_TIMEOUT_MS: Millis = 500;

/** This is a little below the silence at which the engine becomes suspicious. */
const PULSE_MS: Millis = 1000;
/** How long after its due time the detector's answer is waited for. */
const DETECTOR_LATE_MS: Millis = 30;
/** With many instances a round waits for its turn, and a second request would only make the queue longer. */
const UNDER_WAY_MS: Millis = 200;
const STILL_WELL: Probe = { connect: 'not-tried', health: 'good' };

export class Heartbeat {
  readonly #clock: Clock;
  readonly #instruments: Pick<Instruments, 'ask'>;
  /** The time of each subject's last good answer. */
  readonly #goodAt: Map<string, Millis> = new Map();
  readonly #backOffs: Map<string, ProbeBackOff> = new Map();

  constructor(clock: Clock, instruments: Pick<Instruments, 'ask'>) {
    this.#clock = clock;
    this.#instruments = instruments;
  }

  /** Drops the last answer, so that the subject is probed at once. Call this after a new start or a sign of trouble. */
  forget(subject: string): void {
    this.#goodAt.delete(subject);
    this.#backOffs.delete(subject);
  }

  hasAnsweredBadly(subject: string): boolean {
    return this.#backOffs.get(subject)?.isFailing === true;
  }

  /** No earlier good answer counts. The probe of a database is never paced, because a failover may be waiting for it. */
  async askAnew(subject: string, { probe, everyMs, timeoutMs }: PacedProbe): Promise<ProbeAnswer> {
    if (probe.kind === 'driver') return await this.#instruments.ask(probe, timeoutMs);
    const backOff = this.#backOffs.getOrInsertComputed(subject, () => new ProbeBackOff(this.#clock));
    const recent = backOff.recent(everyMs);
    if (recent !== undefined) return recent;
    const answer = await this.#instruments.ask(probe, timeoutMs);
    backOff.note(answer);
    return answer;
  }

  /**
   * @param detectedAt when the detector that asks the same probe last got a good answer; while it does, nothing is asked twice
   * @param underWay that detector's present round
   */
  async ask(
    subject: string,
    paced: PacedProbe,
    detectedAt?: () => Millis | undefined,
    underWay?: () => Promise<void> | undefined,
  ): Promise<Probe> {
    const { probe, everyMs } = paced;
    const goodAt = this.#goodAt.get(subject);
    const detected = detectedAt?.();
    // Its own answer counts only where the detector has none, or is overdue.
    const isDetected = detected !== undefined && this.#clock.now() < detected + everyMs + DETECTOR_LATE_MS;
    const leftMs = goodAt === undefined ? 0 : (isDetected ? detected + DETECTOR_LATE_MS : goodAt) + everyMs - this.#clock.now();
    if (leftMs > 0) await sleep(this.#clock, Math.min(leftMs, PULSE_MS));
    if (goodAt !== undefined && this.#goodAt.get(subject) === goodAt) {
      if (leftMs > PULSE_MS) return STILL_WELL;
      const round = detected !== undefined && detectedAt?.() === detected ? underWay?.() : undefined;
      if (round !== undefined) await this.#awaitRound(round);
      if ((detectedAt?.() ?? 0) > (detected ?? 0)) return answeredWell(probe);
    }
    return await this.#askItself(subject, paced);
  }

  async #askItself(subject: string, paced: PacedProbe): Promise<Probe> {
    const { probe, timeoutMs } = paced;
    const answer = await this.askAnew(subject, paced);
    if (answer.outcome === 'good') this.#goodAt.set(subject, this.#clock.now());
    else this.#goodAt.delete(subject);
    return { connect: await this.#connectOf(probe, answer, timeoutMs), health: healthOf(answer) };
  }

  /** Probes a process that the kernel reports as stopped. No earlier answer counts, and the timeout is short. */
  askStopped(subject: string, paced: PacedProbe): Promise<Probe> {
    this.forget(subject);
    return this.ask(subject, { ...paced, timeoutMs: Math.min(paced.timeoutMs, STOPPED_TIMEOUT_MS) });
  }

  #awaitRound(round: Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.after(UNDER_WAY_MS, resolve);
      void round.then(() => resolve(timer.cancel()));
    });
  }

  /** After a silence, checks whether at least the kernel accepts a connection. That tells a hang from a host that is gone. */
  async #connectOf(probe: ProbeSpec, { outcome }: ProbeAnswer, withinMs: Millis): Promise<Probe['connect']> {
    if (isOpaque(probe)) return 'not-tried';
    if (outcome === 'refused') return 'refused';
    if (outcome !== 'silent') return 'accepted';
    const address = addressOf(probe);
    if ((probe.kind === 'tcp' && probe.login === undefined) || address === undefined) return 'no-answer';
    const connected = await this.#instruments.ask({ kind: 'tcp', name: 'connect', address }, withinMs);
    if (connected.outcome === 'good') return 'accepted';
    return connected.outcome === 'refused' ? 'refused' : 'no-answer';
  }
}

/** Such a probe does not tell whether a connection was accepted. */
const isOpaque = ({ kind }: ProbeSpec): boolean => kind === 'command' || kind === 'driver';

const answeredWell = (probe: ProbeSpec): Probe => ({ connect: isOpaque(probe) ? 'not-tried' : 'accepted', health: 'good' });

/** Returns the port of the heartbeat's probe. */
export function probedPort(detect: readonly DetectSpec[]): number | undefined {
  const sign = heartbeatProbe(detect);
  const address = sign === undefined ? undefined : addressOf(sign.probe);
  return address === undefined ? undefined : Number(address.split(':').at(-1));
}

const healthOf = ({ outcome }: ProbeAnswer): Probe['health'] => (outcome === 'good' || outcome === 'bad' ? outcome : 'silent');

/** Without a probe it is only known whether the process is alive. */
export const withoutProbe = (state: ProcessState): Probe => ({
  connect: 'not-tried',
  health: state === 'running' || state === 'blocked' ? 'good' : 'silent',
  isKernelState: true,
});
