// Puts each outage into a server of its own, once for each way in which Reknit can be used.
import { setTimeout as sleep } from 'node:timers/promises';
import { type Body, type OutageSample, WAYS, type Way } from '../../report/results.js';
import { Server, type Site } from '../server.js';
import { onServers, type TrialOptions } from '../trials.js';
import type { Outage } from './faults.js';
import { judge, judgeLogs, type LogEnds } from './score.js';

const SITE: Site = {
  folder: 'outages/server',
  packages: ['php-fpm', 'php-mysql', 'libfcgi-bin', 'gunicorn', 'python3-flask', 'python3-psycopg2', 'python3-redis'],
};
/** A restart comes this long before its fault, so that the visits are well again. */
const EARLIER_MS = 30_000;
/** The logs are read this long after the fault, when a paged person would look. */
const READ_MS = 45_000;
const HARM_MS_MAX = 20_000;
const MEND_MS_MAX = 60_000;

export interface OutageOptions extends Omit<TrialOptions, 'only'> {
  /** `peers` runs the units without Reknit, reads their logs, and proves the harm and the cure. */
  readonly only?: Way | 'peers' | undefined;
}

export const PUBLISHED_OUTAGES: OutageOptions = { jobs: 15, well: 120, wait: 120 };

interface Trial {
  readonly name: string;
  readonly outage: Outage;
  readonly way: Way;
}

export function measureOutages(outages: readonly Outage[], options: OutageOptions): Promise<Body<'outages'>> {
  const ways = WAYS.filter((way) => way === (options.only === 'peers' ? 'watched' : (options.only ?? way)));
  return onServers(
    outages.flatMap((outage) => ways.map((way): Trial => ({ name: `${outage.name}, ${way}`, outage, way }))),
    options.jobs,
    ({ outage, way }) => Server.start(`${outage.prepare ?? ''}\ncd\nstart_${way}`, SITE),
    (trial, server) => runTrial(trial, server, options),
  );
}

async function runTrial({ name, outage, way }: Trial, server: Server, options: OutageOptions): Promise<OutageSample> {
  const hasReknit = options.only !== 'peers';
  if (hasReknit) await server.startReknit(way === 'declared' ? 'reknit pages test' : undefined);
  await liveWell(outage, server, options.well * 1000);
  const before = await readLogs(outage, server);
  const beganAt = Date.now();
  await server.run(outage.inject);
  const endedAt = Date.now();
  await sleep(Math.min(READ_MS, options.wait * 1000));
  const logEnds = await readLogs(outage, server);
  if (hasReknit) await sleep(Math.max(0, endedAt + options.wait * 1000 - Date.now()));

  const pages = server.pages.map(({ at, text, isEnd }) => ({
    seconds: Math.round((at - endedAt) / 1000),
    text,
    isEnd,
    isEarly: at < beganAt,
  }));
  const counted = pages.filter(({ isEnd, isEarly }) => !isEnd && !isEarly).map(({ text }) => text);
  const sample: OutageSample = {
    system: 'reknit',
    round: 1,
    name: outage.name,
    what: outage.what,
    report: outage.report,
    way,
    ...(hasReknit && { reknit: judge(outage, counted), status: await server.reknitStatus() }),
    log: judgeLogs(outage, before, logEnds),
    hasEnded: !(await server.waitForHarms((harms) => harms.includes(outage.harms), HARM_MS_MAX)),
    visits: server.describeVisits(beganAt),
    pages,
    logEnds,
  };
  console.log([`\n== ${name}: ${sample.visits}`, ...pages.map(({ seconds, text }) => `${seconds} s: ${text}`)].join('\n'));
  // Only an agent that runs the programs may repair them.
  if (sample.hasEnded && way !== 'declared')
    throw new Error(`the fault does not harm the ${outage.harms}; ${await server.describe()}`);
  if (!hasReknit) await proveCure(outage, server);
  return sample;
}

async function liveWell({ earlier }: Outage, server: Server, wellMs: number): Promise<void> {
  await sleep(earlier === undefined ? wellMs : Math.max(wellMs / 2, wellMs - EARLIER_MS));
  await server.requireWell();
  if (earlier === undefined) return;
  await server.run(earlier);
  await sleep(EARLIER_MS);
  if (!(await server.waitForHarms((harms) => harms.length === 0, MEND_MS_MAX)))
    throw new Error(`the server was not well after the restart; ${await server.describe()}`);
}

async function readLogs({ failing, root }: Outage, server: Server): Promise<LogEnds> {
  const read = async (service: string): Promise<readonly [string, string]> => [service, await server.run(`log_end ${service}`)];
  return Object.fromEntries(await Promise.all([...new Set([failing, root])].map(read)));
}

async function proveCure({ mend }: Outage, server: Server): Promise<void> {
  await server.run(mend);
  if (!(await server.waitForHarms((harms) => harms.length === 0, MEND_MS_MAX)))
    throw new Error(`the cure does not end the harm; ${await server.describe()}`);
}
