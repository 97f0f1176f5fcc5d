// The process of one site, which scripts/failover-sites.mjs starts in namespaces of its own. Each line of its input is a request,
// and gets one line of output.
import { createInterface } from 'node:readline';
import { measure } from './measure.js';
import { measureProxy, runPgbench } from './pgbench.js';
import { runRestores } from './restores.js';
import { runRound } from './round.js';
import { Site } from './site.js';

const REQUESTS = { round: runRound, measure, pgbench: runPgbench, proxy: measureProxy, restores: runRestores };

let site: Site;

async function answer(name: 'open' | keyof typeof REQUESTS, argument: never): Promise<unknown> {
  if (name !== 'open') return await REQUESTS[name](site, argument);
  site = await Site.open(argument);
  return {};
}

createInterface(process.stdin)
  .on('line', (line) => {
    const [name, argument] = JSON.parse(line);
    answer(name, argument as never).then(
      (result) => console.log(JSON.stringify({ result })),
      (error: Error) => console.log(JSON.stringify({ error: error.message })),
    );
  })
  // The kernel then kills all other processes of the site.
  .on('close', () => process.exit());
