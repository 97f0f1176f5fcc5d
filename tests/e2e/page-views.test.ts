// Each view of the dashboard, in Chromium, on a healthy cluster with a component, a sharded keyspace and a backup.
import { rmSync, symlinkSync } from 'node:fs';
import { type Client, createClient } from '@reknit/client';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { launchBrowser } from '../support/browser.js';
import { enableUsers } from '../support/clients.js';
import { button, card, confirm, expectAccessible, go, heading, logInLink, visit } from '../support/dashboard-page.js';
import { freePortBlock } from '../support/ports.js';
import { Workbench } from '../support/reknit-command.js';

const MARKUP = '<img src=x onerror=alert(1)><b>bold</b>';

const bench = new Workbench();
let browser: Browser;
let client: Client;
let clientPort: number;
let link: string;

const installNode = (): void => symlinkSync(process.execPath, bench.path('node'));

/** The greeting is short, because a longer value of `env` is redacted as a secret. */
function declare(greeting: string, soak = '200ms'): void {
  const program = `console.log(${JSON.stringify(MARKUP)}, process.env.GREETING); setInterval(() => {}, 60_000);`;
  bench.write('web.cjs', program);
  const web = {
    driver: 'process',
    command: [bench.path('node'), bench.path('web.cjs')],
    env: { GREETING: greeting },
    verify: [{ soak }],
  };
  const report = { command: ['sh', '-c', 'echo ran >> reports'], schedule: { cron: '30 3 29 feb *', timeZone: 'Europe/Berlin' } };
  const file = {
    data: 'c',
    cluster: { nodes: 4, clientPort, keyspaces: { orders: { shards: 4 } } },
    backup: { to: bench.path('backup') },
    components: { web, report },
  };
  bench.write('reknit.yaml', file);
}

beforeAll(async () => {
  clientPort = await freePortBlock(40);
  installNode();
  declare('one');
  const running = bench.start('up', '-f', 'reknit.yaml');
  browser = await launchBrowser();
  await running.said(/Ctrl-C/);
  client = createClient({ endpoints: `127.0.0.1:${clientPort}`, timeoutMs: 60_000 });
  link = logInLink(bench);
});

afterAll(async () => {
  await browser?.close();
  await client?.close();
  await bench.close();
});

const open = (options?: BrowserContextOptions): Promise<Page> => visit(browser, link, options);

test('the overview says that all is well, and the token leaves the address', async () => {
  const page = await open();
  await heading(page, 'All is well').waitFor();
  expect(page.url()).not.toContain('token');
  expect(
    await card(page, /^Host /)
      .getByRole('link')
      .allTextContents(),
  ).toEqual(['n1', 'n2', 'n3', 'n4', 'web-1']);
  await card(page, 'Backup').getByText('OK', { exact: true }).waitFor();
  expect(await page.getByRole('button', { name: /Kill/ }).count()).toBe(0);
  await expectAccessible(page);
  await go(page, 'Approvals');
  await page.getByText('No plan waits for approval').waitFor();
  await expectAccessible(page);
});

test('without a valid token there is only the log-in, and a shared address opens after it', async () => {
  const page = await visit(browser, new URL('#/shards', link).href);
  const paste = async (text: string): Promise<void> => {
    await page.getByLabel('paste the link').fill(text);
    await page.keyboard.press('Enter');
  };
  await paste('not a link');
  await page.getByText('This is not a log-in link').waitFor();
  await paste(`${link}x`);
  await page.getByText('The link is not valid').waitFor();
  await expectAccessible(page);
  await paste(link);
  await heading(page, 'Shards').waitFor();
  await button(page, 'Log out').click();
  await page.reload();
  await heading(page, 'Log in').waitFor();
});

test('the charts show each member, and the ring each replica as it moves', async () => {
  const page = await open({ colorScheme: 'dark' });
  await go(page, 'Charts');
  await card(page, 'Database size on disk')
    .getByText(/n3: [\d.]+ [kM]B/)
    .waitFor();
  expect(await page.locator('canvas').count()).toBe(4);
  await expectAccessible(page);
  await go(page, 'Shards');
  await expect.poll(() => card(page, 'Keyspace orders').locator('.replica').count()).toBe(12);
  await expect.poll(() => page.locator('.replica.leads').count()).toBe(4);
  await expectAccessible(page);
  const holder = (await page.locator('.legend li').allTextContents()).find((text) => !text.endsWith(': 0'))!.split(':')[0]!;
  bench.start('member', 'drain', holder);
  await page.getByText(`Draining: ${holder}`).waitFor();
  await page.getByText(`${holder}: 0`).waitFor();
  await expect.poll(() => page.locator('.replica').count()).toBe(12);
});

test('the key browser pages, follows changes and shows history, and markup stays text', async () => {
  await Promise.all(Array.from({ length: 51 }, (_, index) => client.put(`many/${String(index).padStart(2, '0')}`, '')));
  const page = await open();
  await go(page, 'Keys');
  await page.getByRole('link', { name: 'Next page' }).click();
  await page.getByRole('link', { name: 'many/50' }).waitFor();
  await page.getByLabel('Prefix').fill('<img');
  await button(page, 'Search').click();
  await page.getByText('No key has this prefix').waitFor();
  await card(page, 'Live changes').getByText('Live', { exact: true }).waitFor();
  await client.put(MARKUP, `old ${MARKUP}`);
  await card(page, 'Live changes').getByText(MARKUP).waitFor();
  await card(page, 'default').getByText(MARKUP).click();
  await card(page, 'History').getByText(`old ${MARKUP}`).waitFor();
  await client.put(MARKUP, 'new');
  await expect.poll(() => card(page, 'History').locator('pre').allTextContents()).toEqual(['new', `old ${MARKUP}`]);
  expect(await page.locator('main img, main b').count()).toBe(0);
  await expectAccessible(page);
});

test('a component is paused, rolled back and restarted, a rollout is stopped, the log follows as text, and each action is recorded', async () => {
  const page = await open();
  await go(page, 'web');
  const started = (greeting: string): Promise<number> => card(page, 'Log').getByText(`${MARKUP} ${greeting}`).count();
  const applied = (revision: number): Promise<void> =>
    card(page, `Rollout of revision ${revision}`).getByText('Applied').waitFor();
  await expect.poll(() => started('one')).toBe(1);
  expect(await page.locator('main img, main b').count()).toBe(0);

  await confirm(page, 'Pause');
  await page.getByText(/Paused until/).waitFor();
  await button(page, 'Resume').click();
  await button(page, 'Pause').waitFor();

  declare('two');
  expect(await bench.command('apply', '-f', 'reknit.yaml')).toMatchObject({ code: 0 });
  await applied(2);
  await expect.poll(() => started('two')).toBe(1);
  await expectAccessible(page);
  await confirm(page, 'Roll back');
  await applied(3);
  await expect.poll(() => started('one')).toBe(2);
  await confirm(page, 'Restart');
  await expect.poll(() => started('one')).toBe(3);
  await page.getByRole('status').getByText('web is restarted and verified').waitFor();
  expect(bench.json('history')).toMatchObject({ current: 3 });

  declare('six', '10m');
  const applying = bench.start('apply', '-f', 'reknit.yaml');
  await expect.poll(() => started('six')).toBe(1);
  await confirm(page, 'Stop the rollout');
  expect(await applying.ended()).toMatchObject({
    code: 1,
    output: expect.stringMatching(/cancelled by .*dashboard.*is restored/),
  });
  await card(page, /^Rollout of/)
    .getByText('Rolled back')
    .waitFor();
  await expect.poll(() => started('one')).toBe(4);

  await go(page, 'Action log');
  await expect
    .poll(() => page.locator('main li strong').allTextContents())
    .toEqual(['cancel-rollout', 'restart web', 'rollback 1', 'resume web', 'pause web']);
  await expectAccessible(page);
});

test('an action that fails after its answer shows its error, which the action log keeps', async () => {
  const page = await open();
  await go(page, 'web');
  rmSync(bench.path('node'));
  await confirm(page, 'Restart');
  await expect.poll(() => page.locator('.toast').innerText()).toContain('the rollout has failed at web-1');
  installNode();
  await page.reload();
  await go(page, 'Action log');
  await expect.poll(() => page.locator('main li').first().innerText()).toMatch(/restart web.*failed at web-1.*Failed/s);
  expect(await bench.start('start', 'web').ended()).toMatchObject({ code: 0 });
});

test('a scheduled job shows its last and its next run, and runs when it is asked to', async () => {
  const page = await open({ timezoneId: 'Asia/Shanghai' });
  const jobs = card(page, 'Scheduled jobs');
  await jobs.getByText('No run yet').waitFor();
  expect(await jobs.innerText()).toMatch(/Next run: Feb 29, \d{4} 10:30:00 \(Asia\/Shanghai\)/);
  await button(jobs, 'Run now: report').click();
  await button(page.getByRole('dialog'), 'Run now').click();
  await page.getByRole('status').getByText('a run of report has started').waitFor();
  await jobs.getByText('Last run: succeeded on').waitFor();
  expect(bench.read('reports')).toBe('ran\n');
  expect(bench.json('job', 'runs', 'report')).toMatchObject({
    runs: [{ trigger: 'manual', by: expect.stringContaining('dashboard'), outcome: 'succeeded' }],
  });
});

test('a read-only link shows a job and a component without any action', async () => {
  const page = await visit(browser, logInLink(bench, '--read-only'));
  await card(page, 'Scheduled jobs').waitFor();
  expect(await button(page, 'Run now: report').count()).toBe(0);
  await go(page, 'web');
  await card(page, 'Revisions').waitFor();
  await page.getByText('Read-only').waitFor();
  expect(
    await page
      .getByRole('main')
      .getByRole('button', { name: /Restart|Pause|Roll back|Stop/ })
      .count(),
  ).toBe(0);
});

test('a Chinese browser on a phone gets Chinese views that fit its width, and the choices are remembered', async () => {
  await client.put(`a/${'long'.repeat(40)}`, '');
  const page = await open({ locale: 'zh-CN', viewport: { width: 360, height: 720 } });
  await heading(page, '一切正常').waitFor();
  for (const [view, content] of Object.entries({
    故障事件: '.card',
    图表: 'canvas',
    分片: '.ring',
    键: '.keys',
    web: '.log li',
    概览: '.subjects',
  })) {
    await go(page, view);
    await page.locator(content).first().waitFor();
    expect(await page.evaluate('document.documentElement.scrollWidth'), view).toBe(360);
  }
  await expectAccessible(page);
  await button(page, 'English').click();
  await button(page, 'Dark theme').click();
  await page.reload();
  await heading(page, 'All is well').waitFor();
  expect(await page.evaluate('[document.documentElement.lang, getComputedStyle(document.body).colorScheme]')).toEqual([
    'en',
    'dark',
  ]);
});

test('once the store has users, the key browser asks for one and shows only what that user may read', async () => {
  await client.put('ann/note', '');
  await enableUsers(client, 'pw', { name: 'ann', reads: 'ann' });

  const page = await open();
  await go(page, 'Keys');
  await page.getByLabel('User').fill('ann');
  await page.getByLabel('Password').fill('wrong');
  await button(page, 'Log in').click();
  await page.getByRole('alert').waitFor();
  await page.getByLabel('Password').fill('pw');
  await button(page, 'Log in').click();
  await card(page, 'default').locator('.notice').waitFor();
  await page.getByLabel('Prefix').fill('ann/');
  await button(page, 'Search').click();
  await page.getByRole('link', { name: 'ann/note' }).waitFor();
});
