const unused = (): never => {
  throw new Error('the engine does not use this');
};

export const UNUSED_RUNTIME = {
  network: { listen: unused, connect: unused },
  processes: { self: { pid: 1, startTime: 1 }, spawn: unused, identify: unused, state: unused, signal: unused, watch: unused },
  log: { log: () => undefined },
};
