// The process of one site of the soak `failover`.
import { measure } from './measure.js';
import { measureProxy, runPgbench } from './pgbench.js';
import { runRestores } from './restores.js';
import { runRound } from './round.js';
import { serveSite } from './serve.js';
import { DatabaseSite } from './site.js';

serveSite(DatabaseSite.open, { round: runRound, measure, pgbench: runPgbench, proxy: measureProxy, restores: runRestores });
