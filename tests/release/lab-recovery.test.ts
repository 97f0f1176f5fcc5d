// The lab's scene on recovery in a real Chromium, in both languages. tests/e2e/lab.test.ts follows its guide.
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { chinese } from '../../packages/lab/src/ui/chinese.js';
import { english } from '../../packages/lab/src/ui/english.js';
import { launchBrowser, openPage } from '../support/browser.js';
import { useBench } from '../support/reknit-command.js';

const bench = useBench();
let browser: Browser;
let url: string;

beforeAll(async () => {
  [browser, url] = await Promise.all([launchBrowser(), bench.start('lab', '--port', '0', '--no-open').said(/(http:\S+)/)]);
});
afterAll(() => browser?.close());

test.each([
  ['en-US', english, 'a declared probe'],
  ['zh-CN', chinese, '探针连续失败'],
])(
  'in %s a reader breaks a service, approves its repair and kills the agent, and the link replays that',
  async (locale, text, evidence) => {
    const { labels, phases, story } = text.recovery;
    const { page, problems } = await openPage(browser, `${url}#scene=recovery&faults=&t=1000`, { locale });
    const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
    const reach = async (time: number, phase: string) => {
      await page.getByRole('slider').fill(`${time}`);
      await page.locator('.incident header').getByText(phase).waitFor();
    };
    for (const name of [labels.passive, 'api', labels.fail]) await click(name);
    await page.getByText(`${story.unnoticed('api')} ${story.pressPlay}`).waitFor();
    await reach(6000, phases['awaiting-approval']);
    expect(await page.locator('.diagnose').textContent()).toContain(evidence);
    await page.getByRole('button', { name: labels.approve, exact: true }).dblclick();
    await reach(7000, phases.recovering);
    await click(labels.kill);
    await page.getByText(labels.agentDead, { exact: true }).waitFor();
    await reach(20_000, phases.resolved);
    await page.getByText(story.resolved('api')).waitFor();
    await page.waitForURL(/faults=1000.passive,1000.fail.2,6000.approve.2,7000.kill&t=20000$/);
    const before = await page.locator('main').innerText();
    await page.reload();
    await page.locator('.incident').waitFor();
    expect(await page.locator('main').innerText()).toBe(before);
    await page.setViewportSize({ width: 360, height: 740 });
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360);
    expect(problems).toEqual([]);
    await page.close();
  },
);

test('on a phone the lab opens on recovery with every button in view, and an approval continues the guide', async () => {
  const viewport = { width: 360, height: 740 };
  const { steps } = english.scenes.recovery;
  const { page, problems } = await openPage(browser, url, { viewport });
  await page.getByText(steps[0]!).waitFor();
  for (const button of await page.locator('.faults button').all()) {
    const { x, y, width, height } = (await button.boundingBox())!;
    expect(x + width).toBeLessThanOrEqual(viewport.width);
    expect(y + height).toBeLessThanOrEqual(viewport.height);
  }
  await page.getByRole('slider').fill('7000');
  await page.getByRole('button', { name: english.recovery.labels.approve, exact: true }).click();
  await page.getByText(steps[5]!).waitFor();
  expect(problems).toEqual([]);
  await page.close();
});
