// The guided scenes. The texts of their steps are in ui/english.ts, and test/scenes.test.ts holds each run to its text.
import { type Fault, fault } from './faults.js';

export type SceneName = 'recovery' | 'election' | 'partition' | 'overwrite' | 'phi' | 'ring' | 'free';

export interface Scene {
  readonly model: 'consensus' | 'phi' | 'ring' | 'recovery';
  readonly duration: number;
  readonly faults: readonly Fault[];
  /** The times at which the steps of the guide begin. */
  readonly steps: readonly number[];
}

export const FIRST_SCENE: SceneName = 'recovery';

/** With this seed n1 times out first, well before the others. */
export const SCENE_SEED = 1;

export const SCENES: Readonly<Record<SceneName, Scene>> = {
  recovery: {
    model: 'recovery',
    duration: 30_000,
    faults: [
      fault(0, 'passive'),
      fault(2000, 'freeze', 3),
      fault(8000, 'approve', 3),
      fault(16_000, 'active'),
      fault(18_000, 'crash', 2),
      fault(18_500, 'kill'),
    ],
    steps: [0, 2000, 2800, 5500, 7000, 9700, 11_500, 18_400, 18_500, 21_500, 30_000],
  },
  election: {
    model: 'consensus',
    duration: 600,
    faults: [fault(240, 'freeze', 1), fault(480, 'resume', 1)],
    steps: [0, 113, 123, 133, 240, 402, 482],
  },
  partition: {
    model: 'consensus',
    duration: 700,
    faults: [fault(190, 'write'), fault(240, 'isolate', 1, 2), fault(250, 'write', 1), fault(480, 'write'), fault(560, 'heal')],
    steps: [0, 202, 257, 336, 492, 602],
  },
  overwrite: {
    model: 'consensus',
    duration: 650,
    faults: [
      fault(190, 'write'),
      fault(240, 'isolate', 1),
      fault(250, 'write', 1),
      fault(270, 'crash', 1),
      fault(470, 'write'),
      fault(500, 'heal'),
      fault(520, 'restart', 1),
    ],
    steps: [0, 251, 270, 482, 520, 552],
  },
  phi: {
    model: 'phi',
    duration: 1200,
    faults: [fault(270, 'drop', 1, 2), fault(600, 'freeze', 1), fault(950, 'resume', 1)],
    steps: [0, 360, 600, 765, 835, 951],
  },
  ring: { model: 'ring', duration: 400, faults: [fault(100, 'join', 5), fault(300, 'leave', 2)], steps: [0, 100, 200, 300] },
  free: { model: 'consensus', duration: 1500, faults: [], steps: [0] },
};

export const SCENE_NAMES: readonly SceneName[] = Object.keys(SCENES) as SceneName[];
