// Measures for how long this process could not run. A time-out that has passed meanwhile says nothing about the other side.
import { givenPlatform } from './platform.js';

const TICK_MS = 50;

export async function withOwnDelay<Result>(work: () => Promise<Result>): Promise<{ result: Result; delayMs: number }> {
  if (givenPlatform() !== undefined) return { result: await work(), delayMs: 0 };
  const beganAt = performance.now();
  let ticks = 0;
  const timer = setInterval(() => ticks++, TICK_MS);
  try {
    const result = await work();
    return { result, delayMs: performance.now() - beganAt - ticks * TICK_MS };
  } finally {
    clearInterval(timer);
  }
}
