/** If nobody awaits the promise, its rejection does not count as unhandled. */
export function deferred<T = void>(): PromiseWithResolvers<T> {
  const parts = Promise.withResolvers<T>();
  parts.promise.catch(() => undefined);
  return parts;
}
