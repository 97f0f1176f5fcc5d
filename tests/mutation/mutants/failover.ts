// One mutant or more for each numbered rule of packages/recovery/failover/src/replication/machine.ts, and of promises.ts for programs.
import type { Mutant, Search } from '../mutant.js';

const LEASES = { text: 'Gray and Cheriton, Leases, SOSP 1989', url: 'https://dl.acm.org/doi/10.1145/74850.74870' };
const WATCHDOG = { text: 'the watchdog of Patroni', url: 'https://patroni.readthedocs.io/en/latest/watchdog.html' };
const FAILSAFE = { text: 'the failsafe mode of Patroni', url: 'https://patroni.readthedocs.io/en/latest/dcs_failsafe_mode.html' };
const MODES = {
  text: 'the replication modes of Patroni',
  url: 'https://patroni.readthedocs.io/en/latest/replication_modes.html',
};
const REDIS = { text: 'Redis issue 1297', url: 'https://github.com/redis/redis/issues/1297' };

type Scenario = Extract<Search, { kind: 'failover' }>['scenario'];

const edit = (file: string, find: string, replace: string): Mutant['edits'][number] => ({
  file: `packages/recovery/failover/src/replication/${file}`,
  find,
  replace,
});

const inPromises = (find: string, replace: string): Mutant['edits'][number] => ({
  file: 'packages/recovery/model/src/state/promises.ts',
  find,
  replace,
});

const mutant = (
  name: string,
  scenario: Scenario,
  why: string,
  reference: Mutant['reference'],
  ...edits: Mutant['edits']
): Mutant => ({ name, why, reference, part: 'failover', search: { kind: 'failover', scenario }, edits });

/** The guard against a restored store would also hide most of these faults. */
const WITHOUT_SECOND_GUARD = {
  file: 'packages/recovery/fleet/src/placement/hold-promises.ts',
  find: "['running', 'degraded', 'starting', 'down', 'unknown']",
  replace: '[]',
};

/** A restarted copy also leaves its turn to one that is ahead, which would hide a wrong verdict or ranking. */
const WITHOUT_YIELDING = edit('eligibility.ts', 'return isUnproven ?', 'return false ?');

const ofHold = (name: string, why: string, { file, ...change }: Mutant['edits'][number]): Mutant => ({
  name,
  why,
  reference: FAILSAFE,
  part: 'failover',
  search: { kind: 'stalls' },
  edits: [{ file: `packages/recovery/fleet/src/placement/${file}`, ...change }, WITHOUT_SECOND_GUARD],
});

export const FAILOVER_MUTANTS: readonly Mutant[] = [
  mutant(
    'no-deadline',
    'the agent fences an isolated primary even without its watchdog',
    'The agent lets its primary run after the lease has run out.',
    LEASES,
    inPromises('const AGENT_KILLS_AT = 0.7;', 'const AGENT_KILLS_AT = 7;'),
  ),
  mutant(
    'late-watchdog',
    'the watchdog fences the primary of a frozen agent',
    'The fencing watchdog comes after the takeover.',
    WATCHDOG,
    inPromises('const WATCHDOG_KILLS_AT = 0.85;', 'const WATCHDOG_KILLS_AT = 1.5;'),
  ),
  mutant(
    'watchdog-without-margin',
    'with a short lease, the watchdog on a slow clock fences the primary of a frozen agent',
    'The fencing watchdog leaves too little time for its kill and for the drift of its clock.',
    WATCHDOG,
    inPromises('const WATCHDOG_KILLS_AT = 0.85;', 'const WATCHDOG_KILLS_AT = 0.88;'),
  ),
  mutant(
    'majority-of-promises',
    'the promise of one replica does not keep a primary',
    'One promise counts as a complete round.',
    FAILSAFE,
    inPromises('Math.min(ask.at, ...promisedAt)', 'Math.max(...promisedAt)'),
  ),
  mutant(
    'promise-not-kept',
    'a primary that only lacks the store stays the only one',
    'An agent starts an election although it has promised not to.',
    FAILSAFE,
    edit('election.ts', '    self.promisedAt = step.now;\n', ''),
  ),
  mutant(
    'promise-forgotten',
    'a restarted agent keeps the promises of the last one',
    'A new agent assumes that the last one has promised nothing.',
    FAILSAFE,
    edit('state.ts', '  promisedAt: now,', '  promisedAt: NEVER,'),
  ),
  mutant(
    'released-before-gone',
    'a primary that cannot be killed is not replaced',
    'The primary is released as soon as it is told to end.',
    LEASES,
    edit('term.ts', '  } else if (!isGone) {', '  } else if (!isGone && ending.since === step.now) {'),
  ),
  mutant(
    'any-replica-is-lossless',
    'a stale replica that returns first needs an approval',
    'A replica that is not the synchronous one is promoted.',
    MODES,
    edit(
      'ballot.ts',
      'record.synchronous.some((copy) => copy.name === name && copy.incarnation === observation.incarnation)',
      "record.mode !== 'async'",
    ),
  ),
  mutant(
    'incarnation-ignored',
    'a synchronous replica whose data were replaced is not promoted',
    'A replica is known by its name alone.',
    MODES,
    edit('ballot.ts', 'copy.name === name && copy.incarnation === observation.incarnation', 'copy.name === name'),
  ),
  mutant(
    'recorded-before-caught-up',
    'a replica is recorded only once it has every commit',
    'A replica is recorded as soon as the primary waits for it.',
    MODES,
    edit('synchronous.ts', 'lagBehind({ position: joining.from }, position) !== 0', 'position === undefined'),
  ),
  mutant(
    'configured-before-recorded',
    'a synchronous replica is dropped from the record first',
    'The primary stops waiting for a replica that the record still names.',
    MODES,
    edit(
      'synchronous.ts',
      "  if (term.lease === undefined || step.self.busy.get('store')?.command.kind === 'write') return;",
      '  if (term.lease === undefined || term.hasLostStore) return configureReplicas(step, term, []);',
    ),
  ),
  mutant(
    'max-lag-ignored',
    'replicas beyond maxLag need an approval that states the loss',
    'An asynchronous replica is promoted however far it is behind.',
    MODES,
    edit('claims.ts', 'lagToReport <= field.maxLagBytes', 'lagToReport >= 0'),
  ),
  mutant(
    'old-position-trusted',
    'an old position of the primary does not bound the loss',
    'The lag is measured against a position of any age.',
    MODES,
    edit('election.ts', 'fencedAt - heard.at > positionAgeMsMax(record)', 'fencedAt < heard.at'),
  ),
  mutant(
    'lossy-switchover',
    'a switchover to a replica that does not catch up loses nothing',
    'A switchover may lose as much as a failover.',
    MODES,
    edit('claims.ts', " && record.election?.cause !== 'switchover'", ''),
  ),
  mutant(
    'empty-primary-returns',
    'a primary that restarts empty erases nothing',
    'The last primary is promoted again although it has lost its data.',
    REDIS,
    edit('eligibility.ts', 'dataset === undefined && name === record?.primary', 'name === record?.primary'),
  ),
  mutant(
    'restored-record-trusted',
    'a record that is restored within its epoch promotes no former synchronous replica',
    'A record from a backup counts although later versions are known.',
    LEASES,
    edit('machine.ts', 'record.version >= highest.version', 'highest.version >= 0'),
    edit('machine.ts', 'record.version < self.memory.version', 'record.epoch < self.memory.epoch'),
  ),
  mutant(
    'foreign-data-follow',
    'the data of another database are left alone',
    'An instance follows the primary whatever data it has.',
    REDIS,
    edit('replica.ts', 'isForeign(current, dataset) || ', ''),
    edit('overwrite.ts', "return { kept: 'foreign' }", 'return clear(overwrite)'),
  ),
  mutant(
    'forgotten-rejection',
    'a rejection holds every candidate back when the mode becomes active',
    'A rejection binds only the instance whose plan it was.',
    MODES,
    edit('report.ts', 'rejectedEpoch: view.rejectedEpoch,', ''),
  ),
  mutant(
    'killed-for-a-failed-command',
    'no command that fails or hangs on all instances kills a server',
    'A server that refuses its promotion is killed, and so is each successor.',
    REDIS,
    edit('primary.ts', 'return stepDown(step, term, current, why);', 'return giveUp(step, term, why);'),
  ),
  mutant(
    'released-while-promoting',
    'a lease is kept while a promotion may still take effect',
    'The lease of a read-only server is released although its promotion is pending.',
    LEASES,
    edit('primary.ts', 'isDetached && staysReadOnly)', 'isDetached)'),
  ),
  mutant(
    'shared-disk-ignored',
    'a disk that hangs for all instances causes no failover',
    'A primary is killed for a disk on which its successor hangs too.',
    WATCHDOG,
    edit('hung-disk.ts', "disk !== 'working' || ", ''),
  ),
  mutant(
    'silent-copies-vouch',
    'copies in memory that hang together are not all killed',
    'A copy is killed on the word of one that hangs too.',
    REDIS,
    edit('last-copy.ts', 'return !step.view.reports.some(', 'return step.others.length === 0 && !step.view.reports.some('),
  ),
  mutant(
    'generation-ignored',
    'a replica that was away during a restore is never promoted',
    'A copy from before a restore counts as one of the database, because its system identifier is the same.',
    MODES,
    edit('copy-kinds.ts', 'observation.dataset !== dataset', "observation.dataset?.split('+')[0] !== dataset.split('+')[0]"),
    edit('copy-kinds.ts', 'if (isSuperseded(record, observation))', 'if (isSuperseded(undefined, observation))'),
  ),
  mutant(
    'own-generation-trusted',
    'a replica that was away during a restore is not promoted after the loss of the record',
    'Without a record, an instance does not look for a later generation than its own.',
    MODES,
    edit('generation.ts', '? each : newest', '? own : newest'),
  ),
  mutant(
    'resumed-without-a-lease',
    'unlogged rows survive an orderly stop of everything, and wait for the store',
    'The last primary starts as a primary before it has its lease.',
    LEASES,
    edit('resume.ts', "isHeld && isWithinDeadline(step, term) ? 'primary' : undefined", "'primary'"),
  ),
  mutant(
    'last-primary-trusted',
    'a primary that has lost one write waits for the replicas that load, and gives way',
    'The last primary is promoted without a look at the positions of its replicas.',
    MODES,
    edit('claims.ts', 'lacksAcknowledged || isOutrun', 'lacksAcknowledged && isOutrun'),
    edit('ranking.ts', 'byPosition, byFork, byPreference]', 'byFork, byPreference]'),
    WITHOUT_YIELDING,
  ),
  mutant(
    'watermark-forgotten',
    'a primary whose data went back is not promoted alone',
    'An agent does not remember how far its primary had come.',
    MODES,
    edit('state.ts', 'watermark: memory.watermark,', 'watermark: undefined,'),
  ),
  mutant(
    'any-tail-is-cleared',
    'the replicas of a reverted primary are kept until an operator promotes one',
    'A copy is overwritten whatever it has beyond the primary.',
    REDIS,
    edit(
      'tail.ts',
      '!isWaivedBy(promotions) || !hasAcknowledged(known, theirs)',
      '!isWaivedBy(promotions) && fork === undefined',
    ),
  ),
  mutant(
    'restarted-disk-is-trusted',
    'the last primary is set aside if its synchronous replica has lost writes after the last watermark',
    'A tail counts as unacknowledged because a restarted replica lacks it.',
    MODES,
    edit('tail.ts', 'isInDoubt: !isWaivedBy(certain)', 'isInDoubt: false'),
  ),
  mutant(
    'damaged-copy-is-empty',
    'a replica that has less than can be read of the damaged primary needs an approval',
    'A damaged copy takes no part in an election.',
    REDIS,
    edit('claims.ts', "each.kind === 'damaged' || !each.isNeverPromoted", "each.kind !== 'damaged'"),
    edit('eligibility.ts', "fitness === 'declared' && copies.some(", "fitness === 'declared' && [].some("),
  ),
  mutant(
    'outside-writes-are-a-tail',
    'an old primary that was run by hand after a failover does not give up its tail',
    'What somebody else has written is judged by its offsets.',
    MODES,
    edit('overwrite.ts', 'if (isUnmeasurable(content))', 'if (false)'),
  ),
  mutant(
    'kept-copy-is-overtaken',
    'a kept copy stays when the offset of the primary passes its own',
    'A kept copy is released once the primary has reached its offset.',
    REDIS,
    edit('overwrite.ts', '!isInChosenCopy(overwrite, own, theirs)', 'isInChosenCopy(overwrite, own, theirs)'),
  ),
  mutant(
    'only-copy-trusted',
    'the only copy needs an approval if it lacks the last write before an orderly stop',
    'The only copy starts wherever it ends.',
    MODES,
    edit('claims.ts', ' && reachesRecordedPosition(own))', ')'),
  ),
  mutant(
    'preference-before-position',
    'the last primary comes first if it is ahead, although it had given its role up',
    'A replica is preferred to a copy that is ahead of it.',
    MODES,
    edit('ranking.ts', 'byPosition, byFork, byPreference]', 'byPreference, byPosition, byFork]'),
    WITHOUT_YIELDING,
  ),
  ofHold('hold-promise-not-kept', 'A guarantor ends the hold of a host although it has promised not to.', {
    file: 'hold-promises.ts',
    find: '.includes(here) && !this.#given.has(host)',
    replace: '.includes(here)',
  }),
  ofHold('hold-promise-forgotten', 'A new agent ends a hold that the last one may have promised to keep.', {
    file: 'hold-promises.ts',
    find: ' || clock.now() < readAt + HOLD_MS',
    replace: '',
  }),
  ofHold('hold-ended-by-anybody', 'A host that was never asked for a promise ends a hold.', {
    file: 'hold-promises.ts',
    find: 'guarantorsIn(record).includes(here) && ',
    replace: 'guarantorsIn(record).length > 0 && ',
  }),
  ofHold('hold-on-one-promise', 'The promise of one host keeps a hold.', {
    file: 'host-hold.ts',
    find: 'promisedByAllAt(ask, answers)',
    replace: '...answers.map((answer) => promisedByAllAt(ask, [answer]))',
  }),
];
