import { moveThroughFault } from '../../support/moving-fleet.js';
import { serveSearch } from '../worker.js';

serveSearch<'moves'>((_, seed) => moveThroughFault(seed));
