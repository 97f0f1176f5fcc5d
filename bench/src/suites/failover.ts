// Database failovers beside Patroni and Sentinel. Nearly all of it is waiting, so all contenders run side by side.
import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import {
  type Body,
  type Contender,
  FAILOVER_FAULTS,
  type FailoverFault,
  type FailoverSeries,
  type ProxySample,
} from '../report/results.js';
import type { Common } from './rounds.js';

/** What scripts/failover-sites.mjs exports. */
interface Site {
  ask<Answer>(name: string, argument: unknown): Promise<Answer>;
  close(logs: 'keep' | 'remove'): Promise<void>;
}
interface Sites {
  bundleReknit(kind: 'with fencing'): Promise<string>;
  open(options: object, parent: string): Promise<Site>;
  close(): Promise<void>;
}

export interface FailoverOptions extends Common {
  readonly minutes: number;
}

/** One site of each contender keeps about one core busy. More would measure the wait for a processor. */
const SITES_EACH = Math.min(4, Math.ceil(availableParallelism() / 2));
/** Reknit gets twice as many, because its times vary. The peers' times follow from their timeouts. */
const sitesOf = ({ system }: Contender): number => (system === 'reknit' ? 2 : 1) * SITES_EACH;
/** These take seconds, so they come twice as often as the others until they are complete. */
const QUICK: readonly FailoverFault[] = ['killed', 'switchover'];
const PROXY_RUN = { rounds: 3, seconds: 3 };
/** A contender whose sites fail this often is given up. */
const FAILURES_MAX = 3;
const CONTENDERS: readonly Contender[] = (['postgres', 'redis'] as const).flatMap((database) =>
  (['reknit', 'default', 'fastest'] as const).map((system) => ({ database, system })),
);

export async function measureFailovers(options: FailoverOptions): Promise<Body<'failover'>> {
  const programs = [versionOf('PostgreSQL', 'pgbench'), versionOf('Patroni', 'patroni'), versionOf('Redis', 'redis-sentinel')];
  // The databases run as their own users.
  chmodSync(options.directory, 0o755);
  const module = await import(new URL('../../../scripts/failover-sites.mjs', import.meta.url).href);
  const sites: Sites = await module.Sites.create();
  try {
    const program = await sites.bundleReknit('with fencing');
    const open = ({ database, system }: Contender, hasProxy: boolean): Promise<Site> => {
      const reknit = { program, mode: database === 'postgres' ? 'sync' : 'async', store: 'etcd', hasProxy };
      return sites.open({ database, system: system === 'reknit' ? reknit : system }, options.directory);
    };
    // No fault starts while another site is still being made, which takes much processor time.
    const opened = await Promise.all(
      CONTENDERS.map((contender) => Promise.all(Array.from({ length: sitesOf(contender) }, () => open(contender, false)))),
    );
    const deadline = performance.now() + options.minutes * 60_000;
    const runs = await Promise.all(
      CONTENDERS.map((contender, at) => runContender(contender, opened[at]!, () => open(contender, false), deadline, options)),
    );
    const proxied = await open({ database: 'postgres', system: 'reknit' }, true);
    const proxy = await proxied.ask<ProxySample[]>('proxy', PROXY_RUN);
    return { programs, series: runs.flatMap(({ series }) => series), proxy, failures: runs.flatMap(({ failures }) => failures) };
  } finally {
    await sites.close();
  }
}

async function runContender(
  contender: Contender,
  opened: readonly Site[],
  open: () => Promise<Site>,
  deadline: number,
  { rounds, report }: FailoverOptions,
): Promise<{ series: FailoverSeries[]; failures: string[] }> {
  const { database, system } = contender;
  const hasStore = database === 'postgres' || system === 'reknit';
  const faults = FAILOVER_FAULTS.filter((fault) => fault !== 'store' || hasStore);
  const pauses = new Map(faults.map((fault): [FailoverFault, number[]] => [fault, []]));
  const queue = faults
    .flatMap((fault) => Array.from({ length: rounds }, (_, at) => ({ fault, turn: QUICK.includes(fault) ? at / 2 : at })))
    .sort((left, right) => left.turn - right.turn)
    .map(({ fault }) => fault);
  const failures: string[] = [];
  const work = async (first: Site): Promise<void> => {
    let site: Site | undefined = first;
    while (queue.length > 0 && performance.now() < deadline && failures.length < FAILURES_MAX) {
      const fault = queue.shift()!;
      const title = `${database}, ${system}, ${fault}`;
      try {
        site ??= await open();
        const pauseMs = await site.ask<number>('measure', fault);
        pauses.get(fault)!.push(pauseMs);
        report(`${title}: ${pauseMs} ms`);
      } catch (error) {
        const { message } = error as Error;
        report(`${title}: ${message}`);
        failures.push(`${title}: ${message.replace(/; the logs are in .*/s, '')}`);
        await site?.close('keep');
        site = undefined;
      }
    }
    await site?.close('remove');
  };
  await Promise.all(opened.map(work));
  return { series: [...pauses].map(([fault, pausesMs]) => ({ ...contender, fault, pausesMs })), failures };
}

function versionOf(name: string, program: string): string {
  try {
    return `${name} ${/\d+(\.\d+)+/.exec(execFileSync(program, ['--version'], { encoding: 'utf8' }))![0]}`;
  } catch {
    throw new Error(`${program} is missing: apt-get install postgresql patroni etcd-server redis-server redis-sentinel`);
  }
}
