// The kernel's and the operator's statements about a process. They are proofs, which several classes weigh alike.

import { type Message, say } from '@reknit/base/codes';
import { endedInOrder, type Facts, sayExit } from '@reknit/model';
import { type EvidenceRule, worded } from '../fault-class.js';
import { LOOP_EXITS, repeatedExitCount } from './repeated-exits.js';

export const PROCESS_GONE: EvidenceRule = {
  id: 'process-gone',
  from: 'kernel',
  means: 'its process is gone or a zombie',
  weight: 'rules-out',
  ...worded((f) => (f.processState === 'gone' ? say('finding.gone', { pid: f.process?.pid ?? '?' }) : undefined)),
};

export const PROCESS_LIVES: EvidenceRule = {
  id: 'process-lives',
  from: 'kernel',
  means: 'its process still exists',
  weight: 'rules-out',
  ...worded((f) => (isAlive(f) ? say('finding.alive', { state: f.processState }) : undefined)),
};

export const STOPPED: EvidenceRule = {
  id: 'stopped',
  from: 'kernel',
  means: 'its process is stopped (state T), which explains the symptoms',
  weight: 'rules-out',
  ...worded((f) => (f.processState === 'stopped' ? say('finding.runs-nothing') : undefined)),
};

/** Nothing is done to a process while it is unknown whether it is alive. */
export const KERNEL_NOT_ASKED: EvidenceRule = {
  id: 'kernel-not-asked',
  from: 'kernel',
  means: 'its process is unknown, so the kernel cannot be asked about it',
  weight: 'rules-out',
  finding: (f) => (f.processState === 'unknown' ? 'no process is known that the kernel could be asked about' : undefined),
};

/** A dead process is started. Only a fault that makes every start futile comes before that. */
export const DEAD_AND_NOT_LOOPING: EvidenceRule = {
  id: 'dead-and-not-looping',
  from: 'kernel',
  means: 'its process is gone and not in a crash loop, so a restart is tried first',
  weight: 'rules-out',
  ...worded((f) => (f.processState === 'gone' && repeatedExitCount(f) < LOOP_EXITS ? say('finding.restart-first') : undefined)),
};

export const ANNOUNCED: EvidenceRule = {
  id: 'announced',
  from: 'marks',
  means: 'a planned stop is in force',
  weight: -8,
  finding: (f) => (f.plannedStop === undefined ? undefined : `a planned stop by ${f.plannedStop.by} is in force`),
};

export const FATAL_MARK: EvidenceRule = {
  id: 'fatal-mark',
  from: 'exit journal',
  means: 'its exit journal names a fatal cause',
  weight: 2,
  finding: (f) => (f.exitMark?.ending === 'fatal' ? `its exit journal says "${f.exitMark.reason}"` : undefined),
};

export const ORDERLY_EXIT: EvidenceRule = {
  id: 'orderly-exit',
  from: 'exit journal',
  means: 'it shut down gracefully after a signal',
  weight: -2,
  ...worded((f) => (endedInOrder(f) ? say('finding.graceful-exit', { reason: f.exitMark?.reason }) : undefined)),
};

/** Reknit is the only one who stops a program of its own, so there an exit with code 0 remains a crash. A series of exits is a loop. */
export const EXITED_CLEANLY: EvidenceRule = {
  id: 'exited-cleanly',
  from: 'exit status',
  means: 'systemd or Docker runs it, and it has exited with success',
  weight: 6,
  ...worded((f) => {
    const isSuccess = f.exit?.isClean ?? (f.exit?.code === 0 && f.exit.oomKilled !== true);
    const isClean = f.isOwned === true && f.processState === 'gone' && isSuccess;
    return isClean && repeatedExitCount(f) < LOOP_EXITS ? sayExit(f.exit) : undefined;
  }),
};

export const isAlive = ({ processState }: Facts): boolean =>
  processState === 'running' || processState === 'stopped' || processState === 'blocked';

export const lastEnd = (facts: Facts): string => sayLastEnd(facts).text;

export const sayLastEnd = ({ exits, exit }: Facts): Message => sayExit(exits.at(-1)?.exit ?? exit);
