// Decides from the answers of the routes where a proxy sends its connections. It does no I/O.
import { isSameAddress, type PrimaryAddress, type RouteAnswer } from './route-protocol.js';

export interface Target {
  readonly primary: PrimaryAddress;
  /** The address of the route that named it. */
  readonly route: string;
  readonly chosenAt: number;
  /**
   * What that route said last. A silent agent may only be restarting, so its primary is still used. While it denies, new connections
   * are held.
   */
  readonly standing: 'confirmed' | 'silent' | 'denied';
}

export interface Heard {
  readonly route: string;
  readonly answer: RouteAnswer;
  readonly askedAt: number;
  readonly now: number;
}

/** It keeps the object `primary` for as long as the connections to it may stay. */
export function nextTarget(target: Target | undefined, { route, answer, askedAt, now }: Heard): Target | undefined {
  if (typeof answer === 'string')
    return target?.route === route ? { ...target, standing: answer === 'none' ? 'denied' : 'silent' } : target;
  const chosen: Target = { primary: answer, route, chosenAt: now, standing: 'confirmed' };
  if (target === undefined || answer.epoch > target.primary.epoch) return chosen;
  if (target.route === route) return isSame(answer, target.primary) ? { ...target, standing: 'confirmed' } : chosen;
  // Epochs start again when the store is reset. An answer to a question that is older than the target may just be late.
  return target.standing !== 'confirmed' && askedAt > target.chosenAt ? chosen : target;
}

const isSame = (one: PrimaryAddress, other: PrimaryAddress): boolean => one.epoch === other.epoch && isSameAddress(one, other);
