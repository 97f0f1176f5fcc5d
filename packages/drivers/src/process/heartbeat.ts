// A component's sign of life: one of its declared probes, asked no more often than was declared while all is well, and at
// once when it is not. It has as long to answer as was declared, whoever asks: so neither the pace nor the haste of the engine
// becomes load, or an illness.
//
// Surprising: a good answer stands until the next one is due, as long as the process lives and is not stopped: the engine expects a
// pulse about once a second, however seldom a component is asked. Without a probe the kernel's word is all there is.
import type { Millis } from '@reknit/base';
import type { DetectSpec, Instruments, Probe, ProbeAnswer, ProbeSpec } from '@reknit/recovery';
import { type Clock, type ProcessState, sleep } from '@reknit/runtime';

export type PacedProbe = Extract<DetectSpec, { readonly kind: 'probe' }>;

/**
 * The application's answer where one is declared: a port accepts for a process that hangs, by the kernel's hand. A command costs a
 * process, and comes last.
 */
export function signOfLife(detect: readonly DetectSpec[]): PacedProbe | undefined {
  const probes = detect.filter((spec): spec is PacedProbe => spec.kind === 'probe');
  const first = (...kinds: readonly ProbeSpec['kind'][]) => probes.find(({ probe }) => kinds.includes(probe.kind));
  return first('http', 'grpc') ?? first('tcp') ?? probes[0];
}

/** A silence is as many failures as would have fitted into it. */
export function silenceBorne(detect: readonly DetectSpec[]): Millis {
  const sign = signOfLife(detect);
  if (sign === undefined) return 0;
  const { failures, everyMs, timeoutMs, window } = sign;
  return Math.max(failures * Math.max(everyMs, timeoutMs), window === undefined ? 0 : window.share * window.overMs);
}

/** Long enough for a process that was stopped only for a moment, by a profiler for example, to go on and answer. */
const STOPPED_TIMEOUT_MS: Millis = 500;

/** A little below the silence from which the engine becomes suspicious. */
const PULSE_MS: Millis = 1000;
/** How long after its due time the detector's answer is waited for. */
const DETECTOR_LATE_MS: Millis = 30;
const STILL_WELL: Probe = { connect: 'not-tried', health: 'good' };

export class Heartbeat {
  readonly #clock: Clock;
  readonly #instruments: Pick<Instruments, 'ask'>;
  /** By subject: when it last answered well. */
  readonly #goodAt: Map<string, Millis> = new Map();

  constructor(clock: Clock, instruments: Pick<Instruments, 'ask'>) {
    this.#clock = clock;
    this.#instruments = instruments;
  }

  /** Another life begins, or something is known of this one: it is asked at once. */
  forget(subject: string): void {
    this.#goodAt.delete(subject);
  }

  /** @param detectedAt when the detector that asks the same probe last got a good answer; while it does, nothing is asked twice */
  async ask(subject: string, { probe, everyMs, timeoutMs }: PacedProbe, detectedAt?: () => Millis | undefined): Promise<Probe> {
    const goodAt = this.#goodAt.get(subject);
    const detected = detectedAt?.();
    // Its own answer counts only where the detector has none, or is overdue.
    const isDetected = detected !== undefined && this.#clock.now() < detected + everyMs + DETECTOR_LATE_MS;
    const leftMs = goodAt === undefined ? 0 : (isDetected ? detected + DETECTOR_LATE_MS : goodAt) + everyMs - this.#clock.now();
    if (leftMs > 0) await sleep(this.#clock, Math.min(leftMs, PULSE_MS));
    if (leftMs > 0 && this.#goodAt.get(subject) === goodAt) {
      if (leftMs > PULSE_MS) return STILL_WELL;
      if ((detectedAt?.() ?? 0) > (detected ?? 0))
        return { ...STILL_WELL, connect: probe.kind === 'command' ? 'not-tried' : 'accepted' };
    }
    const answer = await this.#instruments.ask(probe, timeoutMs);
    if (answer.outcome === 'good') this.#goodAt.set(subject, this.#clock.now());
    else this.forget(subject);
    return { connect: await this.#connectOf(probe, answer, timeoutMs), health: healthOf(answer) };
  }

  /** The kernel says that it is stopped: no earlier answer stands, and its time-out is not waited out. */
  askStopped(subject: string, paced: PacedProbe): Promise<Probe> {
    this.forget(subject);
    return this.ask(subject, { ...paced, timeoutMs: Math.min(paced.timeoutMs, STOPPED_TIMEOUT_MS) });
  }

  /** Of a silence: does at least the kernel accept for it? That tells a hang from a host that is gone. */
  async #connectOf(probe: ProbeSpec, { outcome }: ProbeAnswer, withinMs: Millis): Promise<Probe['connect']> {
    if (probe.kind === 'command') return 'not-tried';
    if (outcome === 'refused') return 'refused';
    if (outcome !== 'silent') return 'accepted';
    const address = addressOf(probe);
    if (probe.kind === 'tcp' || address === undefined) return 'no-answer';
    const connected = await this.#instruments.ask({ kind: 'tcp', name: 'connect', address }, withinMs);
    if (connected.outcome === 'good') return 'accepted';
    return connected.outcome === 'refused' ? 'refused' : 'no-answer';
  }
}

/** The port that the sign of life asks. */
export function probedPort(detect: readonly DetectSpec[]): number | undefined {
  const sign = signOfLife(detect);
  const address = sign === undefined ? undefined : addressOf(sign.probe);
  return address === undefined ? undefined : Number(address.split(':').at(-1));
}

function addressOf(probe: ProbeSpec): string | undefined {
  if (probe.kind !== 'http') return 'address' in probe ? probe.address : undefined;
  const { hostname, port, protocol } = new URL(probe.url);
  return `${hostname}:${port === '' ? (protocol === 'https:' ? 443 : 80) : port}`;
}

const healthOf = ({ outcome }: ProbeAnswer): Probe['health'] => (outcome === 'good' || outcome === 'bad' ? outcome : 'silent');

/** Alive is all that can be said. */
export const withoutProbe = (state: ProcessState): Probe => ({
  connect: 'not-tried',
  health: state === 'running' || state === 'blocked' ? 'good' : 'silent',
  isKernelState: true,
});
