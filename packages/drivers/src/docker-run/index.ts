export { LOAN_FILE } from '../owners/lent-policies.js';
export { aroundStopOfAll } from './around-stop.js';
export type { FencedContainer } from './started-containers.js';
