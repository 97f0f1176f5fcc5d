// Tells a listener of every process that ends or cannot be started, before the engine hears of it: at that moment the driver still has
// that process's last words.
import type { Driver, ProcessEnd } from '@reknit/model';
import { routeDriver } from '@reknit/model';
import type { Exit } from './contract.js';

type ExitListener = (subject: string, exit: Exit) => void;

/** Tells the listener of each orderly stop that has needed SIGKILL. @param driver a plain object, as `combineDrivers` makes it */
export function reportingKills(driver: Driver, listener: (subject: string, pid: number) => void): Driver {
  return {
    ...routeDriver(() => driver),
    get subjects() {
      return driver.subjects;
    },
    stop: (subject, process, graceMs) => {
      const stopping = driver.stop(subject, process, graceMs);
      // The caller gets the same promise, and handles its failure.
      stopping.then((outcome) => outcome === 'killed' && listener(subject, process.pid)).catch(() => undefined);
      return stopping;
    },
  };
}

/** @param driver a plain object, as `combineDrivers` makes it */
export function reportingExits(driver: Driver, listener: ExitListener): Driver {
  const reporting =
    (subject: string, onEnd: (end: ProcessEnd) => void) =>
    (end: ProcessEnd): void => {
      listener(subject, { kind: 'ended', exit: end.exit });
      onEnd(end);
    };
  return {
    ...routeDriver(() => driver),
    get subjects() {
      return driver.subjects;
    },
    start: (subject, token, onEnd) => {
      try {
        return driver.start(subject, token, reporting(subject, onEnd));
      } catch (error) {
        listener(subject, { kind: 'not-started', cause: error instanceof Error ? error.message : String(error) });
        throw error;
      }
    },
    watch: (subject, process, onEnd) => driver.watch(subject, process, reporting(subject, onEnd)),
  };
}
