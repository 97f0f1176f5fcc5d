// Gathers the facts of one subject: first those that need no request (the kernel's process state, the owner's marks),
// then the requested experiments. An experiment has a short deadline, and is cheap where it matters: a dead process
// refuses a connection at once.
import type { Millis } from '@reknit/base';
import type { Boot, Driver, Probe } from '@reknit/model';
import { bareFacts, type ContextFacts, type ExitMark, type Facts } from '@reknit/model';
import type { Experiment } from './faults/fault-class.js';

/** The facts that the caller knows without asking the driver. */
type Observed = 'process' | 'exit' | 'silence' | 'vitals' | 'votes' | 'observerLateMs' | 'exits' | 'plannedStop';

export interface Question extends Pick<Facts, 'subject' | 'at' | Observed> {
  readonly boot: Boot | undefined;
  /** Fields that are left out are unknown. */
  readonly surroundings?: Partial<ContextFacts>;
}

/** A loopback connection is accepted or refused within a millisecond, so a longer wait is a finding in itself. */
const PROBE_TIMEOUT_MS: Millis = 150;
const NOT_TRIED: Probe = { connect: 'not-tried', health: 'not-tried' };

/** Returns the facts that need no experiment. */
export function knownFacts(driver: Driver, { boot: _, surroundings, ...question }: Question): Facts {
  const { process, subject, at } = question;
  return {
    ...bareFacts(subject, at),
    ...surroundings,
    ...question,
    processState: process === undefined ? 'unknown' : driver.state(process),
  };
}

export async function carryOut(
  experiments: ReadonlySet<Experiment>,
  driver: Driver,
  question: Question,
  known: Facts,
): Promise<Facts> {
  const { subject } = question;
  const { connect, health: answered } = experiments.has('connect') ? await probeOnce(driver, subject) : known;
  // For a stopped process the kernel goes on accepting connections, which a probe of its port takes for an answer.
  const health = known.processState === 'stopped' && answered === 'good' ? 'silent' : answered;
  const exitMark = experiments.has('read-exit-journal') ? ownMark(driver.exitMark?.(subject), question) : known.exitMark;
  const lastWords = experiments.has('read-log') ? driver.lastWords?.(subject) : known.lastWords;
  return { ...known, connect, health, exitMark, lastWords };
}

async function probeOnce(driver: Driver, subject: string): Promise<Probe> {
  try {
    return await driver.probe(subject, PROBE_TIMEOUT_MS);
  } catch {
    return NOT_TRIED;
  }
}

/** A mark that an earlier boot left says nothing about this one. */
function ownMark(mark: ExitMark | undefined, { process, boot }: Question): ExitMark | undefined {
  if (mark === undefined) return undefined;
  if (boot !== undefined) return mark.bootId === boot.bootId ? mark : undefined;
  return mark.pid === process?.pid ? mark : undefined;
}
