// The process of one site of the soak `power`.
import { CopySite, type SiteOptions } from '../copies/site.js';
import { serveSite } from '../failover/serve.js';
import { LoopDisks } from './loop-disks.js';
import { runPowerRound } from './round.js';

serveSite((options: SiteOptions) => CopySite.open(options, LoopDisks), { round: runPowerRound });
