// One instance's part in the backup of its database. As the primary it runs the backup. As a replica it checks that it sees the same
// place, and does test restores. In either role it removes what restores have left.
import { attempt, type Millis } from '@reknit/base';
import type { Call, Choice } from '@reknit/model';
import type { Timer } from '@reknit/runtime';
import type { RoleReport } from '../replication/contract.js';
import { generationOf, historyOf, MAIN_HISTORY, originOf } from '../replication/generation.js';
import { NEVER } from '../replication/state.js';
import type { BackupDriver, BackupFailure, Survey } from './driver.js';
import { datasetOf, Histories, type HistorySummary } from './histories.js';
import { JobExchange } from './job-exchange.js';
import { type BackupPorts, backupError, Calls, failureOf, heardOthers, SILENT_MS_MAX, Turns } from './ports.js';
import { answerRoom } from './preview.js';
import type { BackupJob, BackupMemory, InstanceBackupReport, Verification } from './report.js';
import { type DatabaseRestore, type RestoreRequest, restoreDatabase } from './restore.js';
import { BackupRunner, SURVEY_EVERY_MS } from './runner.js';
import { damageOfSource, objectionToPlace } from './schedule.js';
import { WayOut } from './way-out.js';

const STEP_EVERY_MS: Millis = 500;
const CHECK_EVERY_MS: Millis = 60_000;

export interface BackupListing
  extends Pick<Survey, 'backups' | 'ranges'>,
    Pick<DatabaseRestore, 'history' | 'undoTo' | 'undoHistory'> {
  readonly place: string;
  /** Only `list` reads them. */
  readonly otherHistories?: readonly HistorySummary[] | undefined;
  readonly verified?: Verification | undefined;
  /** Why a restore would not return the present database. */
  readonly problem?: string | undefined;
}

export class InstanceBackup {
  readonly #ports: BackupPorts;
  readonly #exchange: JobExchange;
  readonly #calls: Calls;
  readonly #wayOut: WayOut;
  readonly #turns: Turns = new Turns();
  #timer: Timer;
  #settings: BackupDriver['settings'] | undefined;
  #memory: BackupMemory | undefined;
  #running: { readonly key: string; readonly runner: BackupRunner } | undefined;
  /** What it has seen as a replica, while the primary saw the place `expected`. */
  #checked: { readonly at: Millis; readonly expected?: string; readonly failure?: BackupFailure | undefined } = { at: NEVER };
  #isChecking = false;
  #isRestoring = false;
  #mayHaveScratch = true;
  /** The state of the data for which those that a restore has replaced are removed. */
  #discardedFor: string | undefined;
  #cleaning: Promise<void> = Promise.resolve();
  #cleanAgainAt: Millis = NEVER;

  constructor(ports: BackupPorts) {
    this.#ports = ports;
    this.#memory = ports.memory;
    this.#calls = new Calls(ports.clock);
    this.#wayOut = new WayOut(ports, this.#calls);
    this.#exchange = new JobExchange(ports, (job, call) => this.#perform(job, call));
    this.#timer = ports.clock.after(0, () => this.#step());
  }

  get isRestoring(): boolean {
    return this.#isRestoring;
  }

  /** Returns undefined if no backup is declared. */
  report(): InstanceBackupReport | undefined {
    if (this.#settings === undefined) return undefined;
    const { to, keyFile } = this.#settings;
    const { expected, failure } = this.#checked;
    const ofReplica = failure === undefined ? { place: expected, failures: [] } : { failures: [failure] };
    const memory = this.#memory?.to === to ? this.#memory : undefined;
    return {
      to,
      encrypted: keyFile !== undefined,
      memory,
      ...(this.#running?.runner.report() ?? ofReplica),
      ...this.#exchange.report(),
    };
  }

  /** Lists what an operator can do if this report shows lost data. */
  choices(report: RoleReport): readonly Choice[] {
    return this.#settings === undefined ? [] : this.#wayOut.choices(report);
  }

  /** Has the primary do the job, wherever that runs, and lists the place afterwards. */
  async order(kind: 'now' | 'new-place' | 'verify' | 'list', onProgress: Call['onProgress']): Promise<BackupListing> {
    const { to } = this.#driver().settings;
    if (kind !== 'list') await this.#calls.run(SILENT_MS_MAX.work, (call) => this.#askPrimary({ kind }, call), onProgress);
    const histories = new Histories(this.#ports, this.#calls);
    const { name: history, survey } = await histories.read(historyOf(datasetOf(this.#ports)));
    const otherHistories = kind === 'list' ? await histories.others(history) : undefined;
    const { backups, ranges } = survey;
    this.#hearMemories(to);
    const { memory, failures: own = [] } = this.report() ?? {};
    const { failures = own } = heardOthers(this.#ports).find(({ backup }) => backup?.runner)?.backup ?? {};
    const failure =
      (memory && objectionToPlace(this.#ports.component, memory, survey)) ??
      damageOfSource(this.#ports.component, survey) ??
      failures[0];
    const problem = failure?.message ?? (backups.length === 0 ? `${to} holds no backup` : undefined);
    const isVerified = memory?.doubt === undefined && backups.some(({ id }) => id === memory?.verified?.backup);
    const verified = isVerified ? memory?.verified : undefined;
    const { undo } = this.#ports.role.record ?? {};
    const oldest = undo?.history === undefined ? ranges[0] : otherHistories?.find(({ name }) => name === undo.history);
    const kept = (oldest?.from ?? Number.POSITIVE_INFINITY) <= (undo?.to ?? 0) ? undo : undefined;
    return {
      place: to,
      history,
      backups: backups.map(({ roomBytes: _, ...backup }) => backup),
      ranges,
      verified,
      problem,
      otherHistories,
      undoTo: kept?.to,
      undoHistory: kept?.history,
    };
  }

  async restore(request: RestoreRequest, onProgress: Call['onProgress']): Promise<DatabaseRestore> {
    const ports = this.#ports;
    if (this.#isRestoring) throw new Error(`this host is already restoring ${ports.component}: wait for that to finish`);
    const flush = (call: Call): Promise<unknown> => this.#askPrimary({ kind: 'flush' }, call);
    const { newest, origin, history = MAIN_HISTORY } = this.report()?.memory ?? {};
    const dataset = datasetOf(ports) ?? '';
    const isBackedUp = newest !== undefined && origin === originOf(dataset) && history === historyOf(dataset);
    const context = { ports, isBackedUp, calls: this.#calls, exchange: this.#exchange, flush };
    this.#isRestoring = true;
    try {
      await this.#cleaning;
      return await this.#calls.run(SILENT_MS_MAX.work, (call) => restoreDatabase(request, { ...context, call }), onProgress);
    } finally {
      this.#isRestoring = false;
      this.#mayHaveScratch = true;
    }
  }

  end(): void {
    this.#timer.cancel();
    this.#running?.runner.end();
    this.#exchange.end();
    this.#calls.end();
  }

  #driver(): BackupDriver {
    const driver = this.#ports.driver();
    if (driver !== undefined) return driver;
    throw backupError('bad-setting', `${this.#ports.component} has no backup: add  backup:  to it, and run  reknit apply`);
  }

  #survey(): Promise<Survey> {
    return this.#calls.run(SILENT_MS_MAX.survey, (call) => this.#driver().survey(call));
  }

  #step(): void {
    this.#timer = this.#ports.clock.after(STEP_EVERY_MS, () => this.#step());
    // The instance may have been removed a moment ago.
    const driver = attempt(() => this.#ports.driver());
    this.#settings = driver?.settings;
    this.#followRole(driver);
    if (driver === undefined) return void attempt(() => this.#cleanUpWithoutBackup());
    this.#hearMemories(driver.settings.to);
    this.#cleanUp(driver, () => this.#isRestoreVerified());
    this.#exchange.serve();
    this.#wayOut.step(this.#memory);
    if (this.#running === undefined) void this.#checkPlace(driver.settings.to);
    else this.#running.runner.step();
  }

  #followRole(driver: BackupDriver | undefined): void {
    const ports = this.#ports;
    const [epoch, dataset] = [driver && ports.role.servingEpoch(), ports.role.record?.dataset];
    const key = JSON.stringify([epoch, dataset, driver?.settings]);
    if (key === this.#running?.key) return;
    this.#running?.runner.end();
    this.#running = undefined;
    if (driver === undefined || epoch === undefined || dataset === undefined) return;
    const runner = new BackupRunner({
      ...{ ports, dataset, exchange: this.#exchange, turns: this.#turns },
      schedule: { settings: driver.settings, isContinuous: driver.isContinuous },
      driver: () => this.#driver(),
      recall: () => this.#memory,
      remember: (memory) => this.#remember(memory),
    });
    this.#running = { key, runner };
    this.#checked = { at: NEVER };
  }

  #remember(memory: BackupMemory): void {
    this.#memory = memory;
    this.#ports.remember(memory);
  }

  /** A host may have mounted the same place under another path. */
  #hearMemories(to: string): void {
    for (const { report } of this.#ports.others()) {
      const { memory } = report.backup ?? {};
      if (memory === undefined || memory.version <= (this.#memory?.version ?? 0)) continue;
      if (memory.to === to || (memory.place !== undefined && memory.place === this.report()?.place))
        this.#remember({ ...memory, to });
    }
  }

  /** After a failover this host has to go on with the backup. */
  async #checkPlace(to: string): Promise<void> {
    const ports = this.#ports;
    // Until it has a copy of the present data, its driver looks at another history.
    if (historyOf(ports.role.report().observation?.dataset) !== historyOf(datasetOf(ports))) {
      this.#checked = { at: NEVER };
      return;
    }
    const expected = heardOthers(ports).find(({ backup }) => backup?.runner)?.backup?.place;
    const everyMs = this.#checked.failure === undefined ? CHECK_EVERY_MS : SURVEY_EVERY_MS;
    const isDue = expected !== this.#checked.expected || ports.clock.now() - this.#checked.at >= everyMs;
    if (expected === undefined || this.#isChecking || !isDue) return;
    const message = `${to} is not the destination that the primary writes to: mount one shared folder on all hosts, or use S3`;
    this.#isChecking = true;
    const failure = await this.#survey().then(
      ({ place }) => (place === expected ? undefined : { fault: 'other-place', message }),
      failureOf,
    );
    this.#isChecking = false;
    this.#checked = { at: ports.clock.now(), expected, failure };
  }

  /** No trial will ever pass, so the old data go once the new ones are in use. */
  #cleanUpWithoutBackup(): void {
    const ports = this.#ports;
    if (ports.driver() !== undefined) return;
    this.#cleanUp({ discard: async (what, call) => ports.database().discardAfterRestore?.(what, call) }, () => true);
  }

  #cleanUp(driver: Pick<BackupDriver, 'discard'>, isVerified: () => boolean): void {
    const { role, clock, tell } = this.#ports;
    const isSettled = role.record !== undefined && role.record.restoring === undefined && !this.#isRestoring;
    if (!isSettled || !this.#turns.isIdle || clock.now() < this.#cleanAgainAt) return;
    const proof = (isVerified() ? this.#proofOfRestore() : undefined) ?? this.#discardedFor;
    if (!this.#mayHaveScratch && proof === this.#discardedFor) return;
    const clean = async (call: Call): Promise<void> => {
      if (this.#mayHaveScratch) await driver.discard('scratch', call);
      this.#mayHaveScratch = false;
      if (proof !== this.#discardedFor) await driver.discard('replaced', call);
      this.#discardedFor = proof;
    };
    this.#cleaning = this.#turns
      .take(() => this.#calls.run(SILENT_MS_MAX.work, clean))
      .catch((error: unknown) => {
        if (this.#cleanAgainAt === NEVER) tell(`the files left by a restore cannot be removed: ${failureOf(error).message}`);
        this.#cleanAgainAt = clock.now() + CHECK_EVERY_MS;
      });
  }

  /** Whether a backup of the present data has passed a test restore. */
  #isRestoreVerified(): boolean {
    const { dataset, superseded } = this.#ports.role.record ?? {};
    const { verified, doubt } = this.#memory ?? {};
    // After an abandoned restore the dataset is the same as before, so the verification must be a later one.
    const restoredAt = generationOf(superseded?.at(-1) ?? '');
    return verified !== undefined && verified.dataset === dataset && verified.at >= restoredAt && doubt === undefined;
  }

  /** It is defined once this instance serves or streams the data that a restore has left, or fails to copy verified ones. */
  #proofOfRestore(): string | undefined {
    const { role } = this.#ports;
    const { dataset, superseded } = role.record ?? {};
    if (superseded === undefined) return undefined;
    const { observation, term, restraint, problem } = role.report();
    // The old data may be what leaves no room for a copy.
    const isStuck = observation?.data === 'absent' && problem !== undefined && this.#isRestoreVerified();
    const isInUse = observation?.dataset === dataset && (observation?.isStreaming === true || term?.isVerified === true);
    return (isInUse || isStuck) && (restraint?.kind ?? 'passive') === 'passive' ? superseded.at(-1) : undefined;
  }

  #askPrimary(job: BackupJob, call: Call): Promise<string> {
    const ports = this.#ports;
    const other = heardOthers(ports).find(({ name, backup }) => name === ports.role.record?.primary && backup !== undefined);
    return this.#exchange.ask(other?.name ?? ports.name, job, call);
  }

  async #perform(job: BackupJob, call: Call): Promise<string> {
    if (job.kind === 'room') return await answerRoom(this.#ports, job);
    if (job.kind === 'trial') return await this.#turns.take(() => this.#driver().trial(job.token ?? '', call));
    this.#followRole(this.#driver());
    if (this.#running === undefined)
      throw backupError('cluster-away', `${this.#ports.component} has no primary that runs its backup`);
    await this.#running.runner.perform(job, call);
    return '';
  }
}
