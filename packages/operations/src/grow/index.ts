export type { GrowOptions } from './fleet.js';
export { type Grown, growFleet } from './grow.js';
export { runTakeover } from './takeover.js';
