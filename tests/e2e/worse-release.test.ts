// A release that passes its probes, but is much worse than the one before it, is told to a person and left running.
import { expect } from 'vitest';
import { test } from '../support/apply-site.js';
import { DashboardClient } from '../support/dashboard-client.js';
import { COMMAND_PACE } from '../support/reknit-command.js';

const PATIENCE = { ...COMMAND_PACE, timeout: 120_000 };
const SHOP = `require('http').createServer((_, answer) => setTimeout(() => answer.end(), Number(process.env.DELAY))).listen(process.env.PORT)`;
/** Every release logs one error as it starts, and a harmless line of its own. */
const WORKER = `console.error('Error: the queue has reconnected');
setInterval(() => { try { ({ total: [] })[process.env.FIELD].length; console.log('done by', process.env.NAME) } catch (error) { console.error(error) } }, 250)`;

test('a slow shop and a failing worker are paged once each, and a harmless release is not', { timeout: 400_000 }, async ({
  site,
}) => {
  const worker = (env: object, more = {}) => ({ command: [process.execPath, '-e', WORKER], env, ...more });
  const declare = (DELAY: string, FIELD: string, ofShop = {}) =>
    site.declare(
      {
        shop: {
          ...{ command: [process.execPath, '-e', SHOP], env: { DELAY }, ports: site.port, ...ofShop },
          detect: [{ http: `http://127.0.0.1:${site.port}/` }],
        },
        invoices: worker({ FIELD }),
        harmless: worker({ FIELD: 'total', NAME: FIELD }),
      },
      { pages: [{ command: ['sh', '-c', `cat >> ${site.path('pages')}; echo >> ${site.path('pages')}`] }] },
    );
  const pages = () =>
    site
      .read('pages')
      .split('\n')
      .flatMap((line) => (line === '' ? [] : JSON.parse(line).text))
      .sort();
  const status = async () => JSON.parse((await site.command('status', '--json')).output);
  const unwell = async () => (await status()).conditions.flatMap(({ name, state }) => (state === 'ok' ? [] : name));
  site.write('pages');
  declare('0', 'total');
  await site.command('up', '-d', '-f', 'reknit.yaml');
  await expect
    .poll(async () => Math.min(...(await status()).instances.map(({ uptimeMs }) => uptimeMs)), PATIENCE)
    .toBeGreaterThan(17_000);

  declare('2000', 'amount');
  const applied = await site.command('apply');
  expect([applied.code, applied.output]).toEqual([0, expect.stringMatching(/warning: shop: it is worse since revision 2/)]);
  expect(applied.output).not.toMatch(/warning: harmless/);
  await expect.poll(pages, PATIENCE).toEqual([
    // Its lost successes may be noticed before the comparison has lasted, and that page names the revision in another row.
    expect.stringMatching(/^invoices (?=.*revision 2 \(env.FIELD\)).*\nlog +.*TypeError.*reknit rollback/s),
    expect.stringMatching(
      /^shop .*revision 2 \(env.DELAY\)\n.*its probe takes [\d.]+ s, and took \d+ ms before.*reknit rollback/s,
    ),
  ]);
  expect((await status()).instances.map(({ restarts }) => restarts)).toEqual([1, 1, 1]);
  const dashboard = new DashboardClient(JSON.parse((await site.command('dashboard', '--json')).output));
  const figures = expect.objectContaining({ summary: expect.stringMatching(/takes [\d.]+ s, and took \d+ ms before/) });
  expect((await dashboard.ask('GET /api/component', { name: 'shop' })).revisions[0]?.regressions).toContainEqual(figures);

  declare('2000', 'total', { rollout: { compare: false } });
  expect(await site.command('apply')).toMatchObject({ code: 0 });
  await expect.poll(unwell, PATIENCE).toEqual([]);
  expect(pages().filter((text) => text.includes('harmless'))).toEqual([]);
});
