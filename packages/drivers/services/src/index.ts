export { examineOwned } from './examine-owned.js';
export { lookAtCalls } from './look-at-calls.js';
export { factsOfLook } from './look-facts.js';
export { OwnedDriver } from './owned-driver.js';
export { ownedSecretsOf } from './owned-secrets.js';
export { componentCalled } from './real-names.js';
export { serviceOfProcess } from './service-of.js';
export { commandForOutput } from './standing.js';
