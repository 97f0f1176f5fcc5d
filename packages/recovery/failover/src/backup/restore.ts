// Plans a restore, and carries it out: into a side copy, or into staged data that the role machine then installs. The database serves
// until those are complete, so a failure here costs nothing.
import { isoTime, type Millis, speaks } from '@reknit/base';
import type { Call } from '@reknit/model';
import { sleep } from '@reknit/runtime';
import { generationOf, historyOf, MAIN_HISTORY, newHistory } from '../replication/generation.js';
import { isSuperseded, type Undo } from '../replication/record.js';
import { isForeign } from '../replication/replica.js';
import { mayBePrimary } from '../replication/step.js';
import type { BackupSource, RestoreOutlook } from './driver.js';
import { type ChosenHistory, datasetOf, Histories } from './histories.js';
import { type BackupPorts, backupError, failureOf, heardOthers } from './ports.js';
import { type Instances, previewRestore, requireRoomOnReplicas } from './preview.js';

const LOOK_EVERY_MS: Millis = 100;
/** A primary that is part of the emergency must not hold the restore up. */
const FLUSH_SILENT_MS_MAX: Millis = 20_000;
const RECORDED_WITHIN_MS: Millis = 30_000;
const WRITES_WITHIN_MS: Millis = 30_000;
/** The role machine gives a restore up sooner, if it can. */
const STUCK_AFTER_MS: Millis = 600_000;

export interface RestoreRequest {
  readonly by: string;
  readonly to?: number | undefined;
  readonly into?: string | undefined;
  /** A place that is only read. The default is the declared one. */
  readonly from?: BackupSource | undefined;
  readonly history?: string | undefined;
  /** Without it a restore in place is only planned. */
  readonly isApproved?: boolean | undefined;
  /** The backup may be that of another database than the one that runs. */
  readonly force?: boolean | undefined;
  readonly allowUnusable?: boolean | undefined;
  /** The restore goes on although the newest writes cannot be stored, so that nothing can bring them back. */
  readonly acceptLoss?: boolean | undefined;
  /** The data replace a lost original, so their subscriptions and scheduled jobs run although they come from another history. */
  readonly runJobs?: boolean | undefined;
  /** Gets what the next agent needs to report the outcome of a restore in place. That agent passes it as `staged`, and only waits. */
  readonly onStaged?: (staged: Staged) => void;
  readonly staged?: Staged;
}

interface Staged {
  readonly dataset: string;
  /** By the wall clock. */
  readonly begunAt: number;
  readonly result: DatabaseRestore;
}

export interface DatabaseRestore {
  readonly outcome: 'planned' | 'copied' | 'restored';
  readonly place: string;
  /** The history that is read. */
  readonly history?: string | undefined;
  /** The history that the database writes to from now on, if that is a new one. */
  readonly newHistory?: string | undefined;
  /** Whether the database declares a backup. */
  readonly hasBackup?: boolean | undefined;
  readonly time: number;
  /** The value of `to` that repeats exactly this plan. It is absent for the end of a log. */
  readonly to?: number | undefined;
  /** The value of `to` that undoes a restore in place. It is absent unless the newest writes were stored. */
  readonly undoTo?: number | undefined;
  /** The value of `history` that goes with `undoTo`, if one is needed. */
  readonly undoHistory?: string | undefined;
  readonly isOtherDatabase: boolean;
  readonly loss: string;
  /** The newest writes cannot be stored, so a restore in place needs `acceptLoss`. */
  readonly losesUnstored?: boolean | undefined;
  /** What else a restore in place does. */
  readonly notes?: readonly string[] | undefined;
  readonly warnings: readonly string[];
  readonly tookMs: Millis;
  readonly startCommand?: string | undefined;
}

interface Context extends Instances {
  /** The running database has stored a backup of its own. */
  readonly isBackedUp: boolean;
  readonly call: Call;
  flush(call: Call): Promise<unknown>;
}

export async function restoreDatabase(request: RestoreRequest, context: Context): Promise<DatabaseRestore> {
  const { ports, calls, call } = context;
  const { into, from, allowUnusable } = request;
  if (request.staged !== undefined) return await completeRestore(request.staged, context);
  const begunAt = ports.clock.now();
  const tookMs = (): Millis => Math.round(ports.clock.now() - begunAt);
  const histories = new Histories(ports, calls, from);
  if (into === undefined) await requireReplaceable(ports);
  call.onProgress(`reading ${(from ?? ports.driver()?.settings)?.to}`);
  const source = await histories.choose(request.history);
  const plan = await planRestore(request, { histories, source }, context);
  if (into === undefined) await requireReplaceable(ports);
  if (into === undefined && request.isApproved !== true) return plan;
  if (into === undefined && plan.isOtherDatabase && request.force !== true)
    throw backupError('other-cluster', `${whyNotOwn(request, source)} add  --force  to lose ${plan.loss}`);
  if (plan.losesUnstored === true && request.acceptLoss !== true) throw unstoredError(plan.warnings);
  call.onProgress(`restoring ${isoTime(plan.time)} from ${plan.place}`);
  if (into === undefined) return { ...(await restoreInPlace(request, { plan, source }, context)), tookMs: tookMs() };
  const {
    time,
    startCommand,
    warnings = [],
  } = await source.reader.restore({ to: plan.to, allowUnusable, target: { into } }, call);
  return {
    ...plan,
    outcome: 'copied',
    loss: 'nothing',
    time,
    startCommand,
    warnings: [...plan.warnings, ...warnings],
    tookMs: tookMs(),
  };
}

const sharedWarning = (place: string): string =>
  `a copy of this database has also written to ${place}, so the newest data there may be the copy's`;

function whyNotOwn({ from, history }: RestoreRequest, { place, name, owner }: ChosenHistory): string {
  if (owner === 'shared') return `${sharedWarning(place)}: find a moment before that with  --to  and  --into , and then`;
  return (from ?? history) === undefined
    ? `${place} holds the backup of another database than the one that runs: correct  backup.to , or`
    : `the history ${name} in ${place} is not the one that this database writes to:`;
}

/** Data that were copied here share their history with an original, which may still write to it. */
const staysInHistory = ({ owner }: ChosenHistory, { role }: BackupPorts): boolean =>
  owner === 'self' && role.report().observation?.isCopied !== true;

function jobsOf({ runJobs }: RestoreRequest, source: ChosenHistory, ports: BackupPorts): RestoreOutlook['jobs'] {
  if (runJobs === true) return 'run';
  return staysInHistory(source, ports) ? undefined : 'hold';
}

/** Whether the backup is to keep the replaced data. Otherwise `force` has given them up. */
const canUndo = ({ owner }: ChosenHistory, { isBackedUp }: Context): boolean =>
  owner === 'self' || (owner === 'other' && isBackedUp);

/** An instance that is not heard may have them too. */
function mayHaveNewestWrites(ports: BackupPorts): boolean {
  const reports = [ports.role.report(), ...heardOthers(ports)];
  return ports.replication().peers.some((peer) => {
    const { data, dataset = datasetOf(ports) } = reports.find(({ name }) => name === peer.name)?.observation ?? {};
    return data !== 'absent' && data !== 'empty' && dataset === datasetOf(ports);
  });
}

const unstoredError = (causes: readonly string[]): Error =>
  new Error(
    `nothing was changed, because ${causes.join(', ')}. Mend that and try again, or add  --accept-loss  to lose them for good`,
  );

async function requireHoldable(ports: BackupPorts): Promise<void> {
  if (ports.replication().peers.length > 1 && !speaks(await ports.level(), 'held-jobs'))
    throw new Error(
      'nothing was changed, because an older agent would run the subscriptions and scheduled jobs of this copy: run  reknit upgrade finish , or add  --run-jobs  if their original is gone',
    );
}

/** Once the restore is recorded nothing depends on this agent: the record has the way back, and any primary backs the new data up. */
async function restoreInPlace(
  request: RestoreRequest,
  { plan, source }: { readonly plan: DatabaseRestore; readonly source: ChosenHistory },
  context: Context,
): Promise<DatabaseRestore> {
  const { ports, call } = context;
  const { by, allowUnusable, acceptLoss, onStaged } = request;
  const begunAt = ports.clock.wall();
  const begun = staysInHistory(source, ports) ? undefined : newHistory(ports.clock.wall(), ports.newId());
  const target = { generation: nextGeneration(ports), history: begun ?? source.name, jobs: jobsOf(request, source, ports) };
  const {
    time,
    dataset,
    roomBytes,
    heldJobs = [],
    warnings: ofData = [],
  } = await source.reader.restore({ to: plan.to, allowUnusable, target }, call);
  if (roomBytes !== undefined) await requireRoomOnReplicas(context, roomBytes);
  if (heldJobs.length > 0) await requireHoldable(ports);
  const { warnings, undo } = canUndo(source, context) ? await prepareUndo(source, context) : { ...plan, undo: undefined };
  const losesUnstored = canUndo(source, context) && undo === undefined && mayHaveNewestWrites(ports);
  if (losesUnstored && acceptLoss !== true) throw unstoredError(warnings);
  await requireReplaceable(ports);
  const result: DatabaseRestore = {
    ...plan,
    outcome: 'restored',
    time,
    losesUnstored,
    warnings: [...ofData, ...heldJobs, ...warnings],
    newHistory: plan.hasBackup ? begun : undefined,
    undoTo: undo?.to,
    undoHistory: undo?.history,
  };
  onStaged?.({ dataset, begunAt, result });
  ports.role.requestRestore({ on: ports.name, dataset, time, by, undo });
  return await completeRestore({ dataset, begunAt, result }, context);
}

async function completeRestore({ dataset, begunAt, result }: Staged, context: Context): Promise<DatabaseRestore> {
  const { role, clock } = context.ports;
  await awaitInstalled(dataset, context).finally(() => role.requestRestore(undefined));
  const unstored = result.hasBackup ? await storeNewestWrites(context, 'the restored data') : [];
  return { ...result, warnings: [...result.warnings, ...unstored], tookMs: Math.round(clock.wall() - begunAt) };
}

/** A log holds every moment before its flush, whereas a snapshot is named by a moment after it. */
async function prepareUndo(
  source: ChosenHistory,
  context: Context,
): Promise<{ readonly warnings: readonly string[]; readonly undo?: Undo }> {
  const { ports } = context;
  const before = Math.floor(ports.clock.wall());
  const warnings = await storeNewestWrites(context);
  if (warnings.length > 0) return { warnings };
  const to = source.reader.isContinuous ? before : Math.ceil(ports.clock.wall());
  return { warnings, undo: { to, history: staysInHistory(source, ports) ? undefined : historyOf(datasetOf(ports)) } };
}

async function planRestore(
  request: RestoreRequest,
  { histories, source }: { readonly histories: Histories; readonly source: ChosenHistory },
  context: Context,
): Promise<DatabaseRestore> {
  const { ports } = context;
  const { to, into } = request;
  const { place, name, owner, reader, survey } = source;
  const running = datasetOf(ports);
  const isOtherDatabase = running !== undefined && owner !== 'self';
  // Just after a restore, the newest snapshot may still be one of the data that it has replaced.
  const lags = reader.isContinuous || (survey.generation ?? Number.POSITIVE_INFINITY) < generationOf(running ?? '');
  const isRecent = lags && owner === 'self' && (to === undefined || to >= (survey.ranges.at(-1)?.to ?? 0));
  const isAtStake = into === undefined && canUndo(source, context) && mayHaveNewestWrites(ports);
  // Storing a log is cheap, and spares hours of a restore that would be refused at its end.
  const unstored = isRecent || (isAtStake && reader.isContinuous) ? await storeNewestWrites(context) : [];
  const latest = isRecent ? await histories.read(name) : source;
  const time = Math.floor(momentOf(latest, to, { component: ports.component, unstored }));
  const ownLoss =
    running === undefined ? `nothing, because ${ports.component} has no data` : `every write after ${isoTime(time)}`;
  return {
    outcome: 'planned',
    place,
    history: name,
    hasBackup: ports.driver() !== undefined,
    time,
    to: reader.isContinuous ? to : time,
    isOtherDatabase,
    loss: isOtherDatabase ? `ALL DATA that ${ports.component} has now` : ownLoss,
    losesUnstored: isAtStake && unstored.length > 0,
    notes:
      into === undefined
        ? await previewRestore(context, latest.survey, { time, jobs: jobsOf(request, source, ports) })
        : undefined,
    warnings: owner === 'shared' ? [sharedWarning(place)] : unstored,
    tookMs: 0,
  };
}

/** Without a log, a moment stands for the last snapshot before it. */
function momentOf(
  { place, name, survey: { ranges }, reader }: ChosenHistory,
  to: number | undefined,
  { component, unstored }: { readonly component: string; readonly unstored: readonly string[] },
): number {
  const [first, last] = [ranges[0], ranges.at(-1)];
  const elsewhere =
    name === MAIN_HISTORY ? '' : `, or take another  --history  from  reknit backup list --component ${component}`;
  if (first === undefined || last === undefined)
    throw backupError(
      'empty',
      `${place} holds no backup: check that it is mounted, and that it is the right destination${elsewhere}`,
    );
  if (to === undefined) return last.to;
  const [before, after] = [ranges.findLast(({ from }) => from <= to), ranges.find(({ from }) => from > to)];
  if (before === undefined)
    throw backupError(
      'out-of-range',
      `the backup begins after ${isoTime(to)}: choose ${isoTime(first.from)} or a later moment${elsewhere}`,
    );
  if (!reader.isContinuous) return before.to;
  if (ranges.some((each) => each.from <= to && to <= each.to)) return to;
  if (after === undefined) {
    // The moment may still be within reach, so an earlier one would lose writes for nothing.
    const advice = unstored.length === 0 ? ': choose' : `, and ${unstored.join(', ')}. Mend that and try again, or choose`;
    throw backupError(
      'out-of-range',
      `the backup ends before ${isoTime(to)}${advice} ${isoTime(last.to)} or earlier, or leave out  --to  to get all that is stored`,
    );
  }
  throw backupError(
    'out-of-range',
    `${isoTime(to)} lies in a gap of the backup: choose a moment up to ${isoTime(before.to)}, or from ${isoTime(after.from)}`,
  );
}

/** Returns a warning if that fails. */
function storeNewestWrites(
  { ports, calls, flush, call }: Context,
  what: string = 'the newest writes',
): Promise<readonly string[]> {
  const flushInTime = (each: Call): Promise<unknown> =>
    new Promise((resolve, reject) => {
      each.signal.addEventListener('abort', () => reject(new Error('the primary has not stored them in time')));
      flush(each).then(resolve, reject);
    });
  call.onProgress(`storing ${what}`);
  return calls.run(FLUSH_SILENT_MS_MAX, flushInTime, call.onProgress).then(
    () => [],
    (error: unknown) => [`the backup may lack ${what}: ${[failureOf(error).message, ...faultsOf(ports)].join('; ')}`],
  );
}

/** A server on a full disk may only drop its connections, so its own error does not name the cause. */
const faultsOf = (ports: BackupPorts): readonly string[] =>
  [ports.role.report(), ...heardOthers(ports)].flatMap(({ observation }) => observation?.fault ?? []);

function nextGeneration({ role: { record }, clock }: BackupPorts): number {
  const used = [record?.dataset, record?.restoring?.dataset, ...(record?.superseded ?? [])];
  return Math.max(Math.floor(clock.wall()), ...used.map((dataset = '') => generationOf(dataset) + 1));
}

async function requireReplaceable(ports: BackupPorts): Promise<void> {
  const level = await ports.level().catch(() => undefined);
  const why = level === undefined ? 'the store does not answer: bring it back first' : whyNotReplaceable(ports);
  if (why !== undefined) throw new Error(`${ports.component} can only be restored with  --into  now, because ${why}`);
}

function whyNotReplaceable(ports: BackupPorts): string | undefined {
  const { record } = ports.role;
  const { subject, observation, restraint, whyNotPromoted, kept, problem = 'try again' } = ports.role.report();
  if (record?.dataset === undefined && !awaitsAdoption(ports))
    return `the store has no record of its primary yet${whyNotPromoted === undefined ? '' : ` (${whyNotPromoted})`}`;
  if (restraint?.kind === 'off') return restraint.text;
  if (heardOthers(ports).some(({ name }) => name === record?.restoring?.on))
    return `${record?.restoring?.on} is already restoring it`;
  if (!mayBePrimary(ports.replication(), ports.name)) return `${subject} is listed in replication.neverPromote: use another host`;
  if (ports.isParked()) return `an operator has stopped ${subject}: run  reknit start ${subject}`;
  if (kept !== undefined) return `${subject} cannot take the restored data, because ${problem}`;
  if (observation === undefined) return `${subject} cannot be observed: ${problem}`;
  if (observation.role === 'unmanaged')
    return `a server that Reknit did not start uses the data or the port of ${subject}: stop it`;
  const isOwn = [record?.dataset, record?.restoring?.dataset].some((each) => !isForeign(observation, each));
  return isOwn || isSuperseded(record, observation) ? undefined : `${subject} holds the data of another database: move them away`;
}

/** With `adopt` a database never starts empty by itself, so after the loss of all hosts it has no record. */
function awaitsAdoption(ports: BackupPorts): boolean {
  const { adopt, peers } = ports.replication();
  const reports = [ports.role.report(), ...heardOthers(ports)];
  const isEmpty = (peer: string): boolean =>
    reports.some(({ name, observation }) => name === peer && (observation?.data === 'absent' || observation?.data === 'empty'));
  return adopt !== undefined && peers.every(({ name }) => isEmpty(name));
}

/** Resolves once a primary has verified a write on the restored data. */
async function awaitInstalled(dataset: string, { ports, call }: Context): Promise<void> {
  const { clock, role } = ports;
  let [told, toldAt] = ['', clock.now()];
  for (; !call.signal.aborted; await sleep(clock, LOOK_EVERY_MS)) {
    const [own, { record }] = [role.report(), role];
    if ([own, ...heardOthers(ports)].some(({ term, observation }) => term?.isVerified && observation?.dataset === dataset))
      return;
    if (record?.superseded?.includes(dataset))
      throw new Error(`the restore was abandoned, and the old data stay in use (${told})`);
    const { text, limitMs } = stageOf(ports, dataset);
    if (text !== told) {
      [told, toldAt] = [text, clock.now()];
      call.onProgress(text);
    }
    if (clock.now() - toldAt > WRITES_WITHIN_MS && refusesWrites(ports, dataset))
      throw new Error(`the restored data are in use, but take no write (${told})`);
    if (clock.now() - toldAt > limitMs) break;
  }
  throw new Error(`the restore is not complete, and may still be running (${told})`);
}

function stageOf({ role }: BackupPorts, dataset: string): { readonly text: string; readonly limitMs: Millis } {
  const [{ subject, activity, problem, whyNotPromoted }, { record }] = [role.report(), role];
  const stage = record?.dataset === dataset ? 'verifying a write' : 'stopping the primary';
  if ([record?.dataset, record?.restoring?.dataset].includes(dataset))
    return { text: `${subject}: ${activity ?? problem ?? whyNotPromoted ?? stage}`, limitMs: STUCK_AFTER_MS };
  const isFounding = record !== undefined && record.dataset === undefined;
  return { text: 'recording the restore in the store', limitMs: isFounding ? STUCK_AFTER_MS : RECORDED_WITHIN_MS };
}

/** For example at `maxmemory`. A strict primary only waits for the copy of its first replica. */
function refusesWrites(ports: BackupPorts, dataset: string): boolean {
  const { term, observation, problem } = ports.role.report();
  return (
    term?.serves === true && observation?.dataset === dataset && problem !== undefined && ports.replication().mode !== 'strict'
  );
}
