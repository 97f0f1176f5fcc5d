// A drill works on real processes, so its clock and its randomness are those of Node.js.
import { type Clock, type Random, sleep as sleepOn } from '@reknit/runtime';
import { createNodeClock, createNodeRandom } from '@reknit/runtime/node';

export const clock: Clock = createNodeClock();
export const random: Random = createNodeRandom();

export const sleep = (ms: number): Promise<void> => sleepOn(clock, ms);
