import type { Millis } from '@reknit/base';
import type { Timer } from '@reknit/runtime';

/** Fires only after pending input was read, so an answer that came during a stall of this process can still cancel it. */
export function answerTimeout(delay: Millis, callback: () => void): Timer {
  let afterReading: NodeJS.Immediate | undefined;
  const timer = setTimeout(() => {
    afterReading = setImmediate(callback);
  }, delay);
  return {
    cancel: () => {
      clearTimeout(timer);
      clearImmediate(afterReading);
    },
  };
}
