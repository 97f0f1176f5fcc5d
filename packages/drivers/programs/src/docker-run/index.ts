export { LOAN_FILE } from '@reknit/owners';
export { aroundStopOfAll } from './around-stop.js';
export type { FencedContainer } from './started-containers.js';
