// Takes the pictures of the two READMEs from the dashboard of examples/chain, whose db has lost its file, and prints the answer of `why`:
// `node scripts/readme-picture.mjs`. It needs Chromium, a Chinese font, and the ports 8101 to 8103.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';

const PICTURES = { 'en-US': 'docs/dashboard.png', 'zh-CN': 'docs/dashboard.zh-CN.png' };
const WIDTH = 1280;
const FAILS_WITHIN_MS = 120_000;

const root = fileURLToPath(new URL('..', import.meta.url));
const scratch = mkdtempSync(join(tmpdir(), 'shop-'));
const { REKNIT_DATA: _, REKNIT_ENDPOINTS: __, ...inherited } = process.env;
const options = { cwd: scratch, env: { ...inherited, XDG_STATE_HOME: scratch }, encoding: 'utf8' };
const reknit = (...words) => execFileSync(process.execPath, [join(root, 'packages/cli/bin/reknit.mjs'), ...words], options);

async function takePictures(browser) {
  const { link } = JSON.parse(reknit('dashboard', '--json'));
  rmSync(join(scratch, 'orders.txt'));
  for (const [locale, file] of Object.entries(PICTURES)) {
    const page = await browser.newPage({ locale, viewport: { width: WIDTH, height: 1200 } });
    page.setDefaultTimeout(FAILS_WITHIN_MS);
    await page.goto(link);
    for (const part of ['.failing', '[data-state=down]']) await page.locator(`.call-graph ${part}`).nth(1).waitFor();
    const { y, height } = await page.locator('.call-graph').boundingBox();
    await page.screenshot({ path: join(root, file), clip: { x: 0, y: 0, width: WIDTH, height: y + height + 12 } });
    await page.close();
    console.log(file);
  }
  console.log(reknit('why', 'web'));
}

cpSync(join(root, 'examples/chain'), scratch, { recursive: true });
const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
  args: ['--disable-lcd-text'],
});
try {
  reknit('up', '--detach', '-f', 'reknit.yaml');
  await takePictures(browser);
} finally {
  await browser.close();
  reknit('down');
  rmSync(scratch, { recursive: true, force: true });
}
