// Runs the backup during one term of a primary: surveys the place, backs up, has test restores done, and removes what has expired.
// The role machine never waits for it. A task that fails is repeated with back-off, and is reported until it succeeds.
import { backOffMs, type Millis } from '@reknit/base';
import type { Call } from '@reknit/model';
import { historyOf, MAIN_HISTORY, originOf } from '../replication/generation.js';
import { NEVER } from '../replication/state.js';
import type { BackupDriver, BackupFailure, Survey } from './driver.js';
import { Histories } from './histories.js';
import type { JobExchange } from './job-exchange.js';
import { type BackupPorts, backupError, Calls, failureOf, heardOthers, SILENT_MS_MAX, Turns } from './ports.js';
import type { BackupJob, BackupMemory, InstanceBackupReport } from './report.js';
import {
  afterSurvey,
  damageOfSource,
  type Facts,
  foreignPlace,
  isBackupDue,
  isTrialDue,
  isVerified,
  keptSince,
  neededRepair,
  objectionToPlace,
  objectionToTimes,
  refutes,
  whyOld,
} from './schedule.js';

export const SURVEY_EVERY_MS: Millis = 15_000;
/** An operator who has mended the cause waits for the longer time at most. */
const RETRY_MS = { first: 5000, max: 600_000 } as const;
/** If this many extra backups have not mended it, more would only fill the place. The schedule goes on. */
const REPAIRS_MAX = 3;

type Task = 'prepare' | 'back-up' | 'verify' | 'expire';

const ACTIVITIES: Readonly<Record<Task, string>> = {
  prepare: 'preparing the destination',
  'back-up': 'taking a backup',
  verify: 'a test restore',
  expire: 'removing old backups',
};

export interface RunnerOptions {
  readonly ports: BackupPorts;
  readonly dataset: string;
  readonly exchange: JobExchange;
  /** The instance's changing calls take these, so those of an earlier term end first. */
  readonly turns: Turns;
  readonly schedule: Pick<BackupDriver, 'settings' | 'isContinuous'>;
  driver(): BackupDriver;
  recall(): BackupMemory | undefined;
  remember(memory: BackupMemory): void;
}

export class BackupRunner {
  readonly #options: RunnerOptions;
  readonly #calls: Calls;
  readonly #surveys: Turns = new Turns();
  readonly #beganAt: Millis;
  readonly #failed: Map<Task, { readonly failure: BackupFailure; readonly count: number; readonly retryAt: Millis }> = new Map();
  #surveyed: { readonly at: Millis; readonly survey?: Survey; readonly failure?: BackupFailure } = { at: NEVER };
  #isPrepared = false;
  #isExpiryDue = true;
  #repairs = 0;
  #lastTask: Task | undefined;
  #activity: string | undefined;
  #hasEnded = false;

  constructor(options: RunnerOptions) {
    this.#options = options;
    this.#calls = new Calls(options.ports.clock);
    this.#beganAt = options.ports.clock.now();
  }

  /** Starts what is due. */
  step(): void {
    const { ports, turns } = this.#options;
    if (this.#surveys.isIdle && ports.clock.now() - this.#surveyed.at >= SURVEY_EVERY_MS) this.#survey().catch(() => undefined);
    const task = turns.isIdle ? this.#dueTask() : undefined;
    if (task !== undefined) turns.take(() => this.#run(task)).catch(() => undefined);
  }

  /** Does an operator's job, whatever the back-off says. */
  perform({ kind }: BackupJob, { signal, onProgress }: Call): Promise<void> {
    const { turns, schedule, driver } = this.#options;
    // A log restores nothing without a backup.
    const storesLog = (): boolean => kind === 'flush' && schedule.isContinuous && this.#surveyed.survey?.backups.length !== 0;
    const mark = async (): Promise<void> =>
      void (await this.#calls.run(SILENT_MS_MAX.work, (call) => driver().mark(call), onProgress));
    // A restore waits for this, and a backup or a trial may take hours.
    if (storesLog() && this.#isPrepared) return mark();
    if (this.#activity !== undefined) onProgress(`waiting for other work (${this.#activity})`);
    return turns.take(async () => {
      if (signal.aborted) return;
      if (kind === 'new-place') await this.#forgetPlace();
      if (!this.#isPrepared) await this.#run('prepare', onProgress);
      await (storesLog() ? mark() : this.#run(kind === 'verify' ? kind : 'back-up', onProgress));
    });
  }

  report(): Pick<InstanceBackupReport, 'place' | 'failures' | 'runner'> {
    const { clock, component } = this.#options.ports;
    const { at, survey, failure } = this.#surveyed;
    const { doubt, to } = this.#memory;
    const ofTasks = [...this.#failed.values()].map((each) => each.failure).filter(({ fault }) => fault !== 'cluster-away');
    const ofTimes = survey && objectionToTimes(survey, clock.wall());
    const ofSource = survey && damageOfSource(component, survey);
    const failures = [failure, ofTimes, doubt?.failure, ...(survey?.failures ?? []), ofSource, ...ofTasks].filter(
      (each) => each !== undefined,
    );
    const old = survey && whyOld(this.#factsOf(survey), clock.now() - this.#beganAt);
    if (old !== undefined) failures.push({ fault: 'old', message: `${old}; check that ${to} and this host are fast enough` });
    const storedUntil = (doubt ?? ofTimes) === undefined ? survey?.storedUntil : undefined;
    const runner = {
      atRiskMs: storedUntil === undefined ? undefined : Math.max(0, Math.ceil(clock.wall() - storedUntil)),
      confirmedAgoMs: survey && Math.round(clock.now() - at),
      newestAt: survey?.backups.at(-1)?.time,
      activity: this.#activity,
    };
    return { place: survey?.place, failures: failures.slice(0, 2), runner };
  }

  end(): void {
    this.#hasEnded = true;
    this.#calls.end();
  }

  get #memory(): BackupMemory {
    const { recall, schedule, dataset } = this.#options;
    const [known, { to }, origin] = [recall(), schedule.settings, originOf(dataset)];
    const history = historyOf(dataset) === MAIN_HISTORY ? undefined : historyOf(dataset);
    const holds = known?.to === to && known.origin === origin && known.history === history;
    return holds ? known : { version: known?.version ?? 0, to, origin, history };
  }

  #remember(change: Partial<BackupMemory>): void {
    const { remember, ports } = this.#options;
    const next = { ...this.#memory, ...change };
    if (this.#hasEnded || JSON.stringify(next) === JSON.stringify(this.#memory)) return;
    remember({ ...next, version: Math.max(next.version + 1, Math.floor(ports.clock.wall())) });
  }

  #factsOf(survey: Survey): Facts {
    const { schedule, dataset, ports } = this.#options;
    return { ...schedule, dataset, survey, memory: this.#memory, wall: ports.clock.wall() };
  }

  /** A place that cannot be read, or is foreign, must not cost the memory of the right one. */
  async #forgetPlace(): Promise<void> {
    await this.#survey().catch((error: unknown) => {
      if (failureOf(error).fault !== 'other-place') throw error;
      this.#remember({ place: undefined, verified: undefined, doubt: undefined });
      this.#isPrepared = false;
    });
  }

  /** Rejects unless the place may be changed. */
  #survey(): Promise<Survey> {
    const { ports, driver } = this.#options;
    return this.#surveys.take(async () => {
      const at = ports.clock.now();
      try {
        const survey = await this.#calls.run(SILENT_MS_MAX.survey, (call) => driver().survey(call));
        const objection = objectionToPlace(ports.component, this.#memory, survey) ?? (await this.#objectionToClaim(survey));
        if (objection !== undefined) throw backupError(objection.fault, objection.message);
        // The tasks have failed for the same cause, which is over.
        for (const [task, { failure }] of this.#failed)
          if (failure.fault === this.#surveyed.failure?.fault) this.#failed.delete(task);
        this.#remember(afterSurvey(this.#memory, survey));
        this.#surveyed = { at, survey };
        if (isVerified(this.#factsOf(survey)) && neededRepair(this.#factsOf(survey)) === undefined) this.#repairs = 0;
        return survey;
      } catch (error) {
        this.#surveyed = { at, failure: failureOf(error) };
        throw error;
      }
    });
  }

  /** A database that has started empty must not begin a main history beside those that it may have to be restored from. */
  async #objectionToClaim({ origin }: Survey): Promise<BackupFailure | undefined> {
    const { ports } = this.#options;
    const { to, history } = this.#memory;
    if ((origin ?? history) !== undefined) return undefined;
    return (await new Histories(ports, this.#calls).laterNames()).length > 0 ? foreignPlace(ports.component, to) : undefined;
  }

  #dueTask(): Task | undefined {
    const { clock, role } = this.#options.ports;
    const { survey } = this.#surveyed;
    if (survey === undefined) return undefined;
    const facts = this.#factsOf(survey);
    const needsRepair = neededRepair(facts) !== undefined && this.#repairs < REPAIRS_MAX;
    const mayExpire = (): boolean => isVerified(facts) && (role.report().restraint?.kind ?? 'passive') === 'passive';
    const wanted: readonly (readonly [Task, boolean])[] = [
      ['prepare', !this.#isPrepared],
      ['expire', (this.#isExpiryDue || this.#failed.has('expire')) && mayExpire()],
      // Backups and trials take turns if both are always due.
      ['verify', this.#lastTask !== 'verify' && !needsRepair && isTrialDue(facts)],
      ['back-up', needsRepair || isBackupDue(facts) || this.#failed.has('back-up')],
      ['verify', isTrialDue(facts) || this.#failed.has('verify')],
    ];
    const mayRun = (task: Task): boolean =>
      (this.#isPrepared || task === 'prepare') && clock.now() >= (this.#failed.get(task)?.retryAt ?? NEVER);
    return wanted.find(([task, isWanted]) => isWanted && mayRun(task))?.[0];
  }

  async #run(task: Task, onProgress?: Call['onProgress']): Promise<void> {
    const { ports } = this.#options;
    const show = (text?: string): void => {
      this.#activity = text === undefined ? ACTIVITIES[task] : `${ACTIVITIES[task]}: ${text}`;
      onProgress?.(this.#activity);
    };
    show();
    try {
      const facts = this.#factsOf(await this.#survey());
      await this.#calls.run(SILENT_MS_MAX.work, (call) => this.#carryOut(task, facts, call), show);
      this.#failed.delete(task);
    } catch (error) {
      const [failure, { count = 0 } = {}] = [failureOf(error), this.#failed.get(task)];
      // Each survey reports this for as long as it holds.
      if (failure.fault === 'damaged-source') {
        this.#failed.delete(task);
        throw error;
      }
      if (count === 0 && !this.#hasEnded) ports.tell(`${ACTIVITIES[task]} has failed: ${failure.message}`);
      const retryAt = ports.clock.now() + backOffMs(RETRY_MS, count);
      this.#failed.set(task, { failure, count: count + 1, retryAt });
      throw error;
    } finally {
      this.#activity = undefined;
      this.#isExpiryDue = task !== 'expire';
      if (task !== 'expire') this.#lastTask = task;
      ports.onNews();
    }
  }

  async #carryOut(task: Task, facts: Facts, call: Call): Promise<void> {
    const driver = this.#options.driver();
    const { memory } = facts;
    if (task === 'verify') return await this.#verify(facts, call);
    if (task === 'back-up') return await this.#backUp(facts, call);
    if (task === 'prepare') {
      await driver.prepare(call);
      await this.#survey();
      this.#isPrepared = true;
    } else if (memory.verified !== undefined && isVerified(facts))
      await driver.expire({ before: keptSince(facts), verified: memory.verified.backup }, call);
  }

  async #backUp(facts: Facts, call: Call): Promise<void> {
    const { ports, driver } = this.#options;
    const repair = neededRepair(facts);
    const streaming = ports.role.report().observation?.replicas ?? [];
    const replicas = ports.replication().peers.filter((peer) => streaming.some(({ name }) => name === peer.name));
    await driver().backUp({ isFull: repair === 'full', replicas }, call);
    if (repair !== undefined) {
      this.#repairs++;
      this.#failed.delete('verify');
    }
    await this.#survey();
  }

  async #verify({ survey, dataset }: Facts, call: Call): Promise<void> {
    const { ports, driver, exchange } = this.#options;
    const newest = survey.backups.at(-1);
    if (newest === undefined)
      throw backupError('empty', `nothing is stored yet: run  reknit backup now --component ${ports.component}`);
    const damage = damageOfSource(ports.component, survey);
    if (damage !== undefined) throw backupError(damage.fault, damage.message);
    const token = await driver().mark(call);
    const [host, begunAt] = [this.#hostOfTrial(survey), ports.clock.now()];
    const trial = host === undefined ? driver().trial(token, call) : exchange.ask(host, { kind: 'trial', token }, call);
    const backup = await trial.catch(async (error: unknown) => {
      // A place that has gone away meanwhile says nothing about its files.
      await this.#survey();
      if (refutes(failureOf(error))) this.#remember({ doubt: { backup: newest.id, failure: failureOf(error) } });
      throw error;
    });
    const { stamp } = survey.backups.find(({ id }) => id === backup) ?? {};
    const [at, tookMs] = [Math.floor(ports.clock.wall()), Math.round(ports.clock.now() - begunAt)];
    this.#remember({ verified: { backup, stamp, dataset, at, tookMs }, doubt: undefined });
    await this.#survey();
  }

  /** A replica spares the primary the load, and proves that another host can restore. After a failure the next one tries. */
  #hostOfTrial({ place }: Survey): string | undefined {
    const able = heardOthers(this.#options.ports).filter(({ backup }) => backup !== undefined && backup.place === place);
    return able[(this.#failed.get('verify')?.count ?? 0) % (able.length + 1)]?.name;
  }
}
