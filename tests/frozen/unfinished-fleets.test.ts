import { testOpening } from './opens-whole.js';
import { UNFINISHED_FLEETS } from './sets.js';

testOpening(UNFINISHED_FLEETS);
