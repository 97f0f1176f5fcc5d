// The entry point that the runner (scripts/mutation-tests.mjs) bundles.
export { describeSearch } from './mutant.js';
export { MUTANTS } from './mutants/index.js';
