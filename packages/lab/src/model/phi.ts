// n1 sends heartbeats, and n2 judges its silence with the production failure detector, at the default settings of a member.
import { FailureDetector, PhiAccrual } from '@reknit/failure-detector';
import { Prng } from '@reknit/runtime/simulated';
import { eachMillisecond, type Script } from './faults.js';

export const PHI_THRESHOLD = 8;
export const PHI_PAUSE_MS = 125;
const SETTINGS = { interval: 50, acceptablePause: PHI_PAUSE_MS, deviationMin: 10, samplesMax: 200 };
/** An interval differs from the promised one by up to this much. */
const JITTER_MS = 8;

export interface PhiFrame {
  readonly at: number;
  readonly phi: number;
  readonly silence: number;
  readonly mean: number;
  readonly deviation: number;
  readonly suspected: boolean;
  readonly frozen: boolean;
}

export interface PhiRun {
  /** There is one for each millisecond. */
  readonly frames: readonly PhiFrame[];
  readonly events: readonly { readonly at: number; readonly kind: 'heard' | 'lost' | 'suspected' | 'trusted' }[];
}

export function runPhi(script: Script): PhiRun {
  const random = new Prng(`${script.seed}/heartbeats`);
  const detector = new FailureDetector<'n1'>({ ...SETTINGS, checkEvery: 1, threshold: PHI_THRESHOLD }, 0);
  detector.watch('n1', 0);
  // The detector keeps its estimates to itself. This twin hears the same heartbeats, and shows them.
  const twin = new PhiAccrual(SETTINGS, 0);
  const frames: PhiFrame[] = [];
  const events: PhiRun['events'][number][] = [];
  const sender = { frozen: false, dueAt: SETTINGS.interval, drops: 0 };

  const beat = (at: number): void => {
    sender.dueAt = at + SETTINGS.interval - JITTER_MS + random.below(2 * JITTER_MS + 1);
    events.push({ at, kind: sender.drops > 0 ? 'lost' : 'heard' });
    if (sender.drops > 0) {
      sender.drops--;
      return;
    }
    twin.heard(at);
    if (detector.heard('n1', at) !== undefined) events.push({ at, kind: 'trusted' });
  };

  eachMillisecond(script, (at, due) => {
    if (detector.check(at).length > 0) events.push({ at, kind: 'suspected' });
    if (!sender.frozen && at >= sender.dueAt) beat(at);
    for (const { kind } of due) {
      if (kind === 'drop') sender.drops++;
      else sender.frozen = kind === 'freeze';
    }
    const silence = twin.silence(at);
    const mean = twin.reachedAt(0) - (at - silence) - PHI_PAUSE_MS;
    const deviation = twin.reachedAt(1) - twin.reachedAt(0);
    const suspected = detector.isSuspected('n1');
    frames.push({ at, phi: detector.phi('n1', at), silence, mean, deviation, suspected, frozen: sender.frozen });
  });
  return { frames, events };
}
