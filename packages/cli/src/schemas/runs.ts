// The lines of the commands that keep running: `up`, the demo, drills, the simulator and the lab.

import { FAULT_KINDS } from '@reknit/drill/subjects';
import {
  count,
  described,
  flag,
  INCIDENT,
  integer,
  list,
  number,
  oneOf,
  ordinal,
  PHASE,
  text,
  texts,
} from '@reknit/host/commands';
import * as v from 'valibot';
import { document, FORMAT, INSTANCE, line, MEMBER_ROLE, object, optionals, PID, PROTOCOL, rows, titled } from './parts.js';

const READY = {
  dashboardUrl: v.optional(text()),
  nodes: rows({ name: text(), pid: PID, role: MEMBER_ROLE, clientUrl: text(), peerUrl: text() }),
  dataDir: v.optional(text()),
  agent: v.optional(object({ pid: integer(), found: oneOf(['attached', 'started']) })),
};
const NOTE = line('note', { at: number(), text: text() });
const ABOUT = v.variant('kind', [
  line('phase', { phase: PHASE, incident: INCIDENT }),
  line('progress', { incident: INCIDENT }),
  line('decision', {}),
]);
const EVENT = line('event', {
  event: object({ sequence: integer(), at: number(), subject: v.optional(text()), text: text(), about: ABOUT }),
});

const UP = v.variant('kind', [
  line('ready', {
    ...READY,
    instances: v.optional(rows(INSTANCE, 'instances of declared components')),
  }),
  NOTE,
  EVENT,
  line('stopped', { at: number() }),
]);

const VERDICT = { passed: flag(), objections: texts() };
const KILL = { at: number(), name: text(), pid: integer() };
const SUMMARY = { ...VERDICT, operations: integer(), acknowledged: integer(), unknown: integer() };
const SHARD_CHANGE = {
  what: oneOf(['lost', 'added', 'drained']),
  member: text(),
  moved: integer(),
  replicas: v.record(v.string(), integer()),
  objections: texts(),
};

const DEMO_INCIDENT = v.nullable(object({ id: text(), phase: PHASE, times: INCIDENT.entries.times }));

const DEMO = v.variant('kind', [
  line('ready', READY),
  NOTE,
  EVENT,
  line('kill', KILL),
  line('summary', {
    ...SUMMARY,
    killed: object(KILL),
    incident: DEMO_INCIDENT,
    firstAcceptedWriteMs: v.nullable(number()),
    ...v.entriesFromList(['reads', 'refused', 'lost', 'stale', 'unread'], integer()),
    linearizable: oneOf(['yes', 'no', 'not known']),
    revisionsInOrder: flag(),
    secondAct: v.optional(
      object({
        incident: DEMO_INCIDENT,
        rootCause: v.nullable(object({ name: text(), summary: text(), confidence: oneOf(['confirmed', 'likely']) })),
        approvedBy: v.nullable(text()),
        restarted: texts(),
        objections: texts(),
      }),
    ),
  }),
  line('summary', { ...SUMMARY, changes: rows(SHARD_CHANGE, 'only in the summary of --shards') }),
]);

/** Unlike a picklist, it can be converted as the key of a record. */
const keyAmong = (keys: readonly string[]) => v.pipe(v.string(), v.values(keys));

export const FAULT = keyAmong(FAULT_KINDS);
export const DIAGNOSED = v.pipe(v.string(), v.description('A fault class, not-enough-evidence, or silence.'));
const ELAPSED = v.pipe(number(), v.minValue(0));
const TIMES = ['mttd', 'mtta', 'mttm', 'mttr'] as const;
const ROUND = { round: ordinal(), objections: texts() };
const TALLY = { ...VERDICT, acknowledged: count(), lost: count(), stale: count(), falseActions: count() };

const DRILL = v.variant('kind', [
  line('begin', { ...FORMAT, subject: text(), protocol: text(), rounds: ordinal(), seed: count(), dataDir: text() }),
  line('restored', {
    ...ROUND,
    acknowledged: integer('the writes that were acknowledged before the loss'),
    lostWrites: integer('those of them that the backup lacked'),
    lostMs: number('from the acknowledgement of the first lost write to the loss'),
    promisedMs: number('the most that could be lost, going by reknit status'),
    backAfterMs: number('until the restored cluster accepted a write'),
    restoredRevision: v.optional(integer()),
    firstRevision: v.optional(integer('of the first write to the restored cluster')),
  }),
  v.object({ kind: oneOf(['restore-report', 'recovery-report']), ...VERDICT }),
  line('recovered', {
    ...ROUND,
    victims: texts(),
    shards: list(integer(), 'those that lost their majority'),
    acknowledged: integer('the writes that were acknowledged before the recovery'),
    lostWrites: integer('those of them that the survivors lacked'),
    recoveryMs: number('from the approval until the shards had all their replicas'),
  }),
  line('failover', {
    ...ROUND,
    fault: oneOf(['crash', 'hang', 'switchover']),
    victim: text('the primary before the fault'),
    primary: text('the instance that acknowledged the last write'),
    recordedAs: texts('what the incidents call it'),
    pauseMs: number('the longest time between two acknowledged writes'),
    acknowledged: integer(),
    lost: integer('the acknowledged writes that the primary lacks at the end'),
  }),
  line('table-restored', {
    ...ROUND,
    moment: number('the time that was restored'),
    acknowledged: integer('the rows that were written before the table was dropped'),
    restored: integer('those that it has again'),
    restoreMs: number('from the command until the database took a write'),
  }),
  line('failover-report', { ...VERDICT, lost: integer() }),
  NOTE,
  line('round', {
    ...ROUND,
    ...TALLY,
    fault: FAULT,
    victim: object({ name: text(), pid: integer(), role: oneOf(['leader', 'follower', 'component']) }),
    at: number(),
    diagnosedAs: DIAGNOSED,
    rightlyNamed: flag(),
    incident: v.nullable(text()),
    end: text(),
    times: object(v.entriesFromList(TIMES, v.optional(ELAPSED))),
    actions: texts(),
    firstAcceptedWriteMs: v.nullable(ELAPSED),
    refused: count('Writes that were certainly not done.'),
    unknown: count('Writes whose outcome their client never learnt.'),
  }),
  line('report', {
    ...FORMAT,
    ...TALLY,
    seed: count(),
    rounds: count(),
    rightlyNamed: count(),
    confusion: described(
      v.record(FAULT, v.record(DIAGNOSED, ordinal())),
      'The number of rounds, by injected fault and then by diagnosis.',
    ),
    times: v.record(keyAmong([...TIMES, 'firstAcceptedWrite']), object({ count: ordinal(), median: ELAPSED, max: ELAPSED })),
  }),
]);

const LOAD = optionals({
  thinkTime: number('mean pause of a client of registers between two operations, in ms'),
  compactEveryMs: number(),
  ...v.entriesFromList(['watchStreams', 'leaseClients', 'lockClients', 'listClients', 'transactionClients'], number()),
});

const COVERAGE = {
  ...v.entriesFromList(['elections', 'starts', 'overwritten', 'forwarded', 'membersAdded', 'membersRemoved'], count()),
  protocolSwitches: count('changes of the protocol that came into force'),
  ...v.entriesFromList(['snapshotsFetched', 'snapshotsInstalled', 'tornTails', 'segmentsRemoved', 'pageWrites'], count()),
  watchEvents: count('that watchers saw, each checked against what was decided'),
  watchMarks: count('progress marks, likewise'),
  watchCuts: count('watch streams that were cut and opened again'),
  ...v.entriesFromList(['watchesCompacted', 'watchFragments', 'listOperations', 'transactions'], count()),
  ...v.entriesFromList(['leasesGranted', 'keepAlives', 'locksHeld', 'fencedWrites'], count()),
  leasesExpired: count('leases that nobody revoked'),
  fencedOff: count('writes under a fencing token that were refused, since the lock had another holder or none'),
};

const SIMULATION = line('simulation', {
  seed: count(),
  protocol: PROTOCOL,
  violations: rows({ rule: text(), detail: text() }, 'empty when nothing was violated'),
  plan: object({ kinds: texts(), load: object(LOAD) }, 'what the seed drew: kinds of fault, their rates, the cluster, the load'),
  fired: described(v.record(v.string(), count()), 'events of each kind of fault: pauses, stalls and clock jumps among them'),
  coverage: object(COVERAGE, 'what the run has been through'),
  operations: count(),
  acknowledged: count(),
  unknown: count(),
  virtualMs: number(),
  digest: text('equal for two runs exactly if the same happened in both'),
  judgement: oneOf(['clean', 'unknown', 'violated', 'none']),
});

export const RUN_OUTPUTS = {
  up: titled('A line of reknit up --json', '', UP),
  demo: titled('A line of reknit demo --json', '', DEMO),
  drill: titled(
    'A line of reknit drill --json',
    'First `begin`, then a `round` for each fault, last the `report`; for all-disks-lost `restored` and `restore-report` instead, for shard-lost `recovered` and `recovery-report`, for dropped-table `table-restored` and `restore-report`, and for a database `failover` and `failover-report`. Times are milliseconds from the fault, moments wall-clock milliseconds.',
    DRILL,
  ),
  simulate: v.pipe(
    SIMULATION,
    v.title('reknit simulate --json, one line a seed'),
    v.description(
      'A line with kind "simulation" for each run. With more runs than one the last line has kind "summary", with --shrink there is one of kind "shrunk": those are not described here. Later versions may add fields; none is removed or changes its meaning.',
    ),
  ),
  lab: document('reknit lab --json', 'One line, printed once the lab listens or is written.', {
    url: text('the address to open; a file: address with --out'),
    directory: v.optional(text('with --out: the absolute path')),
    files: v.optional(texts('with --out: the files of the page')),
  }),
};
