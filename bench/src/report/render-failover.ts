// The tables of database failovers: one for each database, and one for the proxy.
import { type Contender, FAILOVER_FAULTS, type FailoverFault, type FailoverResult } from './results.js';
import { medianBy } from './samples.js';
import { median } from './statistics.js';
import { fixed, listing, table, whole } from './table.js';

const ROWS: Readonly<Record<FailoverFault, string>> = {
  killed: 'process killed',
  switchover: 'switchover',
  hang: 'process frozen',
  lost: 'host lost',
  isolated: 'host isolated',
  store: 'store stopped',
};

const DATABASES = {
  postgres: { title: 'PostgreSQL', peer: 'Patroni' },
  redis: { title: 'Redis', peer: 'Sentinel' },
} as const;

export function renderFailover(result: FailoverResult): string {
  return [
    `The cells hold the median and the worst pause in seconds, and the number of faults. The programs are ${result.programs.join(', ')}.`,
    `The measured sites kept the processors up to ${whole(100 * result.busyShare)} % busy on average.`,
    "Reknit ran on its own three members, and its client went through the proxy. The peers' clients wrote to every instance directly.",
    pauseTable(result, 'postgres'),
    pauseTable(result, 'redis'),
    proxyTable(result),
    ...listing('Not counted', result.failures),
  ].join('\n\n');
}

function pauseTable({ series }: FailoverResult, database: Contender['database']): string {
  const { title, peer } = DATABASES[database];
  const seconds = (ms: number): string => fixed(ms / 1000, ms < 1000 ? 2 : 1);
  const rows = FAILOVER_FAULTS.map((fault) => {
    const pausesOf = (system: Contender['system']): readonly number[] =>
      series.find((each) => each.database === database && each.system === system && each.fault === fault)?.pausesMs ?? [];
    const cell = (pauses: readonly number[]): string =>
      pauses.length === 0 ? '' : `${seconds(median(pauses))} / ${seconds(Math.max(...pauses))} (${pauses.length})`;
    const beside = (ours: readonly number[], theirs: readonly number[]): string[] => [
      cell(ours),
      cell(theirs),
      ours.length === 0 || theirs.length === 0 ? '' : fixed(median(ours) / median(theirs), 2),
    ];
    return [
      ROWS[fault],
      ...beside(pausesOf('reknit'), pausesOf('default')),
      ...beside(pausesOf('reknit-fastest'), pausesOf('fastest')),
    ];
  });
  return table([title, 'Reknit', `${peer}, default`, 'ratio', 'Reknit, lease 3 s', `${peer}, fastest`, 'ratio'], rows);
}

function proxyTable({ proxy }: FailoverResult): string {
  const rows = [...new Set(proxy.map(({ load }) => load))].map((load) => {
    const samples = proxy.filter((sample) => sample.load === load);
    const [proxied, haproxy] = [medianBy(samples, 'proxied'), medianBy(samples, 'haproxy')];
    return [load, whole(medianBy(samples, 'direct')), whole(proxied), whole(haproxy), fixed(proxied / haproxy, 2)];
  });
  return table(
    [`pgbench, transactions per second, ${proxy.length / rows.length} rounds`, 'direct', "Reknit's proxy", 'HAProxy', 'ratio'],
    rows,
  );
}
