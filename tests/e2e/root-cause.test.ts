// One real fault, and every place where an operator meets its cause.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { launchBrowser } from '../support/browser.js';
import { card, expectAccessible, logInLink, visit } from '../support/dashboard-page.js';
import { freePorts } from '../support/ports.js';
import { COMMAND_PACE, expectFailure, useBenchForEach } from '../support/reknit-command.js';

const bench = useBenchForEach();
const PATIENT = { timeout: 90_000 };
const WEB = `require('http').createServer((_, response) => fetch(process.env.PARTNER).then((answer) => answer.text())
  .catch((error) => (console.error(error), (response.statusCode = 500))).then(() => response.end()))
  .listen(process.env.PORT, '127.0.0.1');`;

test('a service that is down is named everywhere, and its caller gets a trial restart', { timeout: 300_000 }, async () => {
  const [port, partnerPort] = await freePorts(2);
  let calls = 0;
  const partner = createServer((_, response) => response.end(`${++calls}`)).listen(partnerPort, '127.0.0.1');
  const stopPartner = (): void => partner.close().closeAllConnections();
  onTestFinished(stopPartner);
  await once(partner, 'listening');
  const address = `127.0.0.1:${partnerPort}`;
  const web = {
    ...{ driver: 'process', command: [process.execPath, bench.path('web.cjs')], ports: port },
    env: { PARTNER: `http://${address}/` },
    detect: [{ http: `http://127.0.0.1:${port}/` }],
  };
  bench.write('web.cjs', WEB);
  bench.write('reknit.yaml', {
    pages: [{ command: ['sh', '-c', '{ cat; echo; } >> "$0"', bench.path('pages')] }],
    components: { web },
  });
  const running = await bench.begin();
  // The plots need a past.
  await expect.poll(() => calls, PATIENT).toBeGreaterThan(12);
  stopPartner();

  await expect.poll(() => bench.lines('pages').length, PATIENT).toBe(1);
  await running.said(/a trial restart has not helped/);
  const page = JSON.parse(bench.lines('pages')[0]!);
  expect(page.rootCause).toMatchObject({ confidence: 'confirmed', summary: expect.stringContaining(address) });
  const { summary, nextStep } = page.rootCause;
  const { id } = bench.incidents().find(({ subject }) => subject === 'web-1')!;
  expect(page.text).toContain(`web is down: ${summary}`);
  expect(page.text).toMatch(/\nlog +.*ECONNREFUSED.*\nprobe +status 5/s);
  for (const words of [['status'], ['why', 'web'], ['incident', id]]) {
    const { output } = await bench.command(...words);
    expect(output.split('\n').slice(0, 3).join()).toContain(summary);
    expect(output).toContain(nextStep);
  }

  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const tab = await visit(browser, logInLink(bench));
  await card(tab, 'State').getByText(summary).first().waitFor();
  await expectAccessible(tab);
  await tab.getByRole('link', { name: /^Reknit cannot repair web-1/ }).click();
  await card(tab, 'Root cause').getByText(summary).first().waitFor();
  await card(tab, 'Root cause')
    .getByText(/^status 5\d\d after/)
    .waitFor();
  await card(tab, 'Private memory').locator('canvas').waitFor();
  await expectAccessible(tab);
  await tab.getByRole('button', { name: '中文' }).click();
  await tab.getByText(/后返回状态码 5/).waitFor();

  process.kill(bench.agent(), 'SIGKILL');
  await running.said(/taking over incident.*adopting it|taking over incident.*found running/s);
  const status = async (): Promise<string> => (await bench.command('status')).output;
  await expect.poll(status, { ...PATIENT, ...COMMAND_PACE }).toContain('unavailable: web is down');
  expect(bench.lines('pages')).toHaveLength(1);

  partner.listen(partnerPort, '127.0.0.1');
  await running.said(/resolved +web-1/);
  expect(bench.incidents().flatMap(({ runs }) => runs)).toMatchObject([{ action: 'restart', outcome: 'failed' }]);
});

test('a failed up and a failed apply name the cause', { timeout: 300_000 }, async () => {
  const [port] = await freePorts(1);
  const declare = (script: string): void => {
    const job = {
      driver: 'process',
      command: [process.execPath, '-e', script],
      ports: port,
      detect: [{ tcp: `127.0.0.1:${port}` }],
    };
    bench.write('reknit.yaml', { components: { job } });
  };
  declare('require("prices")');
  expectFailure(
    await bench.command('up', '-d', '-f', 'reknit.yaml', '--data', 'first'),
    1,
    'job-1 cannot start: the module prices',
  );
  declare('require("net").createServer((socket) => socket.destroy()).listen(process.env.PORT, "127.0.0.1")');
  await bench.begin();
  declare('require("prices")');
  const ended = await bench.command('apply', '-f', 'reknit.yaml');
  expect(ended.code).toBe(1);
  expect(ended.output).toMatch(/job-1 has failed: .*prices.*\n(.*\n)* +to fix /);
});
