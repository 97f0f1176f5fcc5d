// pgbench on a site: to saturate the cores, and to measure what the proxy costs.
import { availableParallelism, cpus } from 'node:os';
import { PASSWORD } from './databases.js';
import { HAPROXY_PORT, startHaproxy, writeThroughHaproxy } from './haproxy.js';
import { measure } from './measure.js';
import type { Report } from './round.js';
import type { DatabaseSite } from './site.js';
import { PROXY_PORT } from './systems/reknit.js';

const SCALE = '4';
const CLIENTS_PER_CORE = 8;
/** pgbench may take this much longer than it was asked to. */
const SLACK_MS = 600_000;

async function pgbench(site: DatabaseSite, port: number, seconds: number, words: readonly string[]): Promise<string> {
  const server = ['-h', site.machines.addressOf(site.primary), '-p', String(port), '-U', 'postgres', 'postgres'];
  const command = ['env', `PGPASSWORD=${PASSWORD}`, 'pgbench', ...words, ...server];
  const { code, output, errors } = await site.machines.run('store', command, seconds * 1000 + SLACK_MS);
  if (code !== 0) throw new Error(`pgbench ${words.join(' ')} exited with ${code}: ${errors.slice(-500)}`);
  return output;
}

const initialize = (site: DatabaseSite): Promise<string> => pgbench(site, site.database.port, 0, ['-i', '-q', '-s', SCALE]);

/** @returns the transactions per second */
async function rateOf(site: DatabaseSite, port: number, seconds: number, words: readonly string[]): Promise<number> {
  return Number(/^tps = ([\d.]+)/m.exec(await pgbench(site, port, seconds, ['-n', '-T', String(seconds), ...words]))![1]);
}

function processorTimes(): { idle: number; all: number } {
  const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
  const times = cpus().map((cpu) => cpu.times);
  return { idle: sum(times.map(({ idle }) => idle)), all: sum(times.flatMap((each) => Object.values(each))) };
}

/** Any promotion, and any write that the primary fails, is an objection. */
export async function runPgbench(site: DatabaseSite, minutes: number): Promise<Report> {
  const { primary } = site;
  const [from, failures] = [performance.now(), site.checker.failuresOn(primary)];
  await initialize(site);
  const before = processorTimes();
  const cores = availableParallelism();
  const clients = ['-c', String(CLIENTS_PER_CORE * cores), '-j', String(cores)];
  const rate = await rateOf(site, site.database.port, Math.ceil(minutes * 60), clients);
  const after = processorTimes();
  await site.settle();
  const { promotions, lost, pauseMs, acknowledged } = await site.judge(from);
  const busy = 100 * (1 - (after.idle - before.idle) / (after.all - before.all));
  const found = { promotions, 'failed writes': site.checker.failuresOn(primary) - failures, 'lost writes': lost.length };
  return {
    line: `pgbench: ${Math.round(rate)} transactions a second, cores ${busy.toFixed(1)} % busy, longest pause ${Math.round(pauseMs)} ms`,
    objections: Object.entries(found).flatMap(([what, count]) => (count > 0 ? [`${count} ${what} under pgbench`] : [])),
    figures: { promotions, acknowledged, 'transactions a second': rate, '% busy': busy },
  };
}

export interface ProxySample {
  readonly load: string;
  /** Transactions per second. */
  readonly direct: number;
  readonly proxied: number;
  readonly haproxy: number;
}

const PROXY_LOADS = {
  'select, 1 client': ['-S', '-c', '1'],
  'select, 8 clients': ['-S', '-c', '8'],
  'TPC-B, 8 clients': ['-c', '8'],
};

/** The paths take turns, so that other work on the machine hits all. HAProxy must then follow a switchover. */
export async function measureProxy(
  site: DatabaseSite,
  { rounds, seconds }: { rounds: number; seconds: number },
): Promise<ProxySample[]> {
  await initialize(site);
  const host = site.primary;
  startHaproxy(site, host);
  await writeThroughHaproxy(site, host);
  const samples: ProxySample[] = [];
  for (let round = 0; round < rounds; round++)
    for (const [load, words] of Object.entries(PROXY_LOADS)) {
      const direct = await rateOf(site, site.database.port, seconds, words);
      const proxied = await rateOf(site, PROXY_PORT, seconds, words);
      samples.push({ load, direct, proxied, haproxy: await rateOf(site, HAPROXY_PORT, seconds, words) });
    }
  await measure(site, 'switchover');
  await writeThroughHaproxy(site, host);
  return samples;
}
