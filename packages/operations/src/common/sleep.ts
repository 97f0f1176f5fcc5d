import { pollFor } from '@reknit/base';
import { givenPlatform } from './platform.js';

/** The time since the start of this process. */
export const uptimeMs = (): number => (givenPlatform()?.clock ?? performance).now();

export const sleep = (ms: number): Promise<void> =>
  new Promise((resolve) => givenPlatform()?.clock.after(ms, resolve) ?? setTimeout(resolve, ms));

/** `pollFor` on the platform's clock. */
export function poll<Found>(
  withinMs: number,
  look: () => Found | Promise<Found>,
  everyMs: number = 50,
): Promise<Found | undefined> {
  const deadline = uptimeMs() + withinMs;
  return pollFor(look, { pause: () => sleep(everyMs), isOver: () => uptimeMs() > deadline });
}
