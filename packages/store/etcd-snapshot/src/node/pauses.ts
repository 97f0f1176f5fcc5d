import { setImmediate } from 'node:timers/promises';

const SLICE_MS = 5;

/** Returns a function to await between steps of synchronous work. It gives the event loop a turn every few milliseconds. */
export function pauses(signal: AbortSignal | undefined): () => Promise<void> {
  let sliceEnd = performance.now() + SLICE_MS;
  return async () => {
    signal?.throwIfAborted();
    if (performance.now() < sliceEnd) return;
    await setImmediate();
    sliceEnd = performance.now() + SLICE_MS;
  };
}
