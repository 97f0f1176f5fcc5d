// The process of one site of the soak `copies`.
import { serveSite } from '../failover/serve.js';
import { runRound } from './round.js';
import { CopySite } from './site.js';

serveSite(CopySite.open, { round: runRound });
