import { SCENARIOS } from '../../../packages/simulator/test/failover/scenarios.js';
import { messageOf, serveSearch } from '../worker.js';

serveSearch<'failover'>(({ scenario }, seed) => SCENARIOS[scenario](seed).then(() => undefined, messageOf));
