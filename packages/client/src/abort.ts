// Lets any number of calls wait for one AbortSignal through a single listener. Node.js warns of a leak at the eleventh listener.

interface SharedListener {
  readonly callbacks: Set<() => void>;
  readonly listener: () => void;
}

const listeners: WeakMap<AbortSignal, SharedListener> = new WeakMap();
const NOTHING = (): void => undefined;

/** Returns a function that removes the callback. A signal that is aborted already does not call back. */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (signal === undefined) return NOTHING;
  const { callbacks, listener } = listeners.get(signal) ?? listenTo(signal);
  callbacks.add(callback);
  return () => {
    if (!callbacks.delete(callback) || callbacks.size > 0) return;
    listeners.delete(signal);
    signal.removeEventListener('abort', listener);
  };
}

function listenTo(signal: AbortSignal): SharedListener {
  const callbacks = new Set<() => void>();
  const listener = (): void => {
    for (const callback of callbacks) callback();
  };
  signal.addEventListener('abort', listener);
  const shared = { callbacks, listener };
  listeners.set(signal, shared);
  return shared;
}
