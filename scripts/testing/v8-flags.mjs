// V8's flags for the tests and soaks that simulate.

/** Most objects of a simulation die young. */
export const SIMULATION_FLAGS = ['--max-semi-space-size=64'];

/** A process that runs hundreds of files keeps all their modules, and V8 would mark them again at each small step of its heap. */
export const SHARED_PROCESS_FLAGS = [...SIMULATION_FLAGS, '--initial-old-space-size=256'];

/** A quick test has ended before V8's last compiler, TurboFan, has paid for itself. */
export const SHORT_TEST_FLAGS = ['--max-opt=2'];
