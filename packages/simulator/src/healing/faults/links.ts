// These faults hit the links between healthy members.
import type { Millis } from '@reknit/base';
import type { Direction } from '@reknit/runtime/simulated';
import type { SupervisedMember } from '../supervised-member.js';
import { type FaultScene, type HealingFault, othersIn } from './healing-fault.js';

/** This is long enough for every observer to diagnose the cut. */
const CUT_MS: Millis = 10_000;
const SLOW_MS: Millis = 6000;
/** This is the delay of a poor wide-area link, which is no reason to act. */
const DELAY_MS: Millis = 40;

function cut({ world, victim, after }: FaultScene, others: readonly SupervisedMember[], direction: Direction): void {
  for (const { name } of others) {
    world.cut(victim.name, name, { direction });
    after(CUT_MS, () => world.heal(victim.name, name));
  }
}

export const ISOLATION: HealingFault = {
  kind: 'isolation',
  right: 'full-partition',
  response: 'outlast',
  passesAfter: CUT_MS,
  strike: (scene) => cut(scene, othersIn(scene), 'both'),
};

/** A link fault affects both ends. */
const OF_A_LINK = { right: 'partial-partition', response: 'outlast', spreads: 'to others', passesAfter: CUT_MS } as const;

export const ONE_LINK: HealingFault = {
  ...OF_A_LINK,
  kind: 'one-link',
  strike: (scene) => cut(scene, othersIn(scene).slice(0, 1), 'both'),
};

export const ONE_WAY: HealingFault = {
  ...OF_A_LINK,
  kind: 'one-way',
  strike: (scene) => cut(scene, othersIn(scene).slice(0, 1), 'a-to-b'),
};

export const SLOW_LINKS: HealingFault = {
  kind: 'slow-links',
  right: 'silence',
  response: 'nothing',
  strike: (scene) => delayInBursts(scene, SLOW_MS),
};

/** Holds the victim's messages back, and releases them in bursts. */
function delayInBursts(scene: FaultScene, left: Millis): void {
  const { world, victim, after } = scene;
  for (const { name } of othersIn(scene)) world.clog(victim.name, name, DELAY_MS, { direction: 'a-to-b' });
  if (left > DELAY_MS) after(DELAY_MS, () => delayInBursts(scene, left - DELAY_MS));
}
