// Puts each fault into a server of its own, which all monitors watch at once.
import { setTimeout as sleep } from 'node:timers/promises';
import { type Body, MONITORS, type Monitor, type MonitorsSample } from '../report/results.js';
import type { Fault } from './faults.js';
import { countLines, type Injection, namesCause, scorePages } from './score.js';
import { MONIT_CONFIGURATION, Server } from './server.js';

const MONIT_CYCLE_MS = 120_000;
const LOOK_MS = 10_000;
/** A run without the peers waits this long after the right page, for one that should not follow. */
const AFTER_PAGE_MS = 15_000;

export interface TrialOptions {
  /** The servers that run at once. */
  readonly jobs: number;
  /** The seconds for which the server is well under Reknit's watch. */
  readonly well: number;
  /** The seconds after the fault in which pages count. */
  readonly wait: number;
  /** `reknit` ends a trial soon after the right page. `peers` ends it when the harm shows, and makes Monit check at once. */
  readonly only?: 'reknit' | 'peers' | undefined;
}

/** Monit has a whole cycle before the fault. The wait leaves it another one after its slowest check has begun to fail. */
export const PUBLISHED: TrialOptions = { jobs: 13, well: 120, wait: 180 };

interface Trial {
  readonly fault: Fault;
  /** The share of Monit's cycle that has passed at the fault. The faults of a run spread evenly over the cycle. */
  readonly phase: number;
  readonly server: Server;
}

/** Gives each case a server of its own. A case that throws becomes a failure, and the others go on. */
export async function onServers<Case extends { readonly name: string }, Sample>(
  cases: readonly Case[],
  jobs: number,
  start: (each: Case) => Promise<Server>,
  measure: (each: Case, server: Server) => Promise<Sample>,
): Promise<{ readonly samples: readonly Sample[]; readonly failures: readonly string[] }> {
  const [samples, failures] = [new Map<Case, Sample>(), [] as string[]];
  // A start takes a processor, so they take turns.
  let lastStart: Promise<unknown> = Promise.resolve();
  const queue = cases.values();
  const work = async (): Promise<void> => {
    for (const each of queue) {
      try {
        const started = lastStart.then(() => start(each));
        lastStart = started.catch(() => undefined);
        await using server = await started;
        samples.set(each, await measure(each, server));
      } catch (error) {
        failures.push(`${each.name}: ${error instanceof Error ? error.message : error}`);
        console.log(`\n== FAILED: ${failures.at(-1)}`);
      }
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
  return { samples: cases.flatMap((each) => samples.get(each) ?? []), failures };
}

export async function measureMonitors(faults: readonly Fault[], options: TrialOptions): Promise<Body<'monitors'>> {
  let monitVersion = '';
  const start = (fault: Fault): Promise<Server> => Server.start(`WELL_SECONDS=${options.well}\n${fault.prepare ?? ''}`);
  const measured = await onServers(faults, options.jobs, start, async (fault, server) => {
    const trial = { fault, server, phase: (faults.indexOf(fault) + 0.5) / faults.length };
    monitVersion = await startMonitors(trial, options);
    return runTrial(trial, options);
  });
  return { ...measured, monitVersion, lines: { reknit: 0, monit: countLines(MONIT_CONFIGURATION), commands: 0 } };
}

/** Returns Monit's version, at the time for the fault. */
async function startMonitors({ server, phase }: Trial, { well, only }: TrialOptions): Promise<string> {
  if (only !== 'peers') await server.startReknit();
  const isOver = sleep(well * 1000);
  let version = '';
  if (only !== 'reknit') {
    await sleep(only === 'peers' ? 0 : Math.max(0, well * 1000 - phase * MONIT_CYCLE_MS));
    version = await server.startMonit();
    await server.lookWithCommands();
  }
  await isOver;
  return version;
}

async function runTrial(trial: Trial, options: TrialOptions): Promise<MonitorsSample> {
  const { fault, server } = trial;
  await server.requireWell();
  const beganAt = Date.now();
  await server.run(fault.inject);
  const injection = { beganAt, endedAt: Date.now() };
  await (options.only === 'peers' ? askPeers(trial, options) : waitForPages(trial, injection, options));
  const pages = [...server.pages];
  if (!(await server.waitForHarms((harms) => harms.includes(fault.harms), 60_000)))
    throw new Error(`the fault does not harm the ${fault.harms}; ${await server.describe()}`);

  const monitors = MONITORS.filter(
    (monitor) => options.only === undefined || (monitor === 'reknit') === (options.only === 'reknit'),
  );
  const pagesOf = (monitor: Monitor): typeof pages => pages.filter((page) => page.monitor === monitor);
  const notices = Object.fromEntries(monitors.map((monitor) => [monitor, scorePages(fault, pagesOf(monitor), injection)]));
  const sample: MonitorsSample = {
    system: 'reknit',
    round: 1,
    name: fault.name,
    what: fault.what,
    report: fault.report,
    notices,
  };
  const status = sample.notices.reknit?.isCauseRight === false ? [await server.reknitStatus(), await server.describe()] : [];
  console.log([`\n== ${fault.name}: ${server.describeVisits(beganAt)}`, ...describeNotices(sample), ...status].join('\n'));
  return sample;
}

async function waitForPages({ fault, server }: Trial, { endedAt }: Injection, { wait, only }: TrialOptions): Promise<void> {
  const endOf = (): number => {
    const right = only === 'reknit' ? server.pages.find(({ text }) => namesCause(fault, text)) : undefined;
    return Math.min(endedAt + wait * 1000, Math.max(endedAt, right?.at ?? Number.POSITIVE_INFINITY) + AFTER_PAGE_MS);
  };
  // The first look comes after half a period, as it does on average.
  for (let pauseMs = LOOK_MS / 2; Date.now() < endOf(); pauseMs = LOOK_MS) {
    await sleep(Math.min(pauseMs, endOf() - Date.now()));
    if (only === undefined) await server.lookWithCommands();
  }
}

async function askPeers({ fault, server }: Trial, { wait }: TrialOptions): Promise<void> {
  await server.waitForHarms((harms) => harms.includes(fault.harms), wait * 1000);
  await server.lookWithCommands();
  // Only without a daemon does this command wait for the checks and their mails.
  await server.run('systemctl stop monit; monit validate || true');
}

const describeNotices = ({ notices }: MonitorsSample): readonly string[] =>
  Object.entries(notices).flatMap(([monitor, { seconds, isCauseRight, texts }]) => [
    `${monitor}: ${seconds === undefined ? 'MISSED' : `after ${seconds} s, ${isCauseRight ? 'with' : 'WITHOUT'} the cause`}`,
    ...texts.map((text) => text.replaceAll(/^/gm, '    ')),
  ]);
