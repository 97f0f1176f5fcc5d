// Runs a checked load at the desk of site.ts, until SIGTERM. It then prints the verdict, and for each phase the longest time between
// two acknowledged writes. SIGUSR2 begins the next phase.
import { once } from 'node:events';
import { createNodeClock } from '@reknit/runtime/node';
import { CheckedLoad } from '../../../packages/drill/dist/load/checked-load.js';

const clock = createNodeClock();
const load = new CheckedLoad({ endpoints: process.argv.slice(2), clock, clients: 3 });
const phases = [clock.now()];
process.on('SIGUSR2', () => phases.push(clock.now()));
load.start();
console.log('begun');
await once(process, 'SIGTERM');
const end = clock.now();
await load.finish();
const gapsMs = phases.map((from, at) => Math.round(load.longestWriteGap(from, phases[at + 1] ?? end)));
console.log(JSON.stringify({ gapsMs, ...load.judge() }));
process.exit(0);
