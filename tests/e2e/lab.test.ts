// The lab in a real Chromium, served by `reknit lab` and as the files of --out.
import { createReadStream } from 'node:fs';
import { createServer } from 'node:http';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { type Address, parseAddress } from '../../packages/lab/src/model/address.js';
import { frameAt } from '../../packages/lab/src/model/frames.js';
import { computeRun } from '../../packages/lab/src/model/run.js';
import { SCENES, type SceneName } from '../../packages/lab/src/model/scenes.js';
import { english } from '../../packages/lab/src/ui/english.js';
import { accessibilityProblems, launchBrowser, openPage } from '../support/browser.js';
import { listenOnLoopback } from '../support/listen.js';
import { useBench } from '../support/reknit-command.js';

const bench = useBench();
let browser: Browser;
let url: string;
let page: Page;
let problems: readonly string[];

beforeAll(async () => {
  [browser, url] = await Promise.all([launchBrowser(), bench.start('lab', '--port', '0', '--no-open').said(/(http:\S+)/)]);
  ({ page, problems } = await openPage(browser, url));
});
afterEach(() => expect(problems).toEqual([]));
afterAll(() => browser?.close());

/** Changes the address of the open page, as a pasted link does, and waits for its new content. */
async function visit(hash: string): Promise<void> {
  const before = await page.waitForSelector('main > .card');
  await page.goto(url + hash);
  await before.waitForElementState('hidden');
}

const press = (name: string): Promise<void> => page.getByRole('button', { name, exact: true }).first().click();
const textsOf = (selector: string, on: Page = page): Promise<string[]> => on.locator(selector).allTextContents();
const hashOf = (): string => new URL(page.url()).hash;
const shown = async (on: Page = page) => ({
  members: await textsOf('.member', on),
  entries: await textsOf('.log .entry', on),
  committed: await textsOf('.log .committed', on),
  messages: (await textsOf('.in-flight button', on)).sort(),
});

/** What `shown` must find, from the same run in Node. */
function computedInNode(hash: string): Awaited<ReturnType<typeof shown>> {
  const address = parseAddress(hash) as Address;
  const run = computeRun(address);
  const lanes = (run.model === 'consensus' ? run.lanes : []).map((lane) => ({ ...lane, ...frameAt(lane.frames, address.time) }));
  const entries = lanes.flatMap(({ members }) => members.flatMap(({ log }) => log.flatMap((entry) => entry ?? [])));
  const textOf = ({ value, round, ballot }: (typeof entries)[number]) => `${value || '∅'}${round}${ballot ? `→${ballot}` : ''}`;
  return {
    members: lanes.flatMap(({ members, protocol }) =>
      members.map(({ id, state, role, round }) => `n${id} ${state === 'up' ? role : state} ${protocol.roundName} ${round}`),
    ),
    entries: entries.map(textOf),
    committed: entries.filter(({ committed }) => committed).map(textOf),
    messages: lanes.flatMap(({ messages }) => messages.map(({ from, to }) => `n${from} → n${to}`)).sort(),
  };
}

test.each<[SceneName, number, string[]]>([
  ['partition', 4, ['2 < 3 not committed', '3 ≥ 3 committed']],
  ['election', 3, ['5 ≥ 3 n1']],
  ['overwrite', 5, ['0 < 3 overwritten', '2 > 1 index 3', '4 > 1 index 3']],
  ['recovery', 6, ['1.00 s ', '8.50 s ', '26.1 % ']],
  ['phi', 4, [expect.stringMatching(/^8\.\d\d ≥ 8/), '280 ms ']],
  ['ring', 1, ['81 % ideal 20 %', '18 % ideal 20 %']],
])('the scene %s shows its guide, formula and live values, and axe finds nothing serious', async (scene, part, values) => {
  const { tab, title, steps } = english.scenes[scene];
  await page.getByRole('link', { name: tab }).click();
  await page.getByRole('heading', { name: title }).waitFor();
  for (let next = 1; next <= part; next++) {
    await page.keyboard.press('n');
    await page.getByText(steps[next]!).waitFor();
  }
  expect(await textsOf('.clock')).toEqual([`${SCENES[scene].steps[part]} ms`]);
  expect(await textsOf('.formula code')).toHaveLength(2);
  expect(await textsOf('.values dd')).toEqual(expect.arrayContaining(values));
  expect(await accessibilityProblems(page)).toEqual([]);
});

test('faults by click and by key hit all three protocols, and their address replays the run, as Node does', async () => {
  await visit('#scene=free&t=200');
  await page.keyboard.press('w');
  await page.locator('.message.entries').first().click();
  const fields = await page.getByRole('region', { name: english.labels.fields }).innerText();
  expect(fields).toMatch(/kind\s+append\s.*prevIndex\s+1\s.*index: 2.*payload: a/s);
  await press('Drop n1 → n2');
  await page.getByRole('slider').fill('230');
  await press('Crash');
  await page.getByRole('slider').fill('300');
  await press('Restart');
  await page.locator('.member').nth(9).click();
  await page.keyboard.press('f');
  await page.locator('.link').first().click();
  await press('Write to leader');
  await page.getByRole('slider').fill('312');
  const hash = '#scene=free&faults=200.write,200.drop.12,230.crash.1,300.restart.1,300.freeze.5,300.cut.12,300.write&t=312';
  await expect.poll(hashOf).toBe(hash);
  const seen = await shown();
  expect(seen.members.filter((text) => text.startsWith('n5 frozen'))).toHaveLength(3);
  expect(seen.committed.filter((text) => text.startsWith('b'))).toHaveLength(3);
  expect(seen).toEqual(computedInNode(hash));

  const { page: other } = await openPage(browser, page.url());
  await other.getByText('Freeze n5').waitFor();
  expect(await textsOf('.columns', other)).toEqual(await textsOf('.columns'));
  await other.close();

  await press('Take back: Freeze n5');
  await expect.poll(hashOf).toBe(hash.replace('300.freeze.5,', ''));
});

test('a step back shows exactly what was there before', async () => {
  await visit('#scene=election&t=126');
  const before = await page.locator('.columns').innerHTML();
  await press('Step');
  await page.getByText('n1 leads term 1').waitFor();
  await page.keyboard.press('ArrowLeft');
  await page.getByText('No leader').first().waitFor();
  expect(await page.locator('.columns').innerHTML()).toBe(before);
});

test('a run plays to its end, and a changed scene drops its guide until it is reset', async () => {
  await visit('#scene=election&t=470');
  await page.getByLabel('Speed').selectOption('1');
  await press('Play');
  await expect.poll(hashOf).toBe('#scene=election&t=600');
  await press('Cut off');
  await page.getByText(english.labels.edited).waitFor();
  await press('Reset the scene');
  await page.getByText(english.scenes.election.steps[0]!).waitFor();
});

test('a guided run rests at each part of its guide', async () => {
  const { page: timed } = await openPage(browser, `${url}#scene=ring&t=99`);
  await timed.clock.install({ time: 0 });
  await timed.clock.pauseAt(3_600_000);
  await timed.getByRole('button', { name: 'Play' }).dispatchEvent('click');
  await timed.clock.runFor(500);
  expect(await textsOf('.clock', timed)).toEqual(['100 ms']);
  await timed.clock.fastForward(2500);
  expect(Number.parseInt((await textsOf('.clock', timed))[0]!, 10)).toBeGreaterThan(100);
  await timed.close();
});

test.each([
  ['huge', `#faults=${'1.heal,'.repeat(100_000)}`, 'longer than 5000 characters'],
  ['malformed', '#faults=<img/src=x>', 'is not a fault of this scene'],
])('a %s address gets a message', async (_, hash, message) => {
  await visit(hash);
  expect(await page.getByRole('alert').textContent()).toContain(message);
  expect(await page.locator('img').count()).toBe(0);
});

test('the files of --out work from file://, in Chinese, dark and on a phone, and remember the language', async () => {
  const { url: file } = bench.json<{ url: string }>('lab', '--out', 'a b/lab');
  const options = { locale: 'zh-CN', colorScheme: 'dark', viewport: { width: 360, height: 740 } } as const;
  const { page: phone, problems: found } = await openPage(browser, `${file}#scene=overwrite&t=482`, options);
  await phone.getByRole('heading', { name: '未提交的条目被覆盖' }).waitFor();
  expect(await phone.evaluate('document.documentElement.scrollWidth')).toBe(360);
  expect(await accessibilityProblems(phone)).toEqual([]);
  await phone.getByRole('button', { name: 'English' }).click();
  await phone.reload();
  await phone.getByRole('heading', { name: english.scenes.overwrite.title }).waitFor();
  expect(await shown(phone)).toEqual(computedInNode('#scene=overwrite&t=482'));
  expect(found).toEqual([]);
  await phone.close();
});

test('the files of --out work under a path of a web server', async () => {
  expect(bench.run('lab', '--out', 'www/docs/lab').code).toBe(0);
  const server = createServer(({ url: path = '' }, response) => {
    if (path.endsWith('.css')) response.setHeader('Content-Type', 'text/css');
    createReadStream(bench.path('www', path.replace(/\/$/, '/index.html')))
      .on('error', () => response.writeHead(404).end())
      .pipe(response);
  });
  const { page: published } = await openPage(browser, `http://127.0.0.1:${await listenOnLoopback(server)}/docs/lab/#t=133`);
  await published.getByText('n1 leads ballot 1').waitFor();
  expect(await published.evaluate('getComputedStyle(document.querySelector(".columns")).display')).toBe('grid');
  await published.close();
});
