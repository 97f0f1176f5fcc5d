export { checkMachine } from './check-machine.js';
export { finishUpgrade } from './finish.js';
export { singleMachine, upgradeMachine } from './one-machine.js';
export type { Host } from './order.js';
export { hasMembers, requireFloor, rollUpgrade, type UpgradeOptions } from './roll.js';
export { describeStayingInstances } from './staying-instances.js';
