import { testOpening } from './opens-whole.js';
import { MACHINES } from './sets.js';

testOpening(MACHINES);
