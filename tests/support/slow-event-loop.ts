// Stands for an overloaded machine, on which a process waits long for each of its turns. It uses no processor time.

export interface SlowEventLoop extends Disposable {
  turns: number;
}

/** Each turn of this process's event loop takes this long, until the result is disposed. */
export function slowEventLoop(turnMs: number): SlowEventLoop {
  const never = new Int32Array(new SharedArrayBuffer(4));
  const stall = (): void => {
    Atomics.wait(never, 0, 0, turnMs);
    loop.turns++;
    next = setImmediate(stall);
  };
  let next = setImmediate(stall);
  const loop = { turns: 0, [Symbol.dispose]: () => clearImmediate(next) };
  return loop;
}
