// Causes in which a process has used up something that the kernel or its own settings limit.
import { formatBytes } from '../../../model/format.js';
import type { CauseEvidence } from '../../../model/root-cause.js';
import {
  anyOf,
  type CauseEntry,
  confirmedIf,
  describeSpan,
  type Finding,
  isFatal,
  isNearLimit,
  says,
  system,
} from '../cause-entry.js';
import type { CauseFacts } from '../facts.js';

function growthOf({ history }: CauseFacts, key: 'memoryBytes' | 'descriptors'): CauseEvidence | undefined {
  const points = history.flatMap((sample) => (sample[key] === undefined ? [] : [{ at: sample.at, value: sample[key] }]));
  const [first] = points;
  const [peak] = [...points].sort((a, b) => b.value - a.value);
  if (first === undefined || peak === undefined || peak.value < 1.5 * first.value) return undefined;
  const [what, show] = key === 'memoryBytes' ? ['memory', formatBytes] : ['open descriptors', String];
  return {
    source: 'history',
    text: `${what} grew from ${show(first.value)} to ${show(peak.value)} in ${describeSpan(peak.at - first.at)}`,
  };
}

function memoryEvidence(facts: CauseFacts): readonly (CauseEvidence | undefined)[] {
  const memory = facts.process?.memory;
  return [
    memory && system(`its cgroup uses ${formatBytes(memory.used)} of ${formatBytes(memory.limit)}`),
    growthOf(facts, 'memoryBytes'),
  ];
}

export const outOfMemory: CauseEntry = {
  name: 'out-of-memory',
  location: 'process',
  meaning: 'The program has reached the limit of its heap, its cgroup or the host.',
  confirmedBy: 'the kernel has killed it, its runtime has aborted, or its cgroup is full',
  nextStep: 'look for a leak, or raise the limit (limits.memory, or the heap size of its runtime)',
  clue: anyOf(
    /\bENOMEM\b|out of memory|MemoryError(?!: unable to create)|(?:cannot|can't|failed to|unable to|could not) allocate/,
    /bad_alloc|allocation (?:of \d+ bytes )?failed|memory (?:size of \d+ bytes )?exhausted|insufficient memory|OutOfMemoryException/,
    /could not reserve enough space|too small maximum heap/,
  ),
  fromError: (error, facts) => ({
    summary: says(error, /heap/i) ? 'it ran out of heap memory' : 'it ran out of memory',
    support: confirmedIf(facts.exit?.signal === 'SIGABRT' || isNearLimit(facts.process?.memory)),
    evidence: memoryEvidence(facts),
  }),
  fromState(facts) {
    const evidence = memoryEvidence(facts);
    if (facts.exit?.oomKilled)
      return { summary: 'it ran out of memory, and the kernel killed it', support: 'confirmed', evidence };
    return isNearLimit(facts.process?.memory)
      ? { summary: 'its memory is at the limit', support: 'guessed', evidence }
      : undefined;
  },
};

function descriptorFinding(facts: CauseFacts, support: Finding['support']): Finding {
  const open = facts.process?.descriptors;
  return {
    summary: `it has run out of file descriptors${open === undefined ? '' : ` (limit ${open.limit})`}`,
    support,
    evidence: [open && system(`${open.used} are open, most of them ${open.commonest}`), growthOf(facts, 'descriptors')],
  };
}

export const descriptorsExhausted: CauseEntry = {
  name: 'descriptors-exhausted',
  location: 'process',
  meaning: 'The program cannot open another file or socket.',
  confirmedBy: 'its open descriptors are at the limit',
  nextStep: 'close what it leaks, or raise limits.files',
  clue: /\bE[MN]FILE\b|too many open files|no file descriptors available|out of file descriptors/i,
  fromError(error, facts) {
    if (says(error, /\bENFILE\b|files in system/))
      return {
        summary: 'the host has run out of file descriptors',
        support: 'said',
        location: 'host',
        nextStep: 'raise fs.file-max',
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
};

export const threadsExhausted: CauseEntry = {
  name: 'threads-exhausted',
  location: 'process',
  meaning: 'The program cannot start another thread or process.',
  confirmedBy: 'its tasks are at the limit of its cgroup or user',
  nextStep: 'look for threads or child processes that never end, or raise the limit (ulimit -u, TasksMax=)',
  clue: anyOf(
    /(?:can't|cannot|unable to|failed to|could not) (?:start|create|spawn) (?:a |the |new |native |OS ){0,3}thread|thread exhaustion/,
    /(?:fork|pthread_create|spawn).{0,80}(?:EAGAIN|temporarily unavailable)|(?:cannot|can't) fork(?!.{0,20}memory)/,
  ),
  fromError: (_, { process }) => ({
    summary: 'it has reached the limit on threads and processes',
    support: confirmedIf(isNearLimit(process?.tasks)),
    evidence: [process?.tasks && system(`${process.tasks.used} of ${process.tasks.limit} tasks exist`)],
  }),
};

export const limitReached: CauseEntry = {
  name: 'limit-reached',
  location: 'host',
  meaning: 'Another limit of the kernel is reached: file size, file watches, processor time or local ports.',
  confirmedBy: 'the kernel has ended it with SIGXFSZ or SIGXCPU',
  nextStep: 'raise that limit (ulimit, sysctl), or make the program use less',
  clue: /\bEFBIG\b|file too large|file size limit|number of file watchers|inotify.{0,30}limit|connect.{0,60}(?:EADDRNOTAVAIL|cannot assign requested)/i,
  fromError(error) {
    const other = says(error, /EADDRNOTAVAIL|assign/i) ? 'local ports' : 'file size';
    return { summary: `it has reached the limit on ${says(error, /watch|inotify/i) ? 'file watches' : other}`, support: 'said' };
  },
  fromState({ exit }) {
    const what = { SIGXFSZ: 'file size', SIGXCPU: 'processor time' }[exit?.signal ?? ''];
    return what === undefined ? undefined : { summary: `it has reached the limit on ${what}`, support: 'confirmed' };
  },
};

export const poolExhausted: CauseEntry = {
  name: 'pool-exhausted',
  location: 'process',
  meaning: "All connections or workers of one of the program's own pools are in use.",
  nextStep: 'look for code that takes from the pool and does not give back, or enlarge the pool',
  clue: anyOf(
    /\bpool\b.{0,60}(?:exhausted|\bfull|is empty|timed? ?out|limit)|(?:timed? ?out|exhausted).{0,60}\bpool\b|QueuePool limit|Pool(?:Timeout|Error)/,
    /connection is not available|(?:acquir\w+|obtain|get|waiting for) (?:an? )?(?:free |idle |JDBC )?connection|RejectedExecution/,
    /worker_connections are not enough|reached (?:pm\.)?(?:max_children|MaxRequestWorkers)/,
  ),
  fromError: (error, facts) => ({
    summary: says(error, /worker_connections/)
      ? 'it has reached its connection limit, worker_connections'
      : 'its pool of connections or workers is exhausted',
    support: isFatal(error, facts) ? 'guessed' : 'said',
  }),
  fromState({ dependencies, errors, probe }) {
    if (probe?.outcome !== 'silent' && !errors.some((error) => says(error, /timed? ?out|deadline/i))) return undefined;
    for (const { name, database, clientPorts } of dependencies) {
      const own = database?.sessions.filter(({ clientPort }) => clientPorts.includes(clientPort)) ?? [];
      if (own.length < 2 || !own.every(({ state, stateMs }) => state.startsWith('idle') && stateMs > 1500)) continue;
      return {
        summary: `its pool of connections to ${name} is exhausted, probably by a leak`,
        support: errors.some((error) => says(error, /connect/i)) ? 'observed' : 'guessed',
        evidence: [{ source: 'database', text: `all its ${own.length} sessions in ${name} are idle while its requests wait` }],
      };
    }
    return undefined;
  },
};
