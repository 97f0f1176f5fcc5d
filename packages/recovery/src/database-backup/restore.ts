// Plans a restore, and carries it out: into a side copy, or into staged data that the role machine then installs. The database serves
// until those are complete, so a failure here costs nothing.
import { formatAt, isoTime, type Millis } from '@reknit/base';
import { sleep } from '@reknit/runtime';
import type { Call } from '../replication/driver.js';
import { generationOf, originOf } from '../replication/generation.js';
import { isSuperseded, RESTORED_RECORD_FORMAT, type Restoring } from '../replication/record.js';
import { isForeign } from '../replication/replica.js';
import { mayBePrimary } from '../replication/step.js';
import type { BackupDriver, Survey } from './driver.js';
import { type BackupPorts, backupError, type Calls, failureOf, heardOthers, SILENT_MS_MAX } from './ports.js';

const LOOK_EVERY_MS: Millis = 100;
/** A primary that is part of the emergency must not hold the restore up. */
const FLUSH_SILENT_MS_MAX: Millis = 20_000;
const RECORDED_WITHIN_MS: Millis = 30_000;
/** The role machine gives a restore up sooner, if it can. */
const STUCK_AFTER_MS: Millis = 600_000;

export interface RestoreRequest {
  readonly by: string;
  readonly to?: number | undefined;
  readonly into?: string | undefined;
  /** Without it a restore in place is only planned. */
  readonly isApproved?: boolean | undefined;
  /** The backup may be that of another database than the one that runs. */
  readonly force?: boolean | undefined;
}

export interface DatabaseRestore {
  readonly outcome: 'planned' | 'copied' | 'restored';
  readonly place: string;
  readonly time: number;
  /** The value of `to` that repeats exactly this plan. It is absent for the end of a log. */
  readonly to?: number | undefined;
  /** The value of `to` that undoes a restore in place. It is absent unless the newest writes were stored. */
  readonly undoTo?: number | undefined;
  readonly isOtherDatabase: boolean;
  readonly loss: string;
  readonly warnings: readonly string[];
  readonly tookMs: Millis;
  readonly startCommand?: string | undefined;
}

interface Context {
  readonly ports: BackupPorts;
  readonly driver: BackupDriver;
  readonly calls: Calls;
  readonly call: Call;
  flush(call: Call): Promise<unknown>;
}

export async function restoreDatabase(request: RestoreRequest, context: Context): Promise<DatabaseRestore> {
  const { ports, driver, call } = context;
  const { into, by } = request;
  const begunAt = ports.clock.now();
  const tookMs = (): Millis => Math.round(ports.clock.now() - begunAt);
  if (into === undefined) await requireReplaceable(ports);
  const plan = await planRestore(request, context);
  if (into === undefined && request.isApproved !== true) return plan;
  if (into === undefined && plan.isOtherDatabase && request.force !== true)
    throw backupError(
      'other-cluster',
      `${plan.place} holds the backup of another database than the one that runs: correct  backup.to , or add  --force  to lose ${plan.loss}`,
    );
  call.onProgress(`restoring ${isoTime(plan.time)} from ${plan.place}`);
  const target = into === undefined ? { generation: nextGeneration(ports) } : { into };
  const { time, dataset, startCommand } = await driver.restore({ to: plan.to, target }, call);
  if (into !== undefined) return { ...plan, outcome: 'copied', loss: 'nothing', time, startCommand, tookMs: tookMs() };
  const { warnings, undoTo } = plan.isOtherDatabase ? plan : await prepareUndo(context);
  await requireReplaceable(ports);
  await install({ on: ports.name, dataset, time, by }, context).finally(() => ports.role.requestRestore(undefined));
  // Until the place holds the restored data, a restore without a moment would bring the replaced ones back.
  const unstored = await storeNewestWrites(context, 'the restored data');
  return { ...plan, outcome: 'restored', time, warnings: [...warnings, ...unstored], undoTo, tookMs: tookMs() };
}

/** A log holds every moment before its flush, whereas a snapshot is named by a moment after it. */
async function prepareUndo(context: Context): Promise<Pick<DatabaseRestore, 'warnings' | 'undoTo'>> {
  const { ports, driver } = context;
  const before = Math.floor(ports.clock.wall());
  const warnings = await storeNewestWrites(context);
  if (warnings.length > 0) return { warnings };
  return { warnings, undoTo: driver.isContinuous ? before : Math.ceil(ports.clock.wall()) };
}

async function planRestore({ to }: RestoreRequest, context: Context): Promise<DatabaseRestore> {
  const { ports, driver, calls, call } = context;
  const place = driver.settings.to;
  const look = (): Promise<Survey> => calls.run(SILENT_MS_MAX.survey, (each) => driver.survey(each));
  call.onProgress(`reading ${place}`);
  const first = await look();
  const running = ports.role.record?.dataset;
  const isOtherDatabase = running !== undefined && first.origin !== originOf(running);
  const isRecent = driver.isContinuous && !isOtherDatabase && (to === undefined || to >= (first.ranges.at(-1)?.to ?? 0));
  const warnings = isRecent ? await storeNewestWrites(context) : [];
  const time = momentOf(isRecent ? await look() : first, to, driver);
  const loss = isOtherDatabase ? `ALL DATA that ${ports.component} has now` : `every write after ${isoTime(time)}`;
  return { outcome: 'planned', place, time, to: driver.isContinuous ? to : time, isOtherDatabase, loss, warnings, tookMs: 0 };
}

/** Without a log, a moment stands for the last snapshot before it. */
function momentOf({ ranges }: Survey, to: number | undefined, { isContinuous, settings }: BackupDriver): number {
  const [first, last] = [ranges[0], ranges.at(-1)];
  if (first === undefined || last === undefined)
    throw backupError('empty', `${settings.to} holds no backup: check that it is mounted, and that  backup.to  names it`);
  if (to === undefined) return last.to;
  const [before, after] = [ranges.findLast(({ from }) => from <= to), ranges.find(({ from }) => from > to)];
  if (before === undefined)
    throw backupError('out-of-range', `the backup begins after ${isoTime(to)}: choose ${isoTime(first.from)} or a later moment`);
  if (!isContinuous) return before.to;
  if (ranges.some((each) => each.from <= to && to <= each.to)) return to;
  if (after === undefined)
    throw backupError(
      'out-of-range',
      `the backup ends before ${isoTime(to)}: choose ${isoTime(last.to)} or earlier, or leave out  --to  to get all that is stored`,
    );
  throw backupError(
    'out-of-range',
    `${isoTime(to)} lies in a gap of the backup: choose a moment up to ${isoTime(before.to)}, or from ${isoTime(after.from)}`,
  );
}

/** Returns a warning if that fails. */
function storeNewestWrites({ calls, flush, call }: Context, what: string = 'the newest writes'): Promise<readonly string[]> {
  const flushInTime = (each: Call): Promise<unknown> =>
    new Promise((resolve, reject) => {
      each.signal.addEventListener('abort', () => reject(new Error('the primary has not stored them in time')));
      flush(each).then(resolve, reject);
    });
  call.onProgress(`storing ${what}`);
  return calls.run(FLUSH_SILENT_MS_MAX, flushInTime, call.onProgress).then(
    () => [],
    (error: unknown) => [`the backup may lack ${what}: ${failureOf(error).message}`],
  );
}

function nextGeneration({ role: { record }, clock }: BackupPorts): number {
  const used = [record?.dataset, record?.restoring?.dataset, ...(record?.superseded ?? [])];
  return Math.max(Math.floor(clock.wall()), ...used.map((dataset = '') => generationOf(dataset) + 1));
}

async function requireReplaceable(ports: BackupPorts): Promise<void> {
  const level = await ports.level().catch(() => undefined);
  const why = level === undefined ? 'the store does not answer: bring it back first' : whyNotReplaceable(ports, level);
  if (why !== undefined) throw new Error(`${ports.component} can only be restored with  --into  now, because ${why}`);
}

function whyNotReplaceable(ports: BackupPorts, level: number): string | undefined {
  const { record } = ports.role;
  const { subject, observation, restraint, problem = 'try again' } = ports.role.report();
  if (formatAt('reknit/roles/', level) < RESTORED_RECORD_FORMAT)
    return 'the fleet still uses the formats of an older version: run  reknit upgrade finish';
  if (record?.dataset === undefined) return 'the store has no record of its primary yet';
  if (restraint?.kind === 'off') return restraint.text;
  if (heardOthers(ports).some(({ name }) => name === record.restoring?.on)) return `${record.restoring?.on} restores it already`;
  if (!mayBePrimary(ports.replication(), ports.name)) return `${subject} is listed in replication.neverPromote: use another host`;
  if (ports.isParked()) return `an operator has stopped ${subject}: run  reknit start ${subject}`;
  if (observation === undefined) return `${subject} cannot be observed: ${problem}`;
  if (observation.role === 'unmanaged') return `a server that Reknit did not start runs in the place of ${subject}: stop it`;
  const isOwn = [record.dataset, record.restoring?.dataset].some((each) => !isForeign(observation, each));
  return isOwn || isSuperseded(record, observation) ? undefined : `${subject} holds the data of another database: move them away`;
}

/** Resolves once a primary has verified a write on the restored data. */
async function install(restoring: Restoring, { ports, call }: Context): Promise<void> {
  const { clock, role } = ports;
  const { dataset } = restoring;
  let [told, toldAt] = ['', clock.now()];
  role.requestRestore(restoring);
  for (; !call.signal.aborted; await sleep(clock, LOOK_EVERY_MS)) {
    const [own, { record }] = [role.report(), role];
    if ([own, ...heardOthers(ports)].some(({ term, observation }) => term?.isVerified && observation?.dataset === dataset))
      return;
    if (record?.superseded?.includes(dataset))
      throw new Error(`the restore was abandoned, and the old data stay in use (${told})`);
    const isRecorded = [record?.dataset, record?.restoring?.dataset].includes(dataset);
    const stage = record?.dataset === dataset ? 'verifying a write' : 'stopping the primary';
    const text = isRecorded
      ? `${own.subject}: ${own.problem ?? own.whyNotPromoted ?? stage}`
      : 'recording the restore in the store';
    if (text !== told) {
      [told, toldAt] = [text, clock.now()];
      call.onProgress(text);
    }
    if (clock.now() - toldAt > (isRecorded ? STUCK_AFTER_MS : RECORDED_WITHIN_MS)) break;
  }
  throw new Error(`the restore is not complete, and may still go on (${told})`);
}
