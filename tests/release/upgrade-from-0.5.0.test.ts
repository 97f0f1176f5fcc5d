// What came with level 9: the upgrade of a single machine by one command, and the fields that a fleet refuses until it is upgraded.

import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { newestLevel } from '@reknit/base';
import { createClient } from '@reknit/client';
import { describe, expect } from 'vitest';
import { testMixedBackup } from '../scenarios/mixed-backup.js';
import { testSideBySide, testUpgradeOfMachines } from '../scenarios/rolling-upgrade.js';
import { test } from '../support/apply-site.js';
import { underLoad } from '../support/http-load.js';
import { OPEN_REDIS } from '../support/redis-choices.js';
import { COMMAND_PACE, type Ended, LAUNCHER } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { RELEASES } from '../support/releases.js';

const OLD = releasedLauncher(RELEASES['0.5.0']);

async function succeeded(command: Promise<Ended>): Promise<string> {
  const { code, output, errors } = await command;
  expect(code, output + errors).toBe(0);
  return output;
}

describe.skipIf(OLD === undefined)('from 0.5.0', { timeout: 600_000 }, () => {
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
    expect([failures, site.processes('/tmp/released/')]).toEqual([[], []]);
    const level = async (): Promise<number> =>
      (await (await fetch(`http://127.0.0.1:${clientPort}/version`)).json()).reknit.level;
    await expect.poll(level, COMMAND_PACE).toBe(newestLevel());
    expect(await succeeded(site.command('upgrade'))).not.toMatch(/replacing|restarting/);
    expect([pids(), redis('getset', 'kept', 'still'), await client.get('kept')]).toEqual([before, 'yes', 'yes']);
    expect(await site.apply({ web: site.web('v1', { proxy: site.port + 2 }), cache }, { cluster })).toMatchObject({ code: 0 });
  });

  test('a fleet refuses proxy: and databases: until its upgrade is finished', async ({ site }) => {
    chmodSync(site.directory, 0o755);
    const fleet = { ...site.section(['a', 'b'], site.port + 3), store: `127.0.0.1:${site.port + 10}` };
    const web = site.web('v1', { hosts: ['a'], instances: 1 });
    const env = { POSTGRES_PASSWORD: 'first-secret', REPLICATION_PASSWORD: 'second-secret', SHOP_PASSWORD: 'third-secret' };
    const db = { driver: 'postgres', hosts: ['a'], user: 'postgres', data: 'db', ports: site.port + 5, env, databases: ['shop'] };
    const proxied = { ...web, proxy: site.port + 2 };
    const apply = (components: object): Promise<Ended> => {
      site.write('next.yaml', { fleet, components });
      return site.on('a', 'apply', '-f', 'next.yaml');
    };
    site.declare({ web }, { fleet });
    await site.startStore(site.port + 10);
    await site.startHosts(['a', 'b'], OLD);
    for (const host of ['a', 'b']) {
      await site.restartHost(host, LAUNCHER);
      expect((await apply({ web: proxied })).errors).toMatch(/web has a +proxy:.*reknit upgrade finish/s);
      expect((await apply({ web, db })).errors).toMatch(/db declares databases.*reknit upgrade finish/s);
      expect(site.proxies()).toEqual([]);
    }
    await succeeded(site.on('a', 'upgrade', 'finish'));
    await succeeded(apply({ web: proxied, db }));
    expect(site.proxies()).toHaveLength(1);
  });
});

// The gate runs these scenarios with the last release.
await testSideBySide(RELEASES['0.5.0']);
testUpgradeOfMachines(RELEASES['0.5.0']);
testMixedBackup(RELEASES['0.5.0']);
