// The process of one site of the soak `copies`.
import { serveSite } from '../failover/serve.js';
import { runRound } from './round.js';
import { Site } from './site.js';

serveSite(Site.open, { round: runRound });
