// When a stop signal goes to all processes of a service, a program may have exited before the agent hears its own signal: the
// sender may reach the program first, and the thread that takes the signal may be preempted. The engine would record a crash and start
// the program again, so it is told of such an exit a moment later.
import type { Millis } from '@reknit/base';
import type { Driver, ProcessEnd } from '@reknit/model';
import type { Clock } from '@reknit/runtime';

/** This is many time slices of a busy machine, and less than the silence after which a process is suspected. */
const OWN_SIGNAL_WITHIN_MS: Millis = 100;

/** A shell or npm adds 128 to the number of the signal that has ended its child. */
const ORDERLY_CODES: ReadonlySet<number | undefined> = new Set([0, 128 + 2, 128 + 15]);

const mayAnswerStopSignal = ({ exit }: ProcessEnd): boolean =>
  exit?.signal === 'SIGTERM' || exit?.signal === 'SIGINT' || ORDERLY_CODES.has(exit?.code);

/**
 * Crashes, and exits that the engine has asked for, are told at once.
 * @param driver a plain object, as `combineDrivers` makes it
 */
export function delayingOrderlyExits(driver: Driver, clock: Clock): Driver {
  /** By subject, the pid that was last asked to stop. */
  const asked = new Map<string, number>();
  return {
    ...driver,
    get subjects() {
      return driver.subjects;
    },
    start: (subject, token, onEnd) => {
      asked.delete(subject);
      const process = driver.start(subject, token, (end) => {
        if (asked.get(subject) === process.pid || !mayAnswerStopSignal(end)) return onEnd(end);
        // After a stall the timer is due before the event loop has read its signals.
        clock.after(OWN_SIGNAL_WITHIN_MS, () => clock.soon(() => onEnd(end)));
      });
      return process;
    },
    stop: (subject, process, graceMs) => {
      asked.set(subject, process.pid);
      return driver.stop(subject, process, graceMs);
    },
  };
}
