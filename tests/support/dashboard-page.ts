// The dashboard of a real cluster in a real browser.
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { accessibilityProblems, openPage } from './browser.js';
import type { Workbench } from './reknit-command.js';

export const logInLink = (bench: Workbench, ...flags: readonly string[]): string =>
  bench.json<{ link: string }>('dashboard', ...flags).link;

/** Opens a page for one test, which fails if the page throws, breaks its content security policy, or loads from outside. */
export async function visit(browser: Browser, link: string, options: BrowserContextOptions = {}): Promise<Page> {
  const { page, problems } = await openPage(browser, link, options);
  onTestFinished(async () => {
    await page.close();
    expect(problems).toEqual([]);
  });
  return page;
}

export const card = (page: Page, title: string | RegExp): Locator =>
  page.getByRole('region', { name: title, exact: true }).first();
export const heading = (page: Page, name: string | RegExp): Locator => page.getByRole('heading', { level: 1, name });
export const button = (within: Page | Locator, name: string): Locator => within.getByRole('button', { name, exact: true });

export const go = (page: Page, name: string): Promise<void> => page.getByRole('navigation').getByRole('link', { name }).click();

export async function expectAccessible(page: Page): Promise<void> {
  expect(await accessibilityProblems(page)).toEqual([]);
}

/** Presses a button, and then the same in the dialog that it opens. */
export async function confirm(page: Page, name: string): Promise<void> {
  await button(page, name).click();
  await button(page.getByRole('dialog'), name).click();
}
