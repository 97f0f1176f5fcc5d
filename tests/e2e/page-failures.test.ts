// What the dashboard shows while things fail, in Chromium, on the demo's cluster.
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { launchBrowser } from '../support/browser.js';
import { button, card, expectAccessible, go, heading, logInLink, visit } from '../support/dashboard-page.js';
import { type Running, useBench } from '../support/reknit-command.js';

const bench = useBench();
let browser: Browser;
let link: string;
let demo: Running;

beforeAll(async () => {
  // The watchdog would replace a stopped agent, and its tokens with it.
  bench.environment = { REKNIT_WATCHDOG: 'off' };
  demo = bench.start('demo', '--acts', '1', '--data', 'd', '--seconds', '1');
  browser = await launchBrowser();
  await demo.said(/linearizable +yes.*Ctrl-C stops/s);
  link = logInLink(bench);
});

afterAll(() => browser?.close());

async function openHealthy(): Promise<Page> {
  const page = await visit(browser, link);
  await heading(page, 'All is well').waitFor();
  return page;
}

const leaderOn = (page: Page): Promise<string> =>
  card(page, /^Host /)
    .getByRole('listitem')
    .filter({ hasText: 'Leader' })
    .getByRole('link')
    .innerText();

test('the demo prints the address into a pipe, but no token', () => {
  expect(demo.output).toContain(link.split('#')[0]);
  expect(demo.output).not.toContain('token=');
});

test('the buttons of the demo freeze and cut off a member, and it comes back', async () => {
  const page = await openHealthy();
  const stateOf = (member: string): Locator =>
    card(page, /^Host /)
      .getByRole('listitem')
      .filter({ hasText: member })
      .locator('.badge');
  // One member has both faults, so that the store keeps its quorum.
  await button(page, 'Freeze n3').click();
  await page
    .getByRole('status')
    .getByText(/n3 \(pid \d+\) is frozen/)
    .waitFor();
  await card(page, 'Earlier incidents').getByRole('link', { name: 'n3 · hang' }).waitFor();
  await heading(page, 'All is well').waitFor();
  await button(page, 'Cut off n3').click();
  await page.getByRole('status').getByText('n3 is cut off').waitFor();
  await stateOf('n3').filter({ hasNotText: 'Running' }).waitFor();
});

// In passive mode a member stays down, so that no state passes before the test has seen it.
test('a failover is seen live, its plan is approved by keyboard, and the incident tells the whole repair', async () => {
  expect(bench.run('mode', 'passive')).toMatchObject({ code: 0 });
  const page = await openHealthy();
  const leader = await leaderOn(page);
  await button(page, `Kill ${leader}`).click();
  await card(page, 'State').getByText(`The repair of ${leader} waits for approval`).waitFor();
  await expect.poll(() => leaderOn(page)).not.toBe(leader);
  await expectAccessible(page);

  const reader = await visit(browser, logInLink(bench, '--read-only'));
  await card(reader, 'Open incidents').waitFor();
  expect(await reader.getByRole('button', { name: /Kill|Freeze|Cut off/ }).count()).toBe(0);
  await go(reader, 'Approvals');
  await reader.getByText('This link is read-only').waitFor();
  expect(await reader.getByRole('main').getByRole('button').count()).toBe(0);

  await page.getByRole('link', { name: 'Review the plan' }).click();
  await page.getByText('May lose').waitFor();
  const shared = await page.getByRole('link', { name: 'Show the evidence' }).getAttribute('href');
  await reader.goto(new URL(shared!, link).href);
  await button(page, 'Approve').press('Enter');
  await page.getByRole('dialog').waitFor();
  await expectAccessible(page);
  for (const key of ['Tab', 'Enter']) await page.keyboard.press(key);
  await page.getByText('No plan waits for approval').waitFor();

  await reader.getByText('Resolved', { exact: true }).waitFor();
  expect(await card(reader, 'Time line').innerText()).toMatch(
    /Detect.*agent of \S+ saw it down.*Diagnose.*crash.*Recover.*Approved by.*restart.*Verify.*canary/s,
  );
  expect(await reader.locator('.figures dd').allTextContents()).toEqual(
    Array(4).fill(expect.stringMatching(/^[\d.]+ (m?s|min)$/)),
  );
  expect(await card(reader, 'Evidence').textContent()).toMatch(/crashVerdictFor.*Against/s);
  expect(await card(reader, 'Log lines').getByRole('listitem').count()).toBeGreaterThan(0);
  await expectAccessible(reader);
  await go(page, 'Incidents');
  await page.locator(`a[href="${shared}"]`).waitFor();
  await expectAccessible(page);
});

test('a silent agent is announced, nothing stays green or can be pressed, and the page comes back by itself', async () => {
  const page = await openHealthy();
  const colour = (): Promise<string> => page.evaluate('getComputedStyle(document.querySelector(".subjects .badge")).color');
  const green = await colour();
  const agents = bench.processes(' agent --config ');
  for (const pid of agents) process.kill(pid, 'SIGSTOP');
  try {
    await page.getByRole('alert').getByText('Connection lost').waitFor();
    expect(await page.getByText('All is well').count()).toBe(0);
    expect(await page.title()).toContain('Connection lost');
    expect(await colour()).not.toBe(green);
    expect(await button(page, 'Kill n1').isDisabled()).toBe(true);
  } finally {
    for (const pid of agents) process.kill(pid, 'SIGCONT');
  }
  await heading(page, 'All is well').waitFor();
  expect(await colour()).toBe(green);
});

test('without a quorum the page says that the store is down, and a plan can still be rejected and acknowledged', async () => {
  const page = await openHealthy();
  await button(page, 'Kill n1').click();
  await button(page, 'Kill n2').click();
  await heading(page, 'The store is down').waitFor();
  expect(await card(page, 'State').innerText()).toMatch(/Since when\s+\d\d:\d\d:\d\d.*What is being done.*What you should do/s);
  await expectAccessible(page);
  await go(page, 'Approvals');
  await button(card(page, /^n1/), 'Reject').click();
  await page.getByLabel('Reason').fill('<b>not now</b>');
  await page.keyboard.press('Enter');
  await go(page, 'Overview');
  await card(page, 'Open incidents').getByRole('listitem').filter({ hasText: 'Rejected' }).getByRole('link').click();
  await page.getByText('<b>not now</b>').first().waitFor();
  await button(page, 'Acknowledge').click();
  await page.getByText(/· acknowledged by .*dashboard/).waitFor();
  expect(await button(page, 'Acknowledge').count()).toBe(0);
  await go(page, 'Keys');
  await page.getByText('The store does not answer').waitFor();
});

test('an agent that has gone is announced', async () => {
  const page = await visit(browser, link);
  await card(page, 'State').waitFor();
  await bench.close();
  await page.getByRole('alert').getByText('Connection lost').waitFor();
  await expectAccessible(page);
});
