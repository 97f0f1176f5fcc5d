// One look at owned services without an agent: where each stands with its owner, and why those that are broken have failed.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Millis } from '@reknit/base';
import { said } from '@reknit/base/codes';
import { subjectsOf } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';
import { type ClientsFailed, describeSignal, type Examination, type OwnerReport, type ProcessEnd } from '@reknit/model';
import type { Owners } from '@reknit/owners';
import { createInstruments, Instances } from '@reknit/programs';
import type { Runtime } from '@reknit/runtime';
import { OwnedDriver } from './owned-driver.js';

/** Each question to an owner has a limit of its own. The first report takes several, and a busy machine is slow with each. */
const FIRST_REPORT_MS: Millis = 60_000;

export interface OwnedFinding {
  readonly component: string;
  readonly report: OwnerReport;
  /** What is wrong with it although it runs: its process is stopped, or its health check fails. */
  readonly symptom?: string;
  /** It is present if it is broken. */
  readonly examination?: Examination;
  /** Without secrets, as far as they are known. */
  readonly lastWords?: string;
}

export interface LookOptions {
  readonly runtime: Runtime;
  readonly owners?: Owners;
}

interface ExamineOptions extends LookOptions {
  /** What the caller knows to be wrong with components that run. */
  readonly symptoms?: ReadonlyMap<string, string>;
  /** What their clients were seen to meet. */
  readonly failures?: ReadonlyMap<string, ClientsFailed>;
}

interface Watched {
  readonly driver: OwnedDriver;
  readonly instances: Instances;
  /** One for each component. */
  readonly services: readonly { subject: string; report: OwnerReport; ended: Promise<ProcessEnd> | undefined }[];
}

/** Watches these components for as long as the work takes, and then closes the owners. */
export async function withOwnedDriver<Result>(
  components: readonly ProcessComponent[],
  { runtime, owners }: LookOptions,
  work: (watched: Watched) => Promise<Result>,
): Promise<Result> {
  const directory = mkdtempSync(join(tmpdir(), 'reknit-'));
  const instances = new Instances({ runtime, components, directory, instruments: createInstruments() });
  const driver = new OwnedDriver(instances, owners);
  const subjects = components.map((each) => subjectsOf(each)[0]!);
  try {
    const reports = await Promise.all(subjects.map((subject) => firstReport(driver, subject)));
    // A cause may lie in a neighbour, so all are watched before one is examined.
    const services = subjects.map((subject, at) => ({
      subject,
      report: reports[at]!,
      ended: watch(driver, subject, reports[at]!),
    }));
    return await work({ driver, instances, services });
  } finally {
    driver.end();
    instances.end();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** It asks no probe, and closes the owners. Name only the services that may be broken, because the output of each is read. */
export const examineOwned = (
  components: readonly ProcessComponent[],
  options: ExamineOptions,
): Promise<readonly OwnedFinding[]> =>
  withOwnedDriver(components, options, (watched) =>
    Promise.all(
      watched.services.map(async ({ subject, report, ended }, at) => ({
        component: components[at]!.name,
        report,
        ...(await examine(watched, subject, report, ended, {
          known: options.symptoms?.get(components[at]!.name),
          clients: options.failures?.get(components[at]!.name),
        })),
      })),
    ),
  );

async function firstReport(driver: OwnedDriver, subject: string): Promise<OwnerReport> {
  await driver.awaitOwner(subject, 0, FIRST_REPORT_MS);
  return driver.ownerReport(subject);
}

const watch = (driver: OwnedDriver, subject: string, { invocation }: OwnerReport): Promise<ProcessEnd> | undefined =>
  invocation && new Promise((resolve) => driver.watch(subject, invocation.process, resolve));

async function examine(
  { driver, instances }: Watched,
  subject: string,
  { invocation }: OwnerReport,
  ended: Promise<ProcessEnd> | undefined,
  { known, clients }: { readonly known: string | undefined; readonly clients: ClientsFailed | undefined },
): Promise<Pick<OwnedFinding, 'symptom' | 'examination' | 'lastWords'>> {
  if (invocation === undefined) return {};
  await driver.identify(subject);
  const state = driver.stateOf(invocation.process);
  const end = state === 'gone' ? await ended : undefined;
  const impairment = driver.whyImpaired(subject);
  const symptom =
    state === 'stopped'
      ? 'its process is stopped'
      : (driver.signals(subject).map(describeSignal)[0] ?? (impairment && said(impairment).text) ?? known);
  if (end === undefined ? (symptom ?? clients) === undefined : end.isRequested) return {};
  const examination = await driver.examine(subject, {
    onset: clients?.since ?? Date.now(),
    unserved: clients?.manner,
    ...(end && { exit: end.exit ?? {} }),
  });
  const lastWords = instances.lastWords(subject);
  return { ...(symptom && { symptom }), ...(examination && { examination }), ...(lastWords && { lastWords }) };
}
