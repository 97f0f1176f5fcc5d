// A real Redis with three instances on the dashboard and in the commands: its roles, a switchover, and a failover that needs an approval.
import { userInfo } from 'node:os';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { launchBrowser } from '../support/browser.js';
import { DashboardClient, type Login } from '../support/dashboard-client.js';
import { button, card, confirm, expectAccessible, go, heading, visit } from '../support/dashboard-page.js';
import { freePortBlock } from '../support/ports.js';
import { useBench } from '../support/reknit-command.js';

const bench = useBench();
let browser: Browser;
let agent: DashboardClient;

beforeAll(async () => {
  const port = await freePortBlock();
  const db = `{ driver: redis, user: ${userInfo().username}, env: { REDIS_PASSWORD: "" }, instances: 3, ports: ${port + 10}, data: "${bench.path('var')}/\${subject}", verify: [{ soak: 1s }] }`;
  bench.write('reknit.yaml', `data: d\ncluster: { nodes: 1, clientPort: ${port} }\ncomponents:\n  db: ${db}\n`);
  const running = bench.start('up', '-f', 'reknit.yaml');
  browser = await launchBrowser();
  await running.said(/Ctrl-C stops/);
  agent = new DashboardClient(bench.json<Login>('dashboard'));
});

afterAll(() => browser?.close());

test('a switchover and an approved failover are made and told on the page', async () => {
  const page = await visit(browser, agent.login.link);
  await heading(page, 'All is well').waitFor();
  const database = card(page, 'Database db');
  const primary = database.getByRole('listitem').filter({ hasText: 'Primary' });
  expect(await database.innerText()).toMatch(/db-1\s+Primary\s+db-2\s+.*B behind\s+Replica\s+db-3\s+.*B behind\s+Replica/);

  const reader = new DashboardClient(bench.json<Login>('dashboard', '--read-only'));
  expect(await reader.outcome('POST /api/actions', { kind: 'switchover', component: 'db' })).toBe('403 read-only');
  expect(await agent.outcome('POST /api/actions', { kind: 'switchover', component: 'db', to: 'db-1' })).toBe('409 refused');
  await button(page, 'Switch over').click();
  await page.getByLabel('New primary').selectOption('db-3');
  await expectAccessible(page);
  await button(page.getByRole('dialog'), 'Switch over').click();
  await primary.getByText('db-3').waitFor();
  await expect
    .poll(async () => (await agent.ask('GET /api/actions')).actions)
    .toMatchObject([
      { action: { kind: 'switchover', to: 'db-3' }, outcome: 'accepted' },
      { outcome: 'refused', message: expect.stringContaining('is the primary already') },
    ]);

  await agent.act({ kind: 'pause', target: 'db', forMs: 600_000 });
  await database.getByText(/^It could not fail over now, because .*pause/).waitFor();
  await expectAccessible(page);
  await agent.act({ kind: 'resume', target: 'db' });
  await heading(page, 'All is well').waitFor();

  expect(bench.run('mode', 'passive')).toMatchObject({ code: 0 });
  const { hosts } = await agent.ask('GET /api/overview');
  process.kill(hosts[0]!.subjects.find(({ subject }) => subject === 'db-3')!.status!.process!.pid, 'SIGKILL');
  await database.getByText('No primary is known').waitFor();
  const advice = /waits for an approval: see {2}reknit incident (\S+)/;
  const failover = card(page, 'Open incidents').getByRole('link', { name: 'db · failover' });
  await failover.waitFor();
  const [, rejected = ''] = advice.exec(bench.run('status').output) ?? [];
  expect(bench.run('reject', rejected, '--reason', 'not yet').output).toContain(`reknit approve ${rejected}`);
  expect(bench.run('mode', 'active')).toMatchObject({ code: 0 });
  const [, id = ''] = /offered again.*reknit approve (\S+) --plan/s.exec(bench.run('approve', rejected).errors) ?? [];
  await failover.and(page.locator(`[href$="/${id}"]`)).click();
  await button(page, 'Approve').waitFor();
  expect(await card(page, 'Plan').innerText()).toMatch(/promote db-[12].*May lose.*of changes/s);
  expect(await card(page, 'Evidence').innerText()).toMatch(/db-[12] is .* behind.*db-3 /s);
  await expectAccessible(page);
  await confirm(page, 'Approve');
  await page.getByText('Resolved', { exact: true }).waitFor();
  expect(await card(page, 'Time line').innerText()).toMatch(/Detect.*db-3.*Election.*Approved by.*promote.*Verify.*canary/s);

  // Each incident has its own estimate of the onset, so either may come first.
  const story = bench.run('why', 'db', '--verbose').output;
  expect(story).toMatch(/db-3 +incident \S+ crash/);
  expect(story).toMatch(new RegExp(`db +incident ${id}: failover, resolved`));
  expect(bench.run('incident', id).output).toMatch(/db · failover · resolved.*May lose.*db-[12] is the primary/s);
  expect(bench.run('incident', id, '--evidence').output).toMatch(/db · failover.*Election.*db-3 .*Plan/s);
  await go(page, 'Overview');
  await primary.getByText(/db-[12]/).waitFor();
});
