export { CheckedLoad, type ClientFactory } from './load/checked-load.js';
