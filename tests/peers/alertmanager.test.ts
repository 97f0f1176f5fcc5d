// Pages in a real Alertmanager.
import { beforeAll, expect, test, vi } from 'vitest';
import { channelOf } from '../../packages/host/src/agent/pages.js';
import { freePortBlock } from '../support/ports.js';
import { useBench } from '../support/reknit-command.js';

const bench = useBench();
let webhook: string;
const alertsOf = async (subject: string): Promise<unknown> => (await fetch(`${webhook}?filter=subject="${subject}"`)).json();

beforeAll(async () => {
  const address = `127.0.0.1:${await freePortBlock(1)}`;
  webhook = `http://${address}/api/v2/alerts`;
  bench.write('alertmanager.yml', {
    route: { receiver: 'none', routes: [{ receiver: 'disks', matchers: ['code=~"cause.disk-full.*"'] }] },
    receivers: [{ name: 'none' }, { name: 'disks' }],
  });
  const flags = ['--config.file=alertmanager.yml', '--storage.path=data', '--cluster.listen-address='];
  bench.startProgram('prometheus-alertmanager', ...flags, `--web.listen-address=${address}`);
  await vi.waitFor(() => alertsOf('web'), { timeout: 120_000 });
});

test('the pages of an incident are one alert that is routed by its code, which another host can end although its clock is ahead', async () => {
  const { send } = channelOf({ webhook, format: 'alertmanager' });
  const page = {
    key: 'web-x/1',
    at: Date.now(),
    incident: 'web-x',
    subject: 'web',
    text: 'web is slow',
    host: 'a',
    alertCode: 'cause.disk-full',
  };
  await send(page);
  await send({ ...page, key: 'web-x/2', text: 'web is down', outage: true, verdict: 'crash' });
  expect(await alertsOf('web')).toMatchObject([
    { annotations: { summary: 'web is down' }, status: { state: 'active' }, receivers: [{ name: 'disks' }] },
  ]);
  vi.setSystemTime(Date.now() + 30_000);
  await send({ ...page, key: 'web-x/resolved', at: Date.now(), host: 'b', resolved: true }).finally(() => vi.useRealTimers());
  expect(await alertsOf('web')).toEqual([]);
});

test('a warning that becomes critical leaves one alert, and its end none', async () => {
  const { send } = channelOf({ webhook, format: 'alertmanager' });
  const page = { key: 'db-x/1', at: Date.now(), incident: 'db-x', subject: 'db', text: 'db is degraded' };
  await send({ ...page, severity: 'warning' });
  expect(await alertsOf('db')).toMatchObject([{ labels: { severity: 'warning' } }]);
  const critical = { ...page, severity: 'critical', wasWarning: true } as const;
  await send(critical);
  expect(await alertsOf('db')).toMatchObject([{ labels: { severity: 'critical' } }]);
  await send({ ...critical, resolved: true });
  expect(await alertsOf('db')).toEqual([]);
});

test('reknit pages test raises an alert with the format, and asks for the format without it', async () => {
  const pages = [{ webhook, format: 'alertmanager' }, { webhook }];
  bench.write('reknit.yaml', { cluster: { nodes: 1 }, pages });
  const { code, output } = await bench.command('pages', 'test', '-f', 'reknit.yaml');
  expect([code, output]).toEqual([1, expect.stringMatching(/accepted\n.*400 Bad Request; check {2}format:/)]);
  expect(await alertsOf('test')).toMatchObject([{ labels: { alertname: 'ReknitPage' } }]);
});
