// The dashboard's graph of a real chain of programs, in Chromium, before, during and after a failure.
import { rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { launchBrowser } from '../support/browser.js';
import { expectAccessible, logInLink, visit } from '../support/dashboard-page.js';
import { freePortBlock } from '../support/ports.js';
import { useBenchForEach } from '../support/reknit-command.js';

const bench = useBenchForEach();
const PATIENT = { timeout: 90_000 };
const SERVICE = `const [file, ...callees] = process.argv.slice(2);
require('http').createServer(async (_, response) => {
  try {
    require('fs').readFileSync(file);
    for (const url of callees) if (!(await fetch(url, { method: 'HEAD' })).ok) throw new Error(url + ' answered 500');
  } catch (error) { console.error(error); response.statusCode = 500; }
  response.end();
}).listen(process.env.PORT, '127.0.0.1');`;
const CALLS = {
  admin: ['cache', 'recommendations-worldwide'],
  cache: [],
  orders: ['cache', 'stock'],
  'recommendations-worldwide': [],
  shop: ['cache', 'orders', 'recommendations-worldwide'],
  stock: [],
};

test('the graph marks the failing path and its root in both languages, until the failure ends', {
  timeout: 300_000,
}, async () => {
  const first = await freePortBlock(10);
  const urlOf = (name: string): string => `http://127.0.0.1:${first + Object.keys(CALLS).indexOf(name)}/`;
  const components = Object.entries(CALLS).map(([name, callees], at) => {
    bench.write(`${name}.csv`);
    const command = [process.execPath, bench.path('service.cjs'), bench.path(`${name}.csv`), ...callees.map(urlOf)];
    return [name, { driver: 'process', command, ports: first + at, detect: [{ http: urlOf(name) }] }];
  });
  bench.write('service.cjs', SERVICE);
  bench.write('reknit.yaml', { components: Object.fromEntries(components) });
  await bench.begin();
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const english = await visit(browser, logInLink(bench));
  const chinese = await visit(browser, logInLink(bench), {
    locale: 'zh-CN',
    colorScheme: 'dark',
    viewport: { width: 390, height: 800 },
  });
  const marked = () => english.locator('.call-graph path.failing').allTextContents();
  await expect.poll(() => english.locator('.call-graph path').count(), PATIENT).toBe(7);
  expect(await marked()).toEqual([]);

  rmSync(bench.path('stock.csv'));
  await expect.poll(marked, PATIENT).toEqual(['orders fails because of stock', 'shop fails because of orders']);
  for (const [page, label] of [
    [english, 'Root cause'],
    [chinese, '根因'],
  ] as const) {
    await expect
      .poll(() => page.locator('.call-graph [data-state=root] text').allTextContents(), PATIENT)
      .toEqual(['stock', label]);
    const rightEdge = () => page.locator('.call-graph svg').evaluate((box) => box.getBoundingClientRect().right);
    await expect.poll(rightEdge, PATIENT).toBeLessThan(page.viewportSize()!.width);
    const widths = await page
      .locator('.call-graph a')
      .evaluateAll((boxes: SVGAElement[]) => boxes.map((box) => box.getBBox().width));
    expect(new Set(widths).size, 'no name sticks out of its box').toBe(1);
    await expect
      .poll(() => page.locator('.incidents > li:has(.effects)').allInnerTexts(), PATIENT)
      .toEqual([expect.stringMatching(/^stock-1.*orders-1.*shop-1/s)]);
    await expectAccessible(page);
  }

  bench.write('stock.csv');
  await expect.poll(marked, PATIENT).toEqual([]);
});
