// Tells a listener of every process that ends or cannot be started, before the engine hears of it: at that moment the driver still has
// that process's last words.
import type { SubjectStatus } from '@reknit/health';
import type { Driver, ExitStatus, ProcessEnd, Run } from '@reknit/model';
import { routeDriver } from '@reknit/model';
import type { Exit } from './contract.js';

type ExitListener = (subject: string, exit: Exit) => void;

export const describeEnd = ({ code, signal }: ExitStatus = {}): string =>
  code !== undefined ? `it exited with code ${code}` : signal === undefined ? 'it exited' : `it was ended by ${signal}`;

/** Returns undefined while the run goes on, or while the engine repeats one whose exit code nobody has seen. */
export function whyRunFailed({ outcome, exit, reason }: Run, { state }: SubjectStatus): string | undefined {
  if (outcome === 'unknown') return state === 'halted' ? 'nobody has seen the exit code of its run' : undefined;
  if (outcome === 'failed') return reason === undefined ? describeEnd(exit) : `it cannot be started: ${reason.text}`;
  return outcome && (outcome === 'timed-out' ? 'its run has passed start.within' : 'its run was stopped');
}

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
