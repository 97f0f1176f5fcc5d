export { openSoak, type Soak, type SoakFault, type SoakOptions, type SoakReport } from './load/soak.js';
export { openStallSoak, type StallSoak, type StallSoakOptions } from './load/stall-soak.js';
