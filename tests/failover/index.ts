// The process of one site of the soak `failover`.
import { measure } from './measure.js';
import { measureProxy, runPgbench } from './pgbench.js';
import { runRestores } from './restores.js';
import { runRound } from './round.js';
import { serveSite } from './serve.js';
import { Site } from './site.js';

serveSite(Site.open, { round: runRound, measure, pgbench: runPgbench, proxy: measureProxy, restores: runRestores });
