// Thirty harmless deploys of the three real stacks, under load, give no page and no warning. The stacks run side by side.
import { spawn } from 'node:child_process';
import { appendFileSync, chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { Machine } from '../release/stacks/machine.js';
import { layOut } from '../release/stacks/scenario.js';
import { installBuild, scratch } from '../scenarios/installed-package.js';
import { underLoad } from '../support/http-load.js';
import { freePortBlock } from '../support/ports.js';

const project = join(scratch, 'project');
const STACKS = ['gitea', 'django', 'node'];
/** A regression is paged 40 s after it has begun. That none is can only be shown by waiting. */
const PAGE_WITHIN_MS = 50_000;
const BASELINE_MS = 15_000;

beforeAll(async () => {
  chmodSync(scratch, 0o755);
  await installBuild(project, 'ioredis@5');
}, 900_000);

async function prepare(stack: string, round: string, deploys: number) {
  const [machine, port] = [new Machine(project, `${stack}-${round}`), await freePortBlock()];
  onTestFinished(() => machine.close());
  const pages = join(machine.home, 'pages');
  layOut(stack, machine.home, port, deploys + 1);
  writeFileSync(pages, '');
  appendFileSync(join(machine.home, 'reknit.yaml'), `pages: [{ command: [sh, -c, "cat >> ${pages}"] }]\n`);
  machine.handToUser();
  await machine.boot();
  return { machine, pages, url: `http://127.0.0.1:${port}/` };
}

function occupyCores(): void {
  const burners = Array.from({ length: availableParallelism() }, () => spawn('sh', ['-c', 'while :; do :; done']));
  onTestFinished(() => void burners.map((each) => each.kill('SIGKILL')));
}

test.each([
  { round: 'quiet', deploys: 3, pauseMs: PAGE_WITHIN_MS },
  { round: 'busy', deploys: 3, pauseMs: PAGE_WITHIN_MS },
  { round: 'hasty', deploys: 4, pauseMs: 0 },
])('$deploys $round deploys of each stack alarm nobody', { timeout: 1_200_000 }, async ({ round, deploys, pauseMs }) => {
  const sites = [];
  for (const stack of STACKS) sites.push(await prepare(stack, round, deploys));
  await Promise.all(sites.map(({ machine }) => machine.succeed('ln -s releases/1 current && reknit up -d -f reknit.yaml')));
  await sleep(BASELINE_MS);
  // The cores become busy only now, so that the time before the first deploy is a strict measure.
  if (round === 'busy') occupyCores();
  const outcomes = sites.map(async ({ machine, pages, url }) => {
    const warnings: string[] = [];
    await underLoad(url, 'kept-alive', async () => {
      for (let release = 2; release <= deploys + 1; release++) {
        const { code, output, errors } = await machine.run(`ln -sfn releases/${release} current && reknit apply`);
        expect(code, output + errors).toBe(0);
        warnings.push(...`${output}${errors}`.split('\n').filter((line) => /warning/i.test(line)));
        await sleep(release > deploys ? PAGE_WITHIN_MS : pauseMs);
      }
    });
    const { comparisons } = JSON.parse(await machine.succeed('cat .reknit/agent/comparisons.json'));
    const { revisions } = JSON.parse(await machine.succeed('reknit history --json'));
    return {
      compared: comparisons['web-1']?.change.revision,
      regressions: revisions.flatMap(({ regressions = [] }) => regressions),
      warnings,
      pages: readFileSync(pages, 'utf8'),
    };
  });
  const calm = { compared: deploys + 1, regressions: [], warnings: [], pages: '' };
  expect(await Promise.all(outcomes)).toEqual(STACKS.map(() => calm));
});
