// Causes that show in how a process runs or has ended: signals, and what its threads do.
import { type CauseEntry, isSilent, system } from '../cause-entry.js';
import type { CauseFacts, ProcessFacts, ThreadWait } from '../facts.js';

const FAULT_SIGNALS: Readonly<Record<string, string>> = {
  SIGSEGV: 'a segmentation fault',
  SIGBUS: 'a bus error',
  SIGILL: 'an illegal instruction',
  SIGFPE: 'an arithmetic fault',
  SIGSYS: 'a forbidden system call',
  SIGABRT: 'an abort',
};
/** A shell reports the signal that ended its child as 128 plus its number. */
const SHELL_CODES: Readonly<Record<number, string>> = {
  132: 'SIGILL',
  134: 'SIGABRT',
  135: 'SIGBUS',
  137: 'SIGKILL',
  139: 'SIGSEGV',
  143: 'SIGTERM',
};

const signalOf = ({ exit }: Pick<CauseFacts, 'exit'>): string => exit?.signal ?? SHELL_CODES[exit?.code ?? 0] ?? '';

/** Nothing that such a process wrote or did explains its end. */
export const wasKilled = (facts: Pick<CauseFacts, 'exit'>): boolean => /^SIG(?:KILL|TERM|INT|HUP|USR\d)$/.test(signalOf(facts));

export const nativeCrash: CauseEntry = {
  name: 'native-crash',
  location: 'process',
  meaning: 'Native code has crashed, for example with a segmentation fault.',
  confirmedBy: 'the signal that ended it',
  nextStep: 'look at its core dump (coredumpctl), and at native modules that were changed lately',
  clue: /segmentation fault|(?:exited on|crashed by|terminated by) signal:? (?:11|7|4)\b|detected by the Java Runtime|double free/i,
  fromError: () => ({ summary: 'one of its processes crashed in native code', support: 'said' }),
  fromState(facts) {
    const signal = signalOf(facts);
    if (FAULT_SIGNALS[signal] === undefined) return undefined;
    // A program aborts for a reason, which its log may give.
    const support = signal === 'SIGABRT' ? 'guessed' : facts.exit?.signal === undefined ? 'observed' : 'confirmed';
    return { summary: `it crashed with ${FAULT_SIGNALS[signal]} (${signal})`, support };
  },
};

export const signalled: CauseEntry = {
  name: 'signalled',
  location: 'process',
  meaning: 'Something has killed or suspended the process with a signal.',
  confirmedBy: 'the kernel reports all its threads as stopped',
  nextStep: 'find out who sent the signal;  dmesg  shows whether it was the kernel',
  fromState(facts) {
    if (wasKilled(facts)) return { summary: `something ended it with ${signalOf(facts)}`, support: 'observed' };
    const waits = facts.process?.waits;
    if (waits?.stopped === undefined) return undefined;
    const support = Object.keys(waits).length === 1 ? 'confirmed' : 'observed';
    return {
      summary: 'a signal or a debugger has suspended it',
      support,
      nextStep: 'find out who sent SIGSTOP, or attached a debugger',
    };
  },
};

const percent = (share: number): string => `${Math.min(100, Math.round(share * 100))} %`;
const isBusy = ({ runnableShare }: ProcessFacts): boolean => runnableShare > 0.9;
const hungProcess = (facts: CauseFacts): ProcessFacts | undefined => (isSilent(facts) ? facts.process : undefined);
const moreThanUsual = ({ waits, usualWaits = waits }: ProcessFacts, wait: ThreadWait): number =>
  (waits[wait] ?? 0) - (usualWaits[wait] ?? 0);

export const cpuStarved: CauseEntry = {
  name: 'cpu-starved',
  location: 'host',
  meaning: 'The program is ready to run, but gets almost no processor time.',
  nextStep: 'raise limits.cpu, or find what else uses the processors with  top',
  fromState(facts) {
    const process = hungProcess(facts);
    if (process === undefined || !isBusy(process) || process.runningShare > (process.isThrottled ? 0.25 : 0.02)) return undefined;
    return {
      summary: process.isThrottled ? 'it is throttled at its CPU limit' : 'it gets no CPU time, because the host is overloaded',
      support: 'observed',
      evidence: [system(`a thread that is ready to run ran for ${percent(process.runningShare)} of the time`)],
    };
  },
};

export const busyLoop: CauseEntry = {
  name: 'busy-loop',
  location: 'process',
  meaning: 'The program computes without a pause, and does not answer.',
  nextStep: 'profile it, and look for an endless loop, a backtracking regular expression or too much load',
  fromState(facts) {
    const process = hungProcess(facts);
    if (process === undefined || !isBusy(process)) return undefined;
    return {
      summary: 'it spins in a busy loop or a long computation',
      support: (process.usualCpuPercent ?? 0) < 70 ? 'observed' : 'guessed',
      evidence: [system(`it was on a CPU or ready for one ${percent(process.runnableShare)} of the time`)],
    };
  },
};

export const blockedCall: CauseEntry = {
  name: 'blocked-call',
  location: 'process',
  meaning: 'The program hangs on a pipe or a child process.',
  nextStep: 'give that call a timeout, and make sure that the other end of each pipe is read',
  fromState(facts) {
    const process = hungProcess(facts);
    const wait = process && (['pipe', 'child'] as const).find((each) => moreThanUsual(process, each) > 0);
    if (wait === undefined) return undefined;
    const what = wait === 'pipe' ? 'a pipe' : 'a child process';
    return {
      summary: `it is blocked on ${what}`,
      support: 'observed',
      evidence: [system(`${process?.waits[wait]} of its threads wait for ${what}`)],
    };
  },
};

export const deadlock: CauseEntry = {
  name: 'deadlock',
  location: 'process',
  meaning: 'The program is idle and does not answer, because its threads wait for each other.',
  nextStep: 'take a thread dump when it recurs (jstack, py-spy dump, SIGQUIT for Go), and check the order of its locks',
  clue: /all goroutines are asleep|Java-level deadlock|\bEDEADLK\b|deadlock (?:avoided|detected)|no live threads left/i,
  fromError: () => ({ summary: 'its threads are in a deadlock', support: 'said' }),
  fromState(facts) {
    const process = hungProcess(facts);
    if (process?.waits.lock === undefined || isBusy(process) || process.awaitedLock !== undefined) return undefined;
    // Threads also queue behind one that waits for another service, or that sleeps.
    if (facts.peers.some((peer) => peer.connections > peer.usualConnections) || moreThanUsual(process, 'timer') > 1)
      return undefined;
    const isAlone = facts.peers.every(({ connections }) => connections === 0);
    if (moreThanUsual(process, 'lock') > 0)
      return {
        summary: 'its threads wait for locks, probably in a deadlock',
        support: isAlone ? 'observed' : 'guessed',
        evidence: [
          system(
            `it is idle, and ${process.waits.lock} threads wait on a futex without a timeout, usually ${process.usualWaits?.lock ?? 0}`,
          ),
        ],
      };
    // The kernel does not see the locks of goroutines and promises.
    if (!isAlone || facts.errors.some(({ severity }) => severity === 'trace')) return undefined;
    const evidence = [system('it is idle, and has no TCP connection to another service')];
    return { summary: 'its requests wait for something inside the process, as in a deadlock', support: 'guessed', evidence };
  },
};
