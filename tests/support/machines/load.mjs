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
const acknowledged = load.history
  .flatMap(({ outcome, returnedAt }) => (outcome.kind === 'ok' && outcome.wrote ? [returnedAt] : []))
  .sort((left, right) => left - right);
const gapsMs = phases.map((from, phase) => {
  const to = phases[phase + 1] ?? end;
  const moments = [...acknowledged.filter((moment) => moment > from && moment < to), to];
  return Math.round(moments.reduce((longest, moment, at) => Math.max(longest, moment - (moments[at - 1] ?? from)), 0));
});
console.log(JSON.stringify({ gapsMs, ...load.judge() }));
process.exit(0);
