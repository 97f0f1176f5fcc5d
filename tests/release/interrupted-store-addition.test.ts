// `reknit apply` is killed again and again while it adds a store to a running machine, each time one step later.

import { execFileSync } from 'node:child_process';
import { attempt } from '@reknit/base';
import { readLayout } from '@reknit/operations/cluster';
import { expect } from 'vitest';
import { test } from '../support/apply-site.js';
import { OPEN_REDIS } from '../support/redis-choices.js';
import { COMMAND_PACE } from '../support/reknit-command.js';

test('an interrupted addition of a store restarts no program, and apply finishes it', { timeout: 900_000 }, async ({ site }) => {
  const port = site.port + 3;
  const redis = (...words: string[]): string => `${execFileSync('redis-cli', ['-p', `${port}`, ...words])}`.trim();
  const isMarked = (): boolean => readLayout(site.path('.reknit'))?.isBeingAdded === true;
  const components = { web: site.web('v1'), cache: { ...OPEN_REDIS, data: 'var/cache', ports: port } };
  site.declare({ web: components.web });
  expect(await site.command('up', '-d', '-f', 'reknit.yaml')).toMatchObject({ code: 0 });
  const served = await site.served();

  for (const [at, more] of [{}, { cluster: { nodes: 2, clientPort: site.port + 10 } }].entries()) {
    site.declare(components, more);
    const agent = site.agent();
    const hasSuccessor = (): boolean => site.processes('main.js agent --config ').some((pid) => pid !== agent);
    const isReplaced = (): boolean => (attempt(() => site.agent()) ?? agent) !== agent;
    for (const hasReached of [isMarked, hasSuccessor]) {
      const apply = site.start('apply');
      await expect.poll(hasReached, { interval: 20 }).toBe(true);
      await apply.kill();
      expect([isMarked(), await site.served()]).toEqual([true, served]);
    }
    await expect.poll(isReplaced).toBe(true);
    expect(await site.change('apply')).toMatchObject({ code: 0 });
    await expect.poll(() => site.command('status'), COMMAND_PACE).toMatchObject({ code: 0 });
    expect([isMarked(), site.status().members.length, redis('incr', 'additions')]).toEqual([false, at + 1, `${at + 1}`]);
    expect(await site.served()).toEqual(served);
  }
});
