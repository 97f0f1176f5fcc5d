// What the person on call gets: a page, the incident in ten lines, a command that works, and word of the end.
import { rmSync } from 'node:fs';
import { hostname } from 'node:os';
import type { HumanPage } from '@reknit/model';
import { expect, test } from 'vitest';
import { selfSigned } from '../../packages/drivers/programs/test/support/certificate.js';
import { freePortBlock } from '../support/ports.js';
import { useBench } from '../support/reknit-command.js';

const SLOW_SERVER = `require('https')
  .createServer(${JSON.stringify(selfSigned('localhost'))}, (_, response) => setTimeout(() => response.end(), 600))
  .listen(process.env.PORT, '127.0.0.1');`;
const PATIENT = { timeout: 60_000 };

test('a page leads to the command that mends a program, beside a slow one that is left alone', { timeout: 300_000 }, async () => {
  const bench = useBench();
  const pages = (file: string): readonly HumanPage[] => bench.lines(file).map((line) => JSON.parse(line));
  const into = (file: string): readonly string[] => ['sh', '-c', '{ cat; echo; } >> "$0"', bench.path(file)];
  const port = await freePortBlock();
  const file = {
    pages: [{ command: into('alarms'), resolved: false }, { command: into('outages') }, { command: into('all'), resolved: true }],
    components: {
      web: {
        driver: 'process',
        command: [process.execPath, bench.path('web.cjs')],
        ports: port,
        detect: [{ http: `https://127.0.0.1:${port}/` }],
      },
      cache: {
        driver: 'process',
        command: ['sh', '-c', 'while [ -e app.conf ]; do sleep 0.1; done; echo "app.conf not found"; exit 1'],
        state: 'volatile',
        recover: { budget: '1 per 10m' },
      },
    },
  };
  bench.write('reknit.yaml', file);
  bench.write('web.cjs', SLOW_SERVER);
  bench.write('app.conf');
  const running = await bench.begin();

  rmSync(bench.path('app.conf'));
  await expect.poll(() => pages('all').length, PATIENT).toBe(1);
  const page = pages('all')[0]!;
  expect(page).toMatchObject({ host: hostname(), lastWords: 'app.conf not found', next: 'reknit restart cache-1' });
  expect(page).toMatchObject({ outage: true, conditions: expect.arrayContaining([expect.stringContaining('cache')]) });
  expect(page).not.toHaveProperty('held');
  const story = bench.run('incident', page.incident).output.trim();
  expect(story.replace(/^ {2}Cause .*\n(?: {4}.*\n)*/m, '').split('\n').length, story).toBeLessThanOrEqual(10);
  expect(story).toMatch(/log +app.conf not found.*May lose +all data of cache-1.*Now .*Next +reknit restart cache-1$/s);
  expect(bench.run('incident', page.incident, '--evidence').output).toContain('ruled out');

  bench.write('app.conf');
  expect(bench.run('restart', 'cache-1')).toMatchObject({ code: 0 });
  await expect.poll(() => pages('all'), PATIENT).toMatchObject([page, { incident: page.incident, resolved: true }]);
  expect(pages('alarms')).toEqual([page]);
  expect(pages('outages')).toEqual(pages('all'));

  await running.said(/web-1 +is slow/);
  expect(bench.run('status').output).toMatch(/web-1 +\d+ +running, slow/);
  expect(bench.run('incidents').output).not.toContain('web-1');
});
