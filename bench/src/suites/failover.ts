// Database failovers beside Patroni and Sentinel. Nearly all of it is waiting, so a few sites run side by side.
import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { busyMeter } from '../cluster/proc.js';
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

/**
 * The sites for each database. A fault and the return of redundancy take from 15 s with Reknit to 55 s with Sentinel's defaults.
 * More sites would measure the wait for a processor, and so would all contenders at once.
 */
const SITES: Readonly<Record<Contender['system'], number>> = { reknit: 1, 'reknit-fastest': 1, default: 3, fastest: 2 };
const LEASE_MS: Readonly<Partial<Record<Contender['system'], number>>> = { reknit: 10_000, 'reknit-fastest': 3000 };
const PROXY_RUN = { rounds: 3, seconds: 3 };
/** A contender whose sites fail this often is given up. */
const FAILURES_MAX = 3;
const withBoth = (system: Contender['system']): readonly Contender[] =>
  (['postgres', 'redis'] as const).map((database) => ({ database, system }));
/**
 * The peers come first, so that one that cannot start ends the run early. A site of Reknit has three members and three proxies too, and
 * keeps two cores busy during a fault. So it runs alone.
 */
const WAVES: readonly (readonly Contender[])[] = [
  withBoth('fastest'),
  withBoth('default'),
  ...[...withBoth('reknit'), ...withBoth('reknit-fastest')].map((contender) => [contender]),
];

interface Run {
  readonly series: readonly FailoverSeries[];
  readonly failures: readonly string[];
}

export async function measureFailovers(options: Common): Promise<Body<'failover'>> {
  const programs = [
    versionOf('PostgreSQL', 'pgbench'),
    versionOf('Patroni', 'patroni'),
    versionOf('Redis', 'redis-sentinel'),
    versionOf('HAProxy', '/usr/sbin/haproxy', '-v'),
  ];
  // The databases run as their own users.
  chmodSync(options.directory, 0o755);
  const module = await import(new URL('../../../scripts/failover-sites.mjs', import.meta.url).href);
  const sites: Sites = await module.Sites.create();
  try {
    const program = await sites.bundleReknit('with fencing');
    const open = ({ database, system }: Contender): Promise<Site> => {
      const reknit = {
        program,
        mode: database === 'postgres' ? 'sync' : 'async',
        store: 'members',
        hasProxy: true,
        leaseMs: LEASE_MS[system],
      };
      return sites.open({ database, system: system in LEASE_MS ? reknit : system }, options.directory);
    };
    const runs: Run[] = [];
    let busyShare = 0;
    for (const wave of WAVES) {
      // No fault starts while another site is still being made, which takes much processor time.
      const opened = await Promise.all(
        wave.map((contender) => Promise.all(Array.from({ length: SITES[contender.system] }, () => open(contender)))),
      );
      const busy = busyMeter();
      const running = wave.map((contender, at) => runContender(contender, opened[at]!, () => open(contender), options));
      runs.push(...(await Promise.all(running)));
      busyShare = Math.max(busyShare, busy());
    }
    const proxied = await open({ database: 'postgres', system: 'reknit' });
    const proxy = await proxied.ask<ProxySample[]>('proxy', PROXY_RUN);
    return {
      programs,
      busyShare,
      series: runs.flatMap(({ series }) => series),
      proxy,
      failures: runs.flatMap(({ failures }) => failures),
    };
  } finally {
    await sites.close();
  }
}

async function runContender(
  contender: Contender,
  opened: readonly Site[],
  open: () => Promise<Site>,
  { rounds, report }: Common,
): Promise<Run> {
  const { database, system } = contender;
  const hasStore = database === 'postgres' || system in LEASE_MS;
  const faults = FAILOVER_FAULTS.filter((fault) => fault !== 'store' || hasStore);
  const pauses = new Map(faults.map((fault): [FailoverFault, number[]] => [fault, []]));
  const queue = Array.from({ length: rounds }, () => faults).flat();
  const failures: string[] = [];
  const work = async (first: Site): Promise<void> => {
    let site: Site | undefined = first;
    while (queue.length > 0 && failures.length < FAILURES_MAX) {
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
        queue.push(fault);
        await site?.close('keep');
        site = undefined;
      }
    }
    await site?.close('remove');
  };
  await Promise.all(opened.map(work));
  return { series: [...pauses].map(([fault, pausesMs]) => ({ ...contender, fault, pausesMs })), failures };
}

function versionOf(name: string, program: string, flag: string = '--version'): string {
  try {
    return `${name} ${/\d+(\.\d+)+/.exec(execFileSync(program, [flag], { encoding: 'utf8' }))![0]}`;
  } catch {
    throw new Error(`${program} is missing: apt-get install postgresql patroni etcd-server redis-server redis-sentinel haproxy`);
  }
}
