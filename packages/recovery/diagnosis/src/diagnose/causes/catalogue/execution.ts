// Causes that show in how a process runs or has ended: signals, and what its threads do.
import { type Message, say } from '@reknit/base/codes';
import { blameProcess, type CauseEntry, isSeenSilent, isSilent, system } from '../cause-entry.js';
import type { CauseFacts, ProcessFacts, ThreadWait } from '../facts.js';
import { protocolOf } from '../protocols.js';
import { isAwaited, stalledServer } from '../waiting.js';
import { cpuUserIn, pressureOn } from './host.js';

const FAULT_SIGNALS: Readonly<Record<string, Message>> = {
  SIGSEGV: say('term.sigsegv'),
  SIGBUS: say('term.sigbus'),
  SIGILL: say('term.sigill'),
  SIGFPE: say('term.sigfpe'),
  SIGSYS: say('term.sigsys'),
  SIGABRT: say('term.sigabrt'),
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
  precedence: 330,
  location: 'process',
  afterChange: 'own',
  meaning: 'Native code has crashed, for example with a segmentation fault.',
  confirmedBy: 'the signal that ended it',
  clue: /segmentation fault|(?:exited on|crashed by|terminated by) signal:? (?:11|7|4)\b|detected by the Java Runtime|double free/i,
  fromError: () => ({ summary: say('cause.native-crash.child'), support: 'said' }),
  fromState(facts) {
    const signal = signalOf(facts);
    if (FAULT_SIGNALS[signal] === undefined) return undefined;
    // A program aborts for a reason, which its log may give.
    const support = signal === 'SIGABRT' ? 'guessed' : facts.exit?.signal === undefined ? 'observed' : 'confirmed';
    return { summary: say('cause.native-crash', { fault: FAULT_SIGNALS[signal], signal }), support };
  },
  texts: {
    'cause.native-crash': 'it crashed with {fault} ({signal})',
    'cause.native-crash.child': 'one of its processes crashed in native code',
    'fix.native-crash': 'look at its core dump (coredumpctl), and at native modules that were changed lately',
  },
};

export const signalled: CauseEntry = {
  name: 'signalled',
  precedence: 60,
  location: 'process',
  meaning: 'Something has killed or suspended the process with a signal.',
  confirmedBy: 'the kernel reports all its threads as stopped, or systemd reports a timeout',
  fromState(facts) {
    if (wasKilled(facts) && facts.hasTimedOut)
      return { summary: say('cause.signalled.timeout'), support: 'confirmed', nextStep: say('fix.signalled.timeout') };
    if (wasKilled(facts)) return { summary: say('cause.signalled', { signal: signalOf(facts) }), support: 'observed' };
    const waits = facts.process?.waits;
    if (waits?.stopped === undefined) return undefined;
    const support = Object.keys(waits).length === 1 ? 'confirmed' : 'observed';
    return {
      summary: say('cause.signalled.suspended'),
      support,
      nextStep: say('fix.signalled.suspended'),
    };
  },
  texts: {
    'cause.signalled': 'something ended it with {signal}',
    'cause.signalled.suspended': 'a signal or a debugger has suspended it',
    'cause.signalled.timeout': 'systemd ended it at the time limit of its unit',
    'fix.signalled': 'find out who sent the signal;  dmesg  shows whether it was the kernel',
    'fix.signalled.suspended': 'find out who sent SIGSTOP, or attached a debugger',
    'fix.signalled.timeout': 'find out what it was waiting for, or raise TimeoutStartSec= or RuntimeMaxSec=',
  },
};

/** A process that gets this share of a processor, or less, is ready to run all the time whatever it does. */
export const STARVED_SHARE_MAX = 0.1;

const percent = (share: number): string => `${Math.min(100, Math.round(share * 100))} %`;
const isBusy = ({ runnableShare }: ProcessFacts): boolean => runnableShare > 0.9;
const isIdle = ({ runnableShare }: ProcessFacts): boolean => runnableShare <= 0.5;
const hungProcess = (facts: CauseFacts): ProcessFacts | undefined => (isSilent(facts) ? facts.process : undefined);
const moreThanUsual = ({ waits, usualWaits = waits }: ProcessFacts, wait: ThreadWait): number =>
  (waits[wait] ?? 0) - (usualWaits[wait] ?? 0);

/** A server that starts more workers has more threads of every kind. */
function hasGrownAlike({ waits, usualWaits = waits }: ProcessFacts, wait: ThreadWait): boolean {
  const [all, usual] = [waits, usualWaits].map((each) => Object.values(each).reduce((sum, count) => sum + count, 0));
  return (waits[wait] ?? 0) <= Math.round(((usualWaits[wait] ?? 0) * all!) / Math.max(1, usual!));
}

/** What waits on a Unix socket is not measured, and a web server mostly waits for the application behind it. */
const mayWaitUnseen = ({ traffic, dependencies, programs }: CauseFacts): boolean =>
  protocolOf({ programs, addresses: [] }) === 'HTTP' ||
  [
    ...(traffic?.declared ?? []),
    ...dependencies.flatMap(({ relation, addresses }) => (relation === 'self' ? [] : addresses)),
  ].some((address) => address.startsWith('/'));

export const cpuStarved: CauseEntry = {
  name: 'cpu-starved',
  precedence: 360,
  location: 'host',
  meaning: 'The program is ready to run, but gets almost no processor time.',
  fromState(facts) {
    const process = hungProcess(facts);
    if (process === undefined || !isBusy(process)) return undefined;
    // Processor time would not bring the answer that it waits for.
    if (stalledServer(facts) !== undefined) return undefined;
    const rival = process.isThrottled ? undefined : facts.host?.cpuUser;
    // A loop of its own would get a fair share of the processors.
    const isCrowdedOut = (rival?.amount ?? 0) >= 10 * process.runningShare;
    if (process.runningShare > (process.isThrottled ? 0.25 : isCrowdedOut ? STARVED_SHARE_MAX : 0.02)) return undefined;
    return {
      summary: process.isThrottled ? say('cause.cpu-starved.throttled') : say('cause.cpu-starved'),
      support: 'observed',
      evidence: [
        system(say('evidence.cpu-share', { share: percent(process.runningShare) })),
        rival && cpuUserIn(facts),
        pressureOn('cpu', facts),
      ],
      blamed: blameProcess(rival),
      ...(!process.isThrottled && { nextStep: say('fix.cpu-starved.host') }),
    };
  },
  texts: {
    'cause.cpu-starved': 'it gets no CPU time, because the host is overloaded',
    'cause.cpu-starved.throttled': 'it is throttled at its CPU limit',
    'fix.cpu-starved.host':
      'find what uses the processors with  top ; if it still fails once they are free, look for an endless loop',
    'fix.cpu-starved': 'raise limits.cpu, or find what else uses the processors with  top',
  },
};

export const busyLoop: CauseEntry = {
  name: 'busy-loop',
  serverStep: 'fix.busy-loop.server',
  precedence: 380,
  location: 'process',
  afterChange: 'own',
  meaning: 'The program computes without a pause, and does not answer.',
  fromState(facts) {
    const process = hungProcess(facts);
    if (process === undefined || !isBusy(process)) return undefined;
    if (process.runningShare <= STARVED_SHARE_MAX && stalledServer(facts) !== undefined) return undefined;
    // It has begun to take the connections that have waited during its start.
    if (facts.state === 'starting' && facts.clients?.makesProgress) return undefined;
    return {
      summary: say('cause.busy-loop'),
      support: (process.usualCpuPercent ?? 0) < 70 ? 'observed' : 'guessed',
      evidence: [
        system(say('evidence.busy', { share: percent(process.runnableShare) })),
        process.runningShare < 0.5 ? cpuUserIn(facts) : undefined,
      ],
    };
  },
  texts: {
    'cause.busy-loop': 'it spins in a busy loop or a long computation',
    'fix.busy-loop.server': 'find out which request, query or script keeps it busy',
    'fix.busy-loop': 'profile it, and look for an endless loop, a backtracking regular expression or too much load',
  },
};

export const blockedCall: CauseEntry = {
  name: 'blocked-call',
  serverStep: 'fix.blocked-call.server',
  precedence: 390,
  location: 'process',
  afterChange: 'abrupt',
  meaning: 'The program hangs on a pipe or a child process.',
  fromState(facts) {
    const process = hungProcess(facts);
    const wait =
      process && (['pipe', 'child'] as const).find((each) => moreThanUsual(process, each) > 0 && !hasGrownAlike(process, each));
    if (wait === undefined) return undefined;
    const what = wait === 'pipe' ? say('term.pipe') : say('term.child');
    return {
      summary: say('cause.blocked-call', { what }),
      support: 'observed',
      evidence: [system(say('evidence.waiting-threads', { count: process?.waits[wait], what }))],
    };
  },
  texts: {
    'cause.blocked-call': 'it is blocked on {what}',
    'fix.blocked-call.server': 'find out which command it has started or writes to, with  pstree -p',
    'fix.blocked-call': 'give that call a timeout, and make sure that the other end of each pipe is read',
  },
};

export const deadlock: CauseEntry = {
  name: 'deadlock',
  serverStep: 'fix.deadlock.server',
  precedence: 420,
  location: 'process',
  afterChange: 'own',
  meaning: 'The program is idle and does not answer, because its threads wait for each other.',
  clue: /all goroutines are asleep|Java-level deadlock|\bEDEADLK\b|deadlock (?:avoided|detected)|no live threads left/i,
  fromError: () => ({ summary: say('cause.deadlock'), support: 'said' }),
  fromState(facts) {
    const process = hungProcess(facts);
    if (process?.waits.lock === undefined || isBusy(process) || process.awaitedLock !== undefined) return undefined;
    // Threads also queue behind one that waits for another service, or that sleeps.
    if (facts.peers.some(({ address }) => isAwaited(address, facts)) || moreThanUsual(process, 'timer') > 1) return undefined;
    // The idle threads of a pool wait in the same way, so one that passes its probe must also hold a few requests.
    if (!isSeenSilent(facts) && Math.min(moreThanUsual(process, 'lock'), facts.clients?.unanswered ?? 0) < 3) return undefined;
    const isUnseen = mayWaitUnseen(facts);
    const isAlone = !isUnseen && facts.peers.every(({ connections }) => connections === 0);
    if (moreThanUsual(process, 'lock') > 0 && !(isUnseen && hasGrownAlike(process, 'lock')))
      return {
        summary: say('cause.deadlock.locks'),
        support: isAlone ? 'observed' : 'guessed',
        evidence: [system(say('evidence.futex', { count: process.waits.lock, usual: process.usualWaits?.lock ?? 0 }))],
      };
    // The kernel does not see the locks of goroutines and promises.
    const awaitsNobody = isAlone || (facts.waiting !== undefined && !facts.waiting.isUnmeasured);
    if (isUnseen || !awaitsNobody || !isIdle(process) || facts.errors.some(({ severity }) => severity === 'trace'))
      return undefined;
    const evidence = [system(say(isAlone ? 'evidence.idle' : 'evidence.idle-connections'))];
    return { summary: say('cause.deadlock.internal'), support: 'guessed', evidence };
  },
  texts: {
    'cause.deadlock': 'its threads are in a deadlock',
    'cause.deadlock.internal': 'its requests wait for something inside the process, as in a deadlock',
    'cause.deadlock.locks': 'its threads wait for locks, probably in a deadlock',
    'fix.deadlock.server': 'find out which requests or sessions it is serving, and what they wait for',
    'fix.deadlock': 'take a thread dump when it recurs (jstack, py-spy dump, SIGQUIT for Go), and check the order of its locks',
  },
};
