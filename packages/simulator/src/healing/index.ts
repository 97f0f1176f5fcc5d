// Simulated healing has its own entry point, because it imports the members' driver and the client, which depend on Node.js.
export { HEALING_FAULT_KINDS, type HealingFaultKind } from './faults/catalogue.js';
export { runHealing } from './healing-run.js';
export type { HealingOptions, HealingReport, Strike } from './options.js';
