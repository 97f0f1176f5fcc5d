// The agent on a machine that takes away what it relies on: parts of /proc, its Node.js, its keeper, flock and cgroups.

import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { describe } from 'vitest';
import { entryOf } from '../../packages/drivers/linux/src/processes/proc-table.js';
import { type ApplySite, test } from '../support/apply-site.js';
import { OWN_REDIS } from '../support/redis-choices.js';
import { COMMAND_PACE, LAUNCHER, type Running } from '../support/reknit-command.js';
import { PASSWORD, send } from '../support/sentinel-site.js';

const UP = ['up', '-f', 'reknit.yaml'];
const status = async (site: ApplySite): Promise<string> => (await site.command('status')).output;
const keepers = (site: ApplySite): readonly number[] => site.processes('keeper of reknit up');

/** Runs the command in a mount namespace of its own. */
const afterMount = (site: ApplySite, mount: string, ...words: readonly string[]): Running =>
  site.startProgram('unshare', '--mount', 'sh', '-ec', `mount ${mount}; exec "$@"`, 'sh', process.execPath, LAUNCHER, ...words);

function declareRedis(site: ApplySite): void {
  site.write('db.env', `REDIS_PASSWORD=${PASSWORD}\n`);
  const db = { ...OWN_REDIS, instances: 2, ports: site.port + 2, data: `var/\${subject}`, envFile: 'db.env' };
  site.declare({ db: { ...db, replication: { proxy: site.port + 4 } } }, { cluster: { nodes: 1, clientPort: site.port } });
}

describe.concurrent('the agent', () => {
  test('has its primary fenced when it freezes without /proc/uptime', async ({ site, expect }) => {
    declareRedis(site);
    site.environment.REKNIT_WATCHDOG = 'off';
    afterMount(site, '-t proc -o subset=pid proc /proc', ...UP);
    await expect.poll(() => send(site.port + 4, 'SET', 'a', '1'), COMMAND_PACE).toBe('OK');
    const primary = Number(/process_id:(\d+)/.exec(String(await send(site.port + 4, 'INFO', 'server')))![1]);
    process.kill(site.agent(), 'SIGSTOP');
    await expect.poll(() => entryOf(primary)).toBeUndefined();
    process.kill(site.agent(), 'SIGCONT');
    await site.command('down');
  });

  test('promotes nothing until its fencing watchdog works, and upgrade warns of that', async ({ site, expect }) => {
    declareRedis(site);
    site.write('uptime', '1000.50 0.00\n');
    const frozenClock = '--bind uptime /proc/uptime';
    afterMount(site, frozenClock, ...UP);
    await expect.poll(() => status(site), COMMAND_PACE).toMatch(/degraded +the agent on .*did not kill a test process/);
    expect((await afterMount(site, frozenClock, 'upgrade').ended()).output).toContain('will promote no database');
    const checked = await afterMount(site, frozenClock, 'upgrade', '--check').ended();
    expect(checked).toMatchObject({ code: 1, errors: expect.stringContaining('will promote no database') });
    for (const port of [site.port + 2, site.port + 3]) expect(await send(port, 'SET', 'a', '1').catch(String)).not.toBe('OK');
    site.write('uptime', '');
    await expect.poll(() => status(site), COMMAND_PACE).toMatch(/^ *healthy/m);
    await site.command('down');
  });

  test('is replaced, and starts its member, after its Node.js was removed', async ({ site, expect }) => {
    site.declare({ web: site.web('v1') }, { cluster: { nodes: 1, clientPort: site.port + 4 } });
    site.environment.REKNIT_WATCHDOG = '2';
    copyFileSync(process.execPath, site.path('old-node'));
    await site.startProgram(site.path('old-node'), LAUNCHER, ...UP, '-d').ended();
    const served = await site.served();
    rmSync(site.path('old-node'));
    for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
      const agent = site.agent();
      process.kill(agent, signal);
      await expect.poll(() => site.agent()).not.toBe(agent);
      expect(await status(site)).toContain('old-node, was removed');
    }
    expect(await site.command('restart', 'n1', '--force')).toMatchObject({ code: 0 });
    expect(await site.served()).toEqual(served);
    await site.command('down');
  });

  test('replaces a killed keeper, and then stays away after SIGTERM', async ({ site, expect }) => {
    site.declare({ web: site.web('v1') });
    await site.command(...UP, '-d');
    const [keeper] = keepers(site);
    process.kill(keeper!, 'SIGKILL');
    await expect.poll(() => keepers(site).filter((pid) => pid !== keeper)).toHaveLength(1);
    expect(site.read('.reknit/agent/agent.log')).toContain('was killed by SIGKILL');
    process.kill(site.agent(), 'SIGTERM');
    await expect.poll(() => [...keepers(site), ...site.processes(' agent --config ')]).toEqual([]);
  });

  test('warns in up and status if flock does not work', async ({ site, expect }) => {
    mkdirSync(site.path('bin'));
    writeFileSync(site.path('bin/flock'), '#!/bin/sh\nexit 127', { mode: 0o755 });
    site.environment.PATH = `${site.path('bin')}:${process.env.PATH}`;
    site.declare({ web: site.web('v1') });
    const warned = { code: 0, output: expect.stringMatching(/warning.*install flock/) };
    expect(await site.command(...UP, '-d')).toMatchObject(warned);
    expect(await site.command('status')).toMatchObject(warned);
    await site.command('down');
  });

  test('restarts a program above limits.memory gracefully without a cgroup, but not a volatile one', async ({ site, expect }) => {
    site.environment.REKNIT_CGROUPS = 'off';
    const script = `const [, name] = process.argv;
      globalThis.kept = fs.existsSync(name) || Buffer.alloc(8e7, 1);
      process.on('SIGTERM', () => process.exit(fs.writeFileSync(name, 'stopped\\n')));
      setInterval(() => {}, 1e6)`;
    const hog = {
      driver: 'process',
      command: [process.execPath, '-e', script, `\${subject}`],
      limits: { memory: '60MB' },
      verify: [{ soak: '100ms' }],
    };
    site.declare({ worker: hog, cache: { ...hog, state: 'volatile' } });
    await (await site.begin()).said(/worker-1.*limits\.memory\)/);
    await expect.poll(() => site.lines('worker-1')).toEqual(['stopped']);
    await expect.poll(() => status(site), COMMAND_PACE).toMatch(/degraded +cache: .*above its limits.memory/);
    expect(site.lines('cache-1')).toEqual([]);
  });
});
