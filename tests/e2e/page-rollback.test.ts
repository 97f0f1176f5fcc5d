// The dashboard's "Roll back" in Chromium, and the same plan on the command line.
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { launchBrowser } from '../support/browser.js';
import { button, card, expectAccessible, go, logInLink, visit } from '../support/dashboard-page.js';
import { Workbench } from '../support/reknit-command.js';

const bench = new Workbench();
afterAll(() => bench.close());

function declare(version: string, mode: string): void {
  const web = { command: ['sleep', '600'], env: { VERSION: version }, verify: [{ soak: '200ms' }], recover: { mode } };
  bench.write('reknit.yaml', { data: 'c', components: { web } });
}

async function deploy(version: string): Promise<void> {
  declare(version, 'passive');
  expect(await bench.command('apply', '-f', 'reknit.yaml')).toMatchObject({ code: 0 });
}

test('a rollback shows its plan in both languages, and only the plan that was shown is carried out', async () => {
  declare('1', 'active');
  await bench.start('up', '-f', 'reknit.yaml').said(/Ctrl-C/);
  await deploy('2');
  expect((await bench.command('rollback', '--dry-run')).output).toMatch(
    /web: recover.mode from passive to active.*step 1 +web-1: restarting.*web loses {2}mode: passive/s,
  );
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const link = logInLink(bench);

  const chinese = await visit(browser, link, { locale: 'zh-CN' });
  await go(chinese, 'web');
  await button(chinese, '回滚').click();
  for (const text of ['web 将失去 mode: passive', '重启 web-1']) await chinese.getByRole('dialog').getByText(text).waitFor();

  const page = await visit(browser, link);
  await go(page, 'web');
  const ask = async (): Promise<void> => {
    await button(card(page, 'Revisions'), 'Roll back').last().click();
    for (const text of ['web loses mode: passive', 'recover.mode passive → active', 'Restart web-1'])
      await page.getByRole('dialog').getByText(text).waitFor();
  };
  await ask();
  await expectAccessible(page);
  await deploy('3');
  await button(page.getByRole('dialog'), 'Roll back').click();
  await page.getByText('no longer the one that was confirmed').first().waitFor();
  expect(bench.json('history')).toMatchObject({ current: 3 });

  await ask();
  await button(page.getByRole('dialog'), 'Roll back').click();
  await page.getByRole('status').getByText('the rollback is complete').waitFor();
  expect(bench.json('rollback', '3', '--dry-run')).toMatchObject({
    revision: 4,
    steps: [],
    plan: {
      settings: [{ field: 'recover.mode', from: 'active', to: 'passive' }],
      steps: [{ action: 'restart', subject: 'web-1' }],
    },
  });
});
