// V8 assumes idle processors for its compiler and collector. Tests and soaks use all of them, so the total CPU time counts.

/**
 * Node.js 20 has no cheap optimising compiler, and spends a third of a simulation compiling functions that are barely hot. Later
 * versions refuse the first flag.
 */
export const COMPILER_FLAGS = process.versions.node.startsWith('20.')
  ? ['--interrupt-budget=600000', '--max-inlined-bytecode-size-cumulative=200']
  : [];

/** Most objects of a simulation die young. */
export const SIMULATION_FLAGS = [...COMPILER_FLAGS, '--single-threaded-gc', '--max-semi-space-size=64'];
