// The part of `reknit grow` that runs on the growing machine: all that lies between the stop of its own deployment and the moment at which
// one side serves again. It outlives the operator's connection, and the fleet's unit continues it after a kill or a reboot. Its caller holds
// `LOCKS.takeover`, so only one run writes the record.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '@reknit/base';
import { hostsOf } from '@reknit/host/agent';
import { parseReknitFile, type ReknitFile, readReknitText } from '@reknit/host/components';
import { replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';
import { applyReadFile, type ChangeOptions, type ChangeResult, readDeployedFile } from '../cluster/deploy/apply.js';
import { failureOfChange } from '../cluster/deploy/rollout-client.js';
import {
  GROWTH_RECORD,
  type GrowthRecord,
  growthRecordIn,
  isLedByMachine,
  readGrowthRecord,
} from '../cluster/deployment/growth-record.js';
import { describeProblems } from '../cluster/layout/settings.js';
import { textOf } from '../common/files.js';
import { invalidError, OperationError, reasonOf } from '../common/operation-error.js';
import type { OnStep } from '../common/progress.js';
import { sleep, uptimeMs } from '../common/sleep.js';
import { withDeclarationOf, YAML } from '../install/fleet-folder.js';
import { stagedName } from '../install/remote-host.js';
import { failureOf } from '../install/ssh.js';
import { carryJobsIn, carryRecordsBack, carryRunsBack } from './carried-jobs.js';
import { databasesOf, withOriginFirst, withoutReplicas, withoutSoaks } from './declaration.js';
import { withoutComponents } from './fleet.js';
import { FleetWatch } from './fleet-watch.js';
import { localShell } from './local-shell.js';
import { type FleetView, nextStep, type Step } from './next-step.js';
import { roleFileIn, SingleMachine } from './single-machine.js';

/** Replaces the record, or removes it, if that still has the stage which the operator's command has seen. */
const ORDER = v.object({ from: v.optional(GROWTH_RECORD.entries.stage), record: v.optional(GROWTH_RECORD) });
type Order = v.InferOutput<typeof ORDER>;

interface TakeoverOptions {
  /** Runs a rollout of the fleet, and shows it. */
  readonly rollOut: (host: string, change: (options: ChangeOptions) => Promise<ChangeResult>) => Promise<ChangeResult>;
  readonly onStep: OnStep;
}

const LOOK_EVERY_MS = 500;
const RETRY_AFTER_MS = 3000;
/** An agent or a controller that is replaced just then fails one attempt. */
const ATTEMPTS_MAX = 3;

/** @param order the JSON of an `Order`, or nothing to go on with the record @throws OperationError */
export async function runTakeover(dataDir: string, order: string, options: TakeoverOptions): Promise<void> {
  if (order !== '') await obey(dataDir, v.parse(ORDER, parseJson(order)));
  const record = readGrowthRecord(dataDir);
  if (record !== undefined && isLedByMachine(record.stage))
    await new Takeover(dataDir, record, await openMachine(record), options).run();
}

const openMachine = ({ host, path, dataDir }: GrowthRecord): Promise<SingleMachine> =>
  SingleMachine.open({ name: host, shell: localShell(host) }, path, dataDir);

async function obey(dataDir: string, { from, record }: Order): Promise<void> {
  const last = readGrowthRecord(dataDir);
  if (last?.stage !== from || (record?.isAlone === true && last?.isAlone !== true))
    throw new OperationError('another  reknit grow  has come first', 'run this again');
  if (record === undefined) return rmSync(growthRecordIn(dataDir), { force: true });
  const single = await openMachine(record);
  if (record.stage !== 'taking-over') {
    if (single.isRetired) await single.mark(record.stage === 'grown' ? '' : record.command);
    return save(dataDir, record);
  }
  if (single.origin.text !== record.originText)
    throw new OperationError(`${record.path} has changed since it was checked`, 'run this again');
  const launch = await single.readLaunch();
  if (launch === undefined && !single.isRetired)
    throw new OperationError(`the agent of ${record.path} does not run, so a failure could not be undone`, single.howToStart);
  save(dataDir, { ...record, launch, isAlone: !single.isRetired });
}

const save = (dataDir: string, record: GrowthRecord): void => replaceNodeFile(growthRecordIn(dataDir), JSON.stringify(record));

function parsed({ text, configDir }: GrowthRecord): ReknitFile {
  const read = parseReknitFile(text, configDir);
  if (read.ok) return read.file;
  throw invalidError(describeProblems('the recorded file', read.problems), 'go back with  reknit grow --undo');
}

class Takeover {
  readonly #dataDir: string;
  readonly #options: TakeoverOptions;
  readonly #grown: ReknitFile;
  readonly #watch: FleetWatch;
  #record: GrowthRecord;
  #single: SingleMachine;
  #isStopped = false;
  #attempts = 0;
  /** The rollout is shown beside the looks, because it may wait for a majority that never returns. */
  #deploying: Promise<void> | undefined;
  #failure: string | undefined;
  #lastWait: string | undefined;
  /** What the fleet has been doing, and since when. */
  #phase: { readonly name: string; readonly since: number } | undefined;

  constructor(dataDir: string, record: GrowthRecord, single: SingleMachine, options: TakeoverOptions) {
    this.#dataDir = dataDir;
    this.#record = record;
    this.#single = single;
    this.#options = options;
    this.#grown = parsed(record);
    this.#watch = new FleetWatch(dataDir, this.#grown);
  }

  async run(): Promise<void> {
    while (isLedByMachine(this.#record.stage)) {
      const isDeploying = this.#deploying !== undefined;
      const found = await this.#look();
      const fleet = typeof found === 'string' ? undefined : { ...found, isChanging: found.isChanging || isDeploying };
      const name = fleet?.hasMajority ? `${fleet.isChanging} ${fleet.hasComponents} ${fleet.absentHosts}` : typeof fleet;
      if (this.#phase?.name !== name) this.#phase = { name, since: uptimeMs() };
      const waitedMs = uptimeMs() - this.#phase.since - (fleet?.hasMajority ? this.#watch.soakMs : 0);
      const seen = { isRetired: this.#single.isRetired, isStopped: this.#isStopped, failure: this.#failure, fleet, waitedMs };
      const step = nextStep(this.#record, seen);
      if (step.kind === 'wait' && isDeploying && fleet?.hasMajority) await Promise.race([this.#deploying, sleep(LOOK_EVERY_MS)]);
      else await this.#take(step.kind === 'wait' && !fleet ? { ...step, reason: `${step.reason} (${found})` } : step);
    }
  }

  /** @returns the reason if the fleet does not answer */
  async #look(): Promise<FleetView | string> {
    const { isRetired } = this.#single;
    if (!isRetired && this.#record.stage === 'going-back') return 'it is not asked';
    return await (isRetired && this.#isAlone ? this.#watch.lookAtOwnHost() : this.#watch.lookAtAllHosts()).catch(reasonOf);
  }

  /** A command on another host is not refused, and may have deployed to all. */
  get #isAlone(): boolean {
    return this.#record.isAlone === true && !this.#watch.hasCommonComponents;
  }

  async #take(step: Step): Promise<void> {
    switch (step.kind) {
      case 'wait':
        return await this.#wait(step.reason, LOOK_EVERY_MS);
      case 'record':
        return this.#note(step.change);
      case 'retire':
        return await this.#retire();
      case 'deploy':
        this.#deploying = this.#deploy().finally(() => (this.#deploying = undefined));
        return;
      case 'empty':
        return await this.#empty();
      case 'reinstate':
        return await this.#reinstate();
      case 'start':
        return await this.#start();
      case 'end':
        return;
    }
  }

  async #wait(reason: string, ms: number): Promise<void> {
    if (reason !== this.#lastWait) this.#options.onStep('begun', reason);
    this.#lastWait = reason;
    await sleep(ms);
  }

  #note(change: Extract<Step, { readonly kind: 'record' }>['change']): void {
    // The variables of the launch may be secret, so they stay no longer than they are needed.
    this.#record = { ...this.#record, ...change, ...(!isLedByMachine(change.stage) && { launch: undefined }) };
    save(this.#dataDir, this.#record);
    if (change.stage === 'going-back') this.#options.onStep('note', `The takeover has failed (${change.failure}). Going back.`);
  }

  async #retire(): Promise<void> {
    this.#options.onStep('done', `stopping the deployment on ${this.#record.host}, and starting it in the fleet`);
    this.#failure = await this.#single.retire(this.#record.command, this.#record.launch).then(() => undefined, reasonOf);
    this.#isStopped = this.#failure === undefined;
    this.#single = await openMachine(this.#record);
  }

  /** What the fleet runs afterwards decides, and not this outcome: a rollout that has lost a host fails, although it serves. */
  async #deploy(): Promise<void> {
    const { origin } = this.#single;
    const text = withoutSoaks(this.#grown, withOriginFirst(origin, this.#grown, withoutReplicas(origin, this.#record.text)));
    try {
      await carryJobsIn(this.#single, this.#dataDir);
      const result = await this.#apply(withDeclarationOf(text, this.#installedText));
      this.#failure = failureOfChange({ kind: 'apply' }, { ...result, behind: [] });
    } catch (error) {
      if (this.#record.stage !== 'taking-over') return;
      if (++this.#attempts >= ATTEMPTS_MAX) this.#failure = reasonOf(error);
      else await this.#wait(`trying again, because ${reasonOf(error)}`, RETRY_AFTER_MS);
    }
  }

  async #empty(): Promise<void> {
    const confirm = this.#grown.components.map(({ name }) => name);
    await carryRecordsBack(this.#single, this.#dataDir);
    const why = await this.#apply(withoutComponents(this.#installedText), confirm).then(
      (result) => failureOfChange({ kind: 'apply' }, { ...result, behind: [] }),
      reasonOf,
    );
    if (why !== undefined) await this.#wait(`the fleet has not stopped its components yet: ${why}`, RETRY_AFTER_MS);
  }

  get #installedText(): string {
    return readReknitText(join(this.#record.configDir, YAML));
  }

  async #apply(text: string, confirm: readonly string[] = []): Promise<ChangeResult> {
    const file = join(this.#record.configDir, stagedName());
    replaceNodeFile(file, text);
    const fleet = !this.#isAlone;
    try {
      const { read, deployment } = await readDeployedFile(file, { data: this.#dataDir, fleet });
      return await this.#options.rollOut(this.#record.host, (options) =>
        applyReadFile(read, deployment, { ...options, fleet, confirm }),
      );
    } finally {
      rmSync(file, { force: true });
    }
  }

  /** The machine's records are from before the growth, so it is told which data the fleet has last had in each directory. */
  async #reinstate(): Promise<void> {
    for (const database of databasesOf(this.#single.origin)) {
      const { dataset } = Object(parseJson(textOf(roleFileIn(this.#dataDir, database.name, this.#record.host))));
      // A takeover may fail before the fleet has adopted the data.
      if (typeof dataset === 'string') await this.#single.accept(database, dataset);
    }
    const shared = this.#record.isAlone ? [] : this.#grown.components.filter((each) => hostsOf(each).length > 1);
    await carryRunsBack(
      this.#single,
      this.#dataDir,
      shared.map(({ name }) => name),
    );
    await this.#single.reinstate();
    this.#single = await openMachine(this.#record);
  }

  async #start(): Promise<void> {
    this.#options.onStep('begun', `starting ${this.#record.path} as it ran before`);
    const ended = await this.#single.start(this.#record.launch!);
    if (ended.code !== 0) this.#options.onStep('note', `it has not started: ${failureOf(ended)}`);
    this.#note({ stage: 'given-back', isBack: ended.code === 0 });
  }
}
