// Causes in which a process has used up something that the kernel or its own settings limit.
import { say } from '@reknit/base/codes';
import type { CauseEvidence } from '@reknit/model';
import { formatBytes } from '@reknit/model';
import {
  anyOf,
  type CauseEntry,
  captured,
  confirmedIf,
  describeSpan,
  type Finding,
  isCurrent,
  isFatal,
  isNearLimit,
  isSeenSilent,
  says,
  system,
} from '../cause-entry.js';
import type { CauseFacts, DatabaseSession, DependencyFacts } from '../facts.js';
import { isInTransaction } from '../sessions.js';
import { CONNECTION_LIMIT, FULL_POOL, isAwaited, stalledServer, WORKER_LIMIT } from '../waiting.js';
import { memoryUserIn } from './host.js';

function growthOf({ history }: CauseFacts, key: 'memoryBytes' | 'descriptors'): CauseEvidence | undefined {
  const points = history.flatMap((sample) => (sample[key] === undefined ? [] : [{ at: sample.at, value: sample[key] }]));
  const [first] = points;
  const [peak] = [...points].sort((a, b) => b.value - a.value);
  if (first === undefined || peak === undefined || peak.value < 1.5 * first.value) return undefined;
  const show = key === 'memoryBytes' ? formatBytes : String;
  return {
    source: 'history',
    ...say(key === 'memoryBytes' ? 'evidence.memory-growth' : 'evidence.descriptor-growth', {
      from: show(first.value),
      to: show(peak.value),
      span: describeSpan(peak.at - first.at),
    }),
  };
}

function memoryEvidence(facts: CauseFacts): readonly (CauseEvidence | undefined)[] {
  const memory = facts.process?.memory;
  return [
    memory && system(say('evidence.cgroup-memory', { used: formatBytes(memory.used), limit: formatBytes(memory.limit) })),
    growthOf(facts, 'memoryBytes'),
    memoryUserIn(facts),
  ];
}

const WORKER_KILLED = /\bSIGKILL\b|\bsignal:? (?:9\b|killed)/i;

/** The kernel counts the kills of a whole life, so it takes a new error to say that one has just happened. */
function killedWorkers(facts: CauseFacts): Finding | undefined {
  const { count = 0, hasNewWorker } = facts.process?.memoryKills ?? {};
  const isLogged = facts.errors.some((error) => says(error, WORKER_KILLED));
  if (count === 0 || !(isLogged || hasNewWorker)) return undefined;
  return {
    summary: say('cause.out-of-memory.workers'),
    support: isLogged ? 'confirmed' : 'observed',
    evidence: [system(say('evidence.memory-kills', { count })), ...memoryEvidence(facts)],
  };
}

export const outOfMemory: CauseEntry = {
  name: 'out-of-memory',
  serverStep: 'fix.out-of-memory.server',
  precedence: 30,
  location: 'process',
  afterChange: 'own',
  meaning: 'The program has reached the limit of its heap, its cgroup or the host.',
  confirmedBy: 'the kernel has killed it, its runtime has aborted, or it has reached its limit',
  clue: anyOf(
    /\bENOMEM\b|out of memory|MemoryError(?!: unable to create)|(?:cannot|can't|failed to|unable to|could not) allocate/,
    /bad_alloc|allocation (?:of \d+ bytes )?failed|memory (?:size of \d+ bytes )?exhausted|insufficient memory|OutOfMemoryException/,
    /could not reserve enough space|too small maximum heap/,
  ),
  fromError(error, facts) {
    // A master only guesses why its worker was killed.
    if (says(error, WORKER_KILLED) && facts.process?.memoryKills !== undefined) return killedWorkers(facts);
    return {
      summary: says(error, /heap/i) ? say('cause.out-of-memory.heap') : say('cause.out-of-memory'),
      support: confirmedIf(facts.exit?.signal === 'SIGABRT' || isNearLimit(facts.process?.memory)),
      evidence: memoryEvidence(facts),
    };
  },
  fromState(facts) {
    const evidence = memoryEvidence(facts);
    if (facts.exit?.oomKilled) return { summary: say('cause.out-of-memory.killed'), support: 'confirmed', evidence };
    if (facts.excessiveBytes !== undefined)
      return {
        summary: say('cause.out-of-memory.over-limit', { used: formatBytes(facts.excessiveBytes) }),
        support: 'confirmed',
        evidence,
      };
    const killed = killedWorkers(facts);
    if (killed !== undefined) return killed;
    return isNearLimit(facts.process?.memory)
      ? { summary: say('cause.out-of-memory.at-limit'), support: 'guessed', evidence }
      : undefined;
  },
  texts: {
    'cause.out-of-memory': 'it ran out of memory',
    'cause.out-of-memory.at-limit': 'its memory is at the limit',
    'cause.out-of-memory.heap': 'it ran out of heap memory',
    'cause.out-of-memory.killed': 'it ran out of memory, and the kernel killed it',
    'cause.out-of-memory.over-limit': 'it uses {used} of memory, more than its limits.memory allows',
    'cause.out-of-memory.workers': 'its workers run out of memory, and the kernel kills them',
    'fix.out-of-memory.server': 'lower the caches, buffers or connections in its configuration, or give it more memory',
    'fix.out-of-memory': 'look for a leak, or raise the limit (limits.memory, or the heap size of its runtime)',
  },
};

function descriptorFinding(facts: CauseFacts, support: Finding['support']): Finding {
  const open = facts.process?.descriptors;
  return {
    summary:
      open === undefined ? say('cause.descriptors-exhausted') : say('cause.descriptors-exhausted.limit', { limit: open.limit }),
    support,
    evidence: [
      open && system(say('evidence.descriptors', { count: open.used, commonest: open.commonest })),
      growthOf(facts, 'descriptors'),
    ],
  };
}

export const descriptorsExhausted: CauseEntry = {
  name: 'descriptors-exhausted',
  serverStep: 'fix.descriptors-exhausted.server',
  precedence: 40,
  location: 'process',
  afterChange: 'own',
  meaning: 'The program cannot open another file or socket.',
  confirmedBy: 'its open descriptors are at the limit',
  clue: /\bE[MN]FILE\b|too many open files|no file descriptors available|out of file descriptors/i,
  fromError(error, facts) {
    if (says(error, /\bENFILE\b|files in system/))
      return {
        summary: say('cause.descriptors-exhausted.host'),
        support: 'said',
        location: 'host',
        nextStep: say('fix.descriptors-exhausted.host'),
      };
    const open = facts.process?.descriptors;
    if (isNearLimit(open)) return descriptorFinding(facts, 'confirmed');
    // A burst of requests can reach a low limit and release everything before it is counted.
    return open === undefined
      ? descriptorFinding(facts, 'said')
      : open.limit - open.used <= 1024
        ? descriptorFinding(facts, 'guessed')
        : undefined;
  },
  fromState(facts) {
    const open = facts.process?.descriptors;
    return open !== undefined && open.used >= open.limit - 1 ? descriptorFinding(facts, 'confirmed') : undefined;
  },
  texts: {
    'cause.descriptors-exhausted': 'it has run out of file descriptors',
    'cause.descriptors-exhausted.host': 'the host has run out of file descriptors',
    'cause.descriptors-exhausted.limit': 'it has run out of file descriptors (limit {limit})',
    'fix.descriptors-exhausted.server': 'raise its limit on open files, or find out who holds its connections with  ss -tnp',
    'fix.descriptors-exhausted': 'close what it leaks, or raise limits.files',
    'fix.descriptors-exhausted.host': 'raise fs.file-max',
  },
};

export const threadsExhausted: CauseEntry = {
  name: 'threads-exhausted',
  serverStep: 'fix.threads-exhausted.server',
  precedence: 10,
  location: 'process',
  afterChange: 'own',
  meaning: 'The program cannot start another thread or process.',
  confirmedBy: 'its tasks are at the limit of its cgroup or user',
  clue: anyOf(
    /(?:can't|cannot|unable to|failed to|could not) (?:start|create|spawn) (?:a |the |new |native |OS ){0,3}thread|thread exhaustion/,
    /(?:fork|pthread_create|spawn).{0,80}(?:EAGAIN|temporarily unavailable)|(?:cannot|can't) fork(?!.{0,20}memory)/,
  ),
  fromError: (_, { process }) => ({
    summary: say('cause.threads-exhausted'),
    support: confirmedIf(isNearLimit(process?.tasks)),
    evidence: [process?.tasks && system(say('evidence.tasks', { used: process.tasks.used, limit: process.tasks.limit }))],
  }),
  texts: {
    'cause.threads-exhausted': 'it has reached the limit on threads and processes',
    'fix.threads-exhausted.server': 'raise its limit on tasks (ulimit -u, TasksMax=), or let it accept fewer connections',
    'fix.threads-exhausted': 'look for threads or child processes that never end, or raise the limit (ulimit -u, TasksMax=)',
  },
};

export const limitReached: CauseEntry = {
  name: 'limit-reached',
  precedence: 50,
  location: 'host',
  afterChange: 'abrupt',
  meaning: 'Another limit of the kernel is reached: file size, file watches, processor time or local ports.',
  confirmedBy: 'the kernel has ended it with SIGXFSZ or SIGXCPU',
  clue: /\bEFBIG\b|file too large|file size limit|number of file watchers|inotify.{0,30}limit|connect.{0,60}(?:EADDRNOTAVAIL|cannot assign requested)/i,
  fromError(error) {
    const other = says(error, /EADDRNOTAVAIL|assign/i) ? say('term.local-ports') : say('term.file-size');
    return {
      summary: say('cause.limit-reached', { what: says(error, /watch|inotify/i) ? say('term.file-watches') : other }),
      support: 'said',
    };
  },
  fromState({ exit }) {
    const what = { SIGXFSZ: say('term.file-size'), SIGXCPU: say('term.processor-time') }[exit?.signal ?? ''];
    return what === undefined ? undefined : { summary: say('cause.limit-reached', { what }), support: 'confirmed' };
  },
  texts: {
    'cause.limit-reached': 'it has reached the limit on {what}',
    'fix.limit-reached': 'raise that limit (ulimit, sysctl), or make the program use less',
  },
};

/** A pool in use has sent a statement within this time. */
const IDLE_MS_MIN = 1500;

/** Requests wait although none of the program's connections to this database is at work. */
function idlePoolAt({ name, database, clientPorts, addresses }: DependencyFacts, facts: CauseFacts): Finding | undefined {
  const { sessions = [] } = database ?? {};
  const isIdle = ({ state, stateMs }: DatabaseSession): boolean => state.startsWith('idle') && stateMs > IDLE_MS_MIN;
  const own = sessions.filter(({ clientPort }) => clientPorts.includes(clientPort));
  // A proxy hides whose sessions they are, so there must be an idle one for each of its connections.
  const isHidden = own.length === 0 && facts.waiting?.isUnmeasured !== true && !addresses.some((each) => isAwaited(each, facts));
  const count = isHidden ? clientPorts.length : own.length;
  if (count < 2 || (isHidden ? sessions : own).filter(isIdle).length < count) return undefined;
  const lacksConnection = facts.errors.some((error) => says(error, /connect/i));
  const hasGrown = facts.peers.some((peer) => addresses.includes(peer.address) && peer.connections > peer.usualConnections);
  // The errors on whose way the connections were lost have ceased, and do not explain the waiting.
  const hasFallenSilent = isSeenSilent(facts) && !facts.errors.some((error) => isCurrent(error, facts));
  // The pool of a program that hangs for another reason is idle too.
  const isLeak = lacksConnection || hasGrown || own.some(isInTransaction);
  return {
    summary: say(isLeak ? 'cause.pool-exhausted.leak' : 'cause.pool-exhausted.idle', { database: name }),
    support: lacksConnection || (isLeak && hasFallenSilent) ? 'observed' : hasFallenSilent ? 'said' : 'guessed',
    evidence: [{ source: 'database', ...say('evidence.idle-sessions', { count, database: name }) }],
  };
}

export const poolExhausted: CauseEntry = {
  name: 'pool-exhausted',
  serverStep: 'fix.pool-exhausted.server',
  precedence: 400,
  location: 'process',
  afterChange: 'load',
  meaning: "All connections or workers of one of the program's own pools are in use.",
  clue: FULL_POOL,
  fromError(error, facts) {
    const support = isFatal(error, facts) ? 'guessed' : 'said';
    if (says(error, CONNECTION_LIMIT))
      return { summary: say('cause.pool-exhausted.workers'), nextStep: say('fix.pool-exhausted.workers'), support };
    const setting = captured(error, WORKER_LIMIT);
    if (setting === undefined) return { summary: say('cause.pool-exhausted'), support };
    return {
      summary: say('cause.pool-exhausted.setting', { setting }),
      nextStep: say('fix.pool-exhausted.setting', { setting }),
      support,
    };
  },
  fromState(facts) {
    const { dependencies, errors, clients, unserved } = facts;
    const held = (clients?.connections ?? 0) + (clients?.unanswered ?? 0);
    if (unserved === 'turned-away' && held > 1)
      return {
        summary: say('cause.pool-exhausted.clients', { count: held }),
        nextStep: say('fix.pool-exhausted.clients'),
        support: 'guessed',
      };
    // A request also leaves its session idle while it waits for another server.
    if (stalledServer(facts) !== undefined) return undefined;
    if (!isSeenSilent(facts) && !errors.some((error) => says(error, /timed? ?out|deadline/i))) return undefined;
    return dependencies.flatMap((each) => idlePoolAt(each, facts) ?? [])[0];
  },
  texts: {
    'cause.pool-exhausted': 'its pool of connections or workers is exhausted',
    'cause.pool-exhausted.clients': 'it holds {count} connections and turns new ones away, probably at its limit',
    'cause.pool-exhausted.idle':
      'its requests wait inside it, for a leaked pool of connections to {database} or for a lock of its own',
    'cause.pool-exhausted.leak': 'its pool of connections to {database} is exhausted, probably by a leak',
    'cause.pool-exhausted.setting': 'all the workers that {setting} allows are busy',
    'cause.pool-exhausted.workers': 'it has reached its connection limit, worker_connections',
    'fix.pool-exhausted.setting': 'find out which requests keep them busy, or raise {setting} in its configuration',
    'fix.pool-exhausted.workers':
      'raise worker_connections in its configuration, or find out who holds the connections with  ss -tnp',
    'fix.pool-exhausted.clients': 'find out who holds them with  ss -tnp , or raise its limit on connections',
    'fix.pool-exhausted.server': 'enlarge that pool in its configuration, or find out what keeps it busy',
    'fix.pool-exhausted': 'look for code that takes from the pool and does not give back, or enlarge the pool',
  },
};
