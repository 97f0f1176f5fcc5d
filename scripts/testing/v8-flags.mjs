// V8 assumes idle processors for its compiler. Tests and soaks use all of them, so the total CPU time counts.

/**
 * For a process that computes for seconds. Node.js 20 has no cheap optimising compiler, and spends a third of that time on
 * functions that are barely hot. A process that simulates for minutes is faster without these flags, and later versions lack the first.
 */
export const SHORT_RUN_FLAGS = process.versions.node.startsWith('20.')
  ? ['--interrupt-budget=600000', '--max-inlined-bytecode-size-cumulative=200']
  : [];

/** Most objects of a simulation die young. */
export const SIMULATION_FLAGS = ['--max-semi-space-size=64'];
