// What scripts/soaks/truth.mjs needs besides a world.

export { describeCoverage, describeDeployment } from './coverage.js';
export { judge, transcriptOf } from './judge.js';
export { drawPlan } from './plan.js';
