// A real Chromium for the tests of the dashboard and the lab. `CHROMIUM` names its program, if it is not Debian's.
import { existsSync } from 'node:fs';
import axe from 'axe-core';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';

/** This ends what hangs, and says nothing about speed. */
const WAIT_MS_MAX = 90_000;

export function launchBrowser(): Promise<Browser> {
  const executablePath = process.env.CHROMIUM ?? '/usr/bin/chromium';
  if (!existsSync(executablePath)) throw new Error(`${executablePath} does not exist; install Chromium, or set CHROMIUM`);
  return chromium.launch({ executablePath, args: ['--disable-gpu'] });
}

export interface WatchedPage {
  readonly page: Page;
  /** Uncaught errors, violations of the content security policy, dialogs, and requests to other origins. */
  readonly problems: readonly string[];
}

/** Opens `url` with cookies and storage of its own. */
export async function openPage(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<WatchedPage> {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, locale: 'en-US', ...options });
  const problems: string[] = [];
  page.setDefaultTimeout(WAIT_MS_MAX);
  page.on('pageerror', (error) => problems.push(`uncaught: ${error.message}`));
  page.on('console', (message) => {
    if (message.text().includes('Content Security Policy')) problems.push(message.text());
  });
  page.on('dialog', (dialog) => {
    problems.push(`dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  page.on('request', (request) => {
    if (new URL(request.url()).origin !== new URL(url).origin) problems.push(`request to ${request.url()}`);
  });
  await page.goto(url);
  return { page, problems };
}

/** What axe finds serious or critical on the page as it is now, one line for each element. */
export async function accessibilityProblems(page: Page): Promise<string[]> {
  // Unlike a script element, `evaluate` is not subject to the page's content security policy.
  if (await page.evaluate('typeof axe === "undefined"')) await page.evaluate(axe.source);
  const { violations } = await page.evaluate<axe.AxeResults>('axe.run({ resultTypes: ["violations"], preload: false })');
  return violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .flatMap(({ id, nodes }) => nodes.map(({ html, failureSummary }) => `${id}: ${html}: ${failureSummary}`));
}
