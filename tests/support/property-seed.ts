// Runs before each test file, so that properties draw the same values whenever a run has the same seed.
import * as fc from 'fast-check';
import { SEED_OFFSET } from './search-size.js';

fc.configureGlobal({ seed: SEED_OFFSET + 1 });
