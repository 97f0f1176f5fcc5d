// Sends requests from the desk of site.ts without a break. Each SIGUSR2 prints the outcome since the last one, and goes on with the
// URLs that the file `fronts` names by then.
import { readFileSync } from 'node:fs';
import { startLoad } from '../../../scripts/deploy-site.mjs';

const begin = () => startLoad(JSON.parse(readFileSync('fronts', 'utf8')));

let load = begin();
process.on('SIGUSR2', async () => {
  const outcome = load.stop();
  load = begin();
  console.log(JSON.stringify(await outcome));
});
// Neither the load nor a signal handler keeps a process alive.
setInterval(() => undefined, 60_000);
console.log('begun');
