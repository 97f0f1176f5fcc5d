export { type ConformanceBench, type DefineCheck, driverConformance } from './conformance.js';
export { componentConformance } from './kind-conformance.js';
