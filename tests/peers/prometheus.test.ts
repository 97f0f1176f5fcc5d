// The monitoring files of `reknit init`, checked by promtool and by a Prometheus that scrapes a running cluster over TLS.
import { spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { freePortBlock } from '../support/ports.js';
import { useBench } from '../support/reknit-command.js';
import { Machine } from '../support/units.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const bench = useBench();
const monitoring = (file: string): string => bench.path('fleet/monitoring', file);
const promtool = (...words: string[]) => spawnSync('promtool', words, { encoding: 'utf8' });

let port: number;
beforeAll(async () => {
  port = await freePortBlock(5);
  const ports = ['--client-port', `${port}`, '--agent-port', `${port + 2}`];
  expect(bench.run('init', '--hosts', 'a=127.0.0.1,b=127.0.0.2', '--name', 'shop', ...ports)).toMatchObject({ code: 0 });
});

test('promtool accepts the configuration, and the alerts fire only in their cases', () => {
  const checked = promtool('check', 'config', monitoring('prometheus.yml'));
  expect(checked).toMatchObject({ status: 0, stdout: expect.stringContaining('10 rules found') });
  const { status, stderr } = promtool('test', 'rules', `${ROOT}/tests/peers/alerts.test.yml`);
  expect(status, stderr).toBe(0);
});

test('the board counts the first incident of a kind, whose series begins at 1', () => {
  const { panels } = JSON.parse(readFileSync(monitoring('grafana.json'), 'utf8'));
  const expr = panels.find(({ title }) => title.startsWith('Incidents closed')).targets[0].expr.replaceAll('$cluster', 'shop');
  const values = { first: '_x100 1x20', old: '3x120', again: '3x100 5x19' };
  const input_series = Object.entries(values).map(([fault, values]) => ({
    series: `reknit_incidents_total{job="reknit-agent", cluster="shop", fault="${fault}"}`,
    values,
  }));
  const exp_samples = Object.entries({ first: 1, old: 0, again: 2 }).map(([fault, value]) => ({
    labels: `{fault="${fault}"}`,
    value,
  }));
  const promql_expr_test = [{ expr: `round(${expr})`, eval_time: '2h', exp_samples }];
  bench.write('board.yml', { tests: [{ interval: '1m', input_series, promql_expr_test }] });
  const { status, stderr } = promtool('test', 'rules', bench.path('board.yml'));
  expect(status, stderr).toBe(0);
});

test('every alert names a runbook that exists', () => {
  const runbooks = [...readFileSync(monitoring('alerts.yml'), 'utf8').matchAll(/runbook: (.*)/g)].map(([, path]) => path);
  expect(runbooks.filter((path) => existsSync(`${ROOT}/${path}`))).toHaveLength(10);
});

async function api(path: string, parameters: Record<string, string> = {}) {
  const answer = await (await fetch(`http://127.0.0.1:${port + 4}/api/v1/${path}?${new URLSearchParams(parameters)}`)).json();
  expect(answer, JSON.stringify(parameters)).toMatchObject({ status: 'success' });
  return answer.data;
}

const samples = async (query: string): Promise<unknown[]> => (await api('query', { query })).result;

/** These have samples only with a database, while something is wrong, or after it was. */
const QUIET = [
  'reknit_condition',
  'reknit_database_backup_problem',
  'reknit_database_role',
  'reknit_database_can_fail_over',
  'reknit_open_incidents',
  'reknit_incidents_total',
  'reknit_store_alarm',
  'reknit_backup_problem',
];

test('a running cluster serves every metric that an alert or a panel names, under the job that it names', async () => {
  for (const machine of ['a', 'b'].map((name) => new Machine(bench, name))) {
    appendFileSync(`${machine.etc}/reknit.yaml`, `backup: ${bench.path('backups')}\n`);
    await machine.start();
  }
  const config = monitoring('prometheus.yml');
  writeFileSync(config, readFileSync(config, 'utf8').replaceAll('15s', '3s'));
  bench.startProgram(
    'prometheus',
    `--config.file=${config}`,
    `--storage.tsdb.path=${bench.path('tsdb')}`,
    `--web.listen-address=127.0.0.1:${port + 4}`,
  );
  await expect.poll(() => samples('up{cluster="shop"} == 1'), { interval: 500 }).toHaveLength(4);

  const { groups } = await api('rules');
  const { panels } = JSON.parse(readFileSync(monitoring('grafana.json'), 'utf8'));
  const queries: string[] = [
    ...groups[0].rules.map(({ query }: { query: string }) => query),
    ...panels.flatMap(({ targets }: { targets: { expr: string }[] }) => targets.map(({ expr }) => expr)),
  ].map((query) => query.replaceAll('$cluster', 'shop').replaceAll('$__rate_interval', '1m'));
  for (const query of queries) await samples(query);

  const selectors = new Set(queries.flatMap((query) => query.match(/\w+\{[^}]*\}/g) ?? []));
  for (const query of queries) expect(query).not.toMatch(/\b(etcd|reknit|grpc_server|process)_\w+\b(?!\{)/);
  expect(selectors.size).toBeGreaterThan(20);
  for (const selector of selectors) {
    const [, metric = '', job] = /^(\w+)\{.*?(job=~?"[^"]+")/.exec(selector) ?? [];
    const found = () =>
      QUIET.includes(metric) ? api('targets/metadata', { metric, match_target: `{${job}}` }) : samples(selector);
    await expect.poll(found, { interval: 500, message: selector }).not.toEqual([]);
  }
  await expect.poll(() => samples('ALERTS'), { interval: 500 }).toEqual([]);
});
