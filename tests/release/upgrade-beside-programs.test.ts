// One command upgrades a single machine, while its programs serve.
import { execFileSync } from 'node:child_process';
import { newestLevel } from '@reknit/base';
import { createClient } from '@reknit/client';
import { describe, expect } from 'vitest';
import { test } from '../support/apply-site.js';
import { underLoad } from '../support/http-load.js';
import { OPEN_REDIS } from '../support/redis-choices.js';
import { COMMAND_PACE, type Ended } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';

const OLD = releasedLauncher(LAST_RELEASE);

async function succeeded(command: Promise<Ended>): Promise<string> {
  const { code, output, errors } = await command;
  expect(code, output + errors).toBe(0);
  return output;
}

describe.skipIf(OLD === undefined)('from the last release', { timeout: 600_000 }, () => {
  test.for([1, 3])('upgrade restarts each member of %i, and neither app nor database', async (nodes, { site }) => {
    const [redisPort, clientPort] = [site.port + 3, site.port + 6];
    const cache = { ...OPEN_REDIS, data: 'var/cache', ports: redisPort };
    const redis = (...words: string[]): string => `${execFileSync('redis-cli', ['-p', `${redisPort}`, ...words])}`.trim();
    const cluster = { nodes, clientPort };
    site.declare({ web: site.web('v1'), cache }, { cluster });
    await succeeded(site.startScript(OLD!, 'up', '-d', '-f', 'reknit.yaml').ended());
    await expect.poll(() => redis('set', 'kept', 'yes'), COMMAND_PACE).toBe('OK');
    await using client = createClient({ endpoints: `127.0.0.1:${clientPort}`, timeoutMs: 60_000 });
    await client.put('kept', 'yes');
    const pids = (): readonly number[] => site.status().instances.map(({ pid }) => pid);
    const before = pids();

    const { failures } = await underLoad(`http://127.0.0.1:${site.port}/`, 'new', async () => {
      expect((await succeeded(site.command('upgrade'))).match(/restarting the member/g)).toHaveLength(nodes);
    });
    expect([failures, site.processes(`/${LAST_RELEASE}/`)]).toEqual([[], []]);
    const level = async (): Promise<number> =>
      (await (await fetch(`http://127.0.0.1:${clientPort}/version`)).json()).reknit.level;
    await expect.poll(level, COMMAND_PACE).toBe(newestLevel());
    expect(await succeeded(site.command('upgrade'))).not.toMatch(/replacing|restarting/);
    expect([pids(), redis('getset', 'kept', 'still'), await client.get('kept')]).toEqual([before, 'yes', 'yes']);
  });
});
