// What looks like a fault and is none, or another one: for each class the innocent situations that came to mind. The runbooks
// name them in the same words.
import { bareFacts, type Facts, type FaultName, type Verdict } from '@reknit/model';
import {
  alive,
  clock,
  cutOff,
  dead,
  diskSpace,
  downVotes,
  endsOf,
  lateLoop,
  logLine,
  matrix,
  metric,
  NOW,
  neighbour,
  probe,
  silent,
  slowDisk,
  upVotes,
  vitals,
} from './canonical-facts.js';

const LOADED: Partial<Facts> = { ...silent, silence: { ms: 3000, phi: 9, ranMs: 300, queuedMs: 2600 } };

/** `is` says what it really is, if anything. */
type Situation = Partial<Facts> & { readonly is?: Verdict };

const SITUATIONS: Readonly<Record<FaultName, Readonly<Record<string, Situation>>>> = {
  crash: {
    'Its port refuses while it is still starting, or closes before it ends.': { ...alive, connect: 'refused', health: 'silent' },
    'An operator stopped it and said so.': {
      ...dead,
      exit: { code: 0 },
      plannedStop: { until: NOW + 60_000, by: 'operator' },
      is: 'planned-stop',
    },
  },
  'clean-exit': {
    'Reknit runs the program itself, so nobody else may stop it.': { ...dead, exit: { code: 0 }, is: 'crash' },
    'Its owner starts it again, and it exits each time.': {
      ...dead,
      exit: { code: 0 },
      exits: [5, 4, 3, 2, 1].map((ago) => ({ at: NOW - ago, exit: { code: 0 } })),
      isOwned: true,
      is: 'crash-loop',
    },
  },
  'crash-loop': {
    'Somebody kills it once a minute, and it held a soak in between.': {
      ...dead,
      exits: [{ at: NOW, exit: { signal: 'SIGKILL' } }],
      is: 'crash',
    },
    'Five ends in a minute, each in its own way.': {
      ...dead,
      exits: [1, 2, 3, 4, 5].map((code) => ({ at: NOW - code, exit: { code } })),
      is: 'crash',
    },
  },
  'config-error': {
    'It ended in this way before its configuration changed, too.': {
      ...dead,
      ...endsOf(5),
      changedAt: NOW - 8500,
      is: 'crash-loop',
    },
    'The system’s memory killer ends it again and again after a change that has nothing to do with it.': {
      ...dead,
      exits: [1, 2, 3].map((at) => ({ at: NOW - at, exit: { signal: 'SIGKILL' } })),
      changedAt: NOW - 8000,
      is: 'crash',
    },
  },
  hang: {
    'The machine has no processor to spare, and it waits for its turn.': LOADED,
    'The observer itself stood still, and finds everybody silent afterwards.': { ...silent, votes: [], observerLateMs: 4000 },
    'It is idle for two seconds of silence, and its peers hear it.': { ...silent, votes: upVotes('n2', 'n3') },
    'It waits for its disk (state D) at the moment in which it is asked, and was heard just before.': {
      ...silent,
      processState: 'blocked',
      silence: undefined,
      votes: [],
    },
  },
  'blocked-loop': {
    'A process with a full processor that answers, late.': {
      ...alive,
      vitals: vitals({ loopDelayMs: 900 }),
      signals: [lateLoop(true)],
    },
    'Nobody can tell what its main thread does.': {
      ...silent,
      silence: { ms: 4000, phi: 12, ranMs: undefined, queuedMs: undefined },
      votes: [],
    },
  },
  gray: {
    'One peer does not hear it, because that peer is being restarted or its own link is bad.': {
      ...alive,
      votes: [...downVotes('n2'), ...upVotes('n3')],
    },
    'Its isolation has just ended, and it has reported that before its peers.': {
      ...alive,
      votes: downVotes('n2', 'n3').map((vote) => ({ ...vote, forMs: 9000 })),
      reach: ['n2', 'n3'].map((to) => ({ from: 'n1', to, ok: true, forMs: 100 })),
    },
    'Both peers miss it for a moment, since their own loops are late.': {
      ...alive,
      votes: downVotes('n2', 'n3').map((vote) => ({ ...vote, forMs: 400 })),
    },
  },
  'slow-disk': {
    'Under full load the disks of all members are slow.': {
      ...alive,
      vitals: vitals({ logSyncMs: 900 }),
      peers: [
        { name: 'n2', vitals: vitals(), syncP99Ms: 700 },
        { name: 'n3', vitals: vitals(), syncP99Ms: 800 },
      ],
      signals: [slowDisk(true)],
    },
    'A single slow moment (a discard, a snapshot of the volume), and nobody to compare with.': {
      ...alive,
      vitals: vitals({ logSyncMs: 900 }),
      signals: [slowDisk(true)],
    },
  },
  'disk-full': {
    'A disk that has been 95 % full for years.': { ...alive, signals: [diskSpace(50 << 20, 0)] },
    'A backup fills the disk for a moment and removes what it wrote.': { ...alive, signals: [diskSpace(50 << 20, -1_000_000)] },
  },
  corruption: {
    'The last line of a living process’s log speaks of a checksum: it has just verified one.': {
      ...alive,
      lastWords: 'checksum of snapshot verified',
    },
  },
  'torn-tail': {
    'A member that serves reports that it has cut a torn end: nothing is left to do.': {
      ...alive,
      signals: [logLine('cut a torn tail of 4096 bytes', false)],
    },
  },
  'lost-write': {
    'A sync failed and ended the process: what was not synced was not acknowledged.': {
      ...dead,
      exit: { code: 1 },
      exitMark: {
        bootId: 'b',
        pid: 7,
        at: NOW,
        ending: 'fatal',
        reason: 'fatal: the write-ahead log cannot be written any more',
      },
      is: 'crash',
    },
  },
  'disk-lost': {
    'A new member begins with an empty directory, as it must.': {
      ...alive,
      health: 'not-tried',
      lastWords: 'data directory is empty: joining as a new member',
    },
  },
  'clock-jump': {
    'The time service sets a clock right: it jumps, and agrees with its peers afterwards.': {
      ...alive,
      signals: [clock('monotonic clock', -90_000, true), clock('median of n2, n3', 3, false)],
    },
  },
  'full-partition': {
    'It is dead or hung: its peers do not hear it, and it says nothing itself.': {
      ...silent,
      reach: cutOff.filter(({ from }) => from !== 'n1'),
      is: 'hang',
    },
    'It is with the majority, and the others are cut off.': { ...alive, subject: 'n2', reach: cutOff },
    'Everybody is silent here, and no other agent is heard either: it is this observer that was cut off.': {
      ...silent,
      onset: NOW - 4000,
      silence: { ms: 4000, phi: 9, ranMs: undefined, queuedMs: undefined },
      votes: [],
      connect: 'no-answer',
      isAlone: true,
      fleet: { total: 3, unwell: 3 },
      is: 'observer-fault',
    },
  },
  'partial-partition': {
    'One peer is dead: nobody hears it, and it says nothing.': {
      ...alive,
      reach: matrix(['n1', 'n2', 'n3'], ['n1', 'n3'], ['n2', 'n3']).filter(({ from }) => from !== 'n3'),
    },
    'It has just been started on a busy machine, its own loop is late, and one peer misses it for a moment.': {
      ...alive,
      health: 'silent',
      vitals: vitals({ loopDelayMs: 812 }),
      servesSince: NOW - 1500,
      signals: [lateLoop(true)],
      votes: [...downVotes('n2'), ...upVotes('n3')],
      reach: matrix(['n1', 'n2', 'n3'], ['n2', 'n1']).map((each) => (each.ok ? each : { ...each, forMs: 700 })),
    },
  },
  overload: {
    'All processors are busy and no client complains.': {
      ...alive,
      vitals: vitals({ loopDelayMs: 900 }),
      signals: [lateLoop(true)],
      fleet: { total: 3, unwell: 1 },
    },
    'A peak of a few seconds.': { ...alive, signals: [lateLoop(true), metric(false)] },
  },
  'split-brain': {
    'The lead has just changed, and the old leader hears of it a moment later.': {
      ...alive,
      claims: [
        { by: 'n1', role: 'leader of orders', epoch: 4, since: NOW - 60_000, at: NOW - 900 },
        { by: 'n2', role: 'leader of orders', epoch: 5, since: NOW - 1500, at: NOW - 100 },
      ],
    },
    'It slept, and says once more what it knew when it fell asleep.': {
      ...alive,
      claims: [
        { by: 'n1', role: 'leader of orders', epoch: 4, since: NOW - 100, at: NOW - 100 },
        { by: 'n2', role: 'leader of orders', epoch: 5, since: NOW - 60_000, at: NOW - 100 },
      ],
    },
    'It is the newer of the two.': {
      ...alive,
      claims: [
        { by: 'n1', role: 'leader of orders', epoch: 5, since: NOW - 60_000, at: NOW - 100 },
        { by: 'n2', role: 'leader of orders', epoch: 4, since: NOW - 90_000, at: NOW - 100 },
      ],
    },
  },
  'quorum-lost': {
    'All nodes were killed at once and are being started.': {
      ...alive,
      health: 'bad',
      quorum: { voters: 3, reachable: 1, forMs: 12_000 },
      neighbours: ['n2', 'n3'].map((subject) => neighbour({ subject, sameGroup: true, verdict: 'crash' })),
    },
    'It is cut off, and the others have a majority.': {
      ...alive,
      reach: cutOff,
      quorum: { voters: 3, reachable: 1, forMs: 60_000 },
      is: 'full-partition',
    },
  },
  lagging: {
    'A burst of writes that a follower catches up with in seconds.': {
      ...alive,
      lag: { entries: 40_000, appliesPerSecond: 20_000, forMs: 2000 },
    },
    'It stands still, which is no lag.': { ...alive, lag: { entries: 500_000, appliesPerSecond: 0, forMs: 60_000 } },
  },
  diverged: {
    'Hashes were compared at two revisions: no alarm is raised, the members only differ in how far they are.': {
      ...alive,
      lag: { entries: 10, appliesPerSecond: 1000, forMs: 20 },
    },
  },
  'leaked-lock': {
    'A holder that works, however long others wait.': {
      ...alive,
      locks: [{ key: 'report', holder: 'web-1', holderState: 'busy', epoch: 3, waiters: 9, heldMs: 3_600_000 }],
    },
    'A holder that took the lock for an hour and never meant to renew its lease.': {
      ...alive,
      locks: [{ key: 'report', holder: 'lease a', holderState: 'unknown', epoch: 3, waiters: 2, heldMs: 1_800_000 }],
    },
    'Its holder has just died, and the lease under the lock is about to end.': {
      ...alive,
      locks: [{ key: 'report', holder: 'web-1', holderState: 'gone', epoch: 3, waiters: 1, heldMs: 2000 }],
    },
  },
  'dependency-down': {
    'What it depends on is down, and it does well without.': {
      ...alive,
      onset: NOW - 1000,
      neighbours: [neighbour({ dependsOn: true, verdict: 'crash' })],
    },
    'What it depends on fell ill after it, perhaps because of it.': {
      ...alive,
      onset: NOW - 60_000,
      signals: [logLine('FATAL')],
      neighbours: [neighbour({ dependsOn: true, verdict: 'overload', since: NOW - 1000 })],
    },
  },
  correlated: {
    'Everybody is silent here, and others hear them all.': {
      ...silent,
      onset: NOW - 4000,
      votes: upVotes('n2', 'n3'),
      fleet: { total: 4, unwell: 4 },
      neighbours: ['web-2', 'web-3', 'web-4'].map((subject) => neighbour({ subject, since: NOW - 4000 })),
      is: 'observer-fault',
    },
    'All members on one busy machine are suspected at once, and none is diagnosed.': {
      ...silent,
      onset: NOW - 4000,
      silence: { ms: 4000, phi: 9, ranMs: undefined, queuedMs: undefined },
      votes: downVotes('n2', 'n3'),
      connect: 'no-answer',
      fleet: { total: 3, unwell: 3 },
      neighbours: ['n2', 'n3'].map((subject) => neighbour({ subject, since: NOW - 4000, sameGroup: true, sameHost: true })),
    },
    'A hung database and its two dependants are half of a small fleet, and their configuration has just changed.': {
      ...alive,
      votes: [],
      health: 'bad',
      signals: [probe('bad')],
      onset: NOW - 1000,
      changedAt: NOW - 5000,
      fleet: { total: 6, unwell: 3 },
      neighbours: [
        neighbour({ subject: 'db-1', dependsOn: true, verdict: 'hang', since: NOW - 2000, sameHost: true }),
        neighbour({ subject: 'web-2', since: NOW - 1000, sameGroup: true, sameHost: true }),
      ],
      is: 'dependency-down',
    },
    'Many were killed at once: they are started, all of them.': {
      ...dead,
      onset: NOW - 100,
      fleet: { total: 3, unwell: 3 },
      neighbours: ['n2', 'n3'].map((subject) => neighbour({ subject, since: NOW - 100, sameGroup: true })),
      is: 'crash',
    },
  },
  flapping: {
    'It was mended three times, and has been well since.': {
      ...alive,
      recentIncidents: [1, 2, 3].map((ago) => ({ fault: 'hang', closedAt: NOW - ago * 1000 })),
    },
    'Killed for the sixth time in ten minutes, each time from outside: it is started once more.': {
      ...dead,
      recentIncidents: [1, 2, 3, 4, 5].map((ago) => ({ fault: 'crash', closedAt: NOW - ago * 60_000 })),
      is: 'crash',
    },
    'It was killed from outside again and again, and cut off too, and now its loop is blocked: that is new.': {
      ...silent,
      silence: { ms: 4000, phi: 12, ranMs: 3900, queuedMs: 0 },
      recentIncidents: [1, 2, 3, 4, 5].flatMap((ago) => [
        { fault: 'crash' as const, closedAt: NOW - ago * 60_000 },
        { fault: 'partial-partition' as const, closedAt: NOW - ago * 70_000 },
      ]),
      is: 'blocked-loop',
    },
  },
  'observer-fault': {
    'This observer was late, and hears everybody: it accuses nobody, so there is nothing to doubt.': {
      ...alive,
      observerLateMs: 4000,
    },
  },
  'planned-stop': {
    'An orderly end that nobody had announced.': {
      ...dead,
      exit: { code: 0 },
      exitMark: { bootId: 'b', pid: 7, at: NOW, ending: 'SIGTERM', reason: 'signal SIGTERM' },
      is: 'crash',
    },
  },
  unhealthy: {
    'Its own health endpoint says "bad", because there is no leader.': { ...alive, health: 'bad' },
    'One probe failed, and the next was good.': { ...alive, signals: [probe('silent', false)] },
    'The line in its log is of the life before the last restart.': {
      ...alive,
      servesSince: NOW - 200,
      signals: [logLine('FATAL out of memory')],
    },
    'Its probe waits in vain because the machine has no processor to spare.': {
      ...LOADED,
      signals: [probe('silent')],
      is: 'overload',
    },
  },
};

export const LOOKALIKES = Object.entries(SITUATIONS).flatMap(([of, situations]) =>
  Object.entries(situations).map(([situation, { is = 'not-enough-evidence', ...facts }]) => ({ of, situation, facts, is })),
);

export const factsOf = ({ facts }: (typeof LOOKALIKES)[number]): Facts => ({ ...bareFacts('n1', NOW), ...facts });
