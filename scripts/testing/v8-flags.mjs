// V8's flags for the tests and soaks that simulate.

/** Most objects of a simulation die young. */
export const SIMULATION_FLAGS = ['--max-semi-space-size=64'];
