// What `up -d` leaves behind, and what that does for the agent, on real processes.
import { readFileSync } from 'node:fs';
import { describe } from 'vitest';
import { childrenOf, readProcFile } from '../../packages/drivers/linux/src/processes/proc-table.js';
import { type ApplySite, test } from '../support/apply-site.js';

const detach = (site: ApplySite) => site.command('up', '-d', '-f', 'reknit.yaml', '--data', site.path('.reknit'));
const keepers = (site: ApplySite): readonly number[] => site.processes('keeper of reknit up');
const agents = (site: ApplySite): readonly number[] => site.processes(' agent --config ');
const parentOf = (pid: number): number => Number(/^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);

describe.concurrent('after up -d', () => {
  test('every agent that dies or hangs is replaced, and programs keep their environment', async ({ site, expect }) => {
    Object.assign(site.environment, { REKNIT_WATCHDOG: '2', 'odd.name': 'kept' });
    const dump = "fs.writeFileSync('environment', JSON.stringify(process.env)); setInterval(() => {}, 1e6)";
    site.declare({ web: site.web('v1') });
    await detach(site);
    const served = await site.served();
    const replace = async (signal: NodeJS.Signals): Promise<void> => {
      const agent = site.agent();
      process.kill(agent, signal);
      await expect.poll(() => site.agent()).not.toBe(agent);
      await expect.poll(() => [agents(site), keepers(site).map(parentOf)]).toEqual([[site.agent()], [site.agent()]]);
    };
    for (const signal of ['SIGKILL', 'SIGSTOP', 'SIGTERM'] as const) await replace(signal);
    // A command that has attached competes with the keeper.
    const attached = site.start('up', '-f', 'reknit.yaml', '--data', site.path('.reknit'));
    await attached.said(/was running already/);
    await replace('SIGKILL');
    await attached.said(/the agent is back/);
    expect(await site.served()).toEqual(served);

    site.declare({ dump: { driver: 'process', command: [process.execPath, '-e', dump], verify: [{ soak: '100ms' }] } });
    await site.command('apply', '-f', 'reknit.yaml', '--confirm', 'web');
    const environment = (): string => readFileSync(site.path('environment'), 'utf8');
    await expect.poll(environment).toContain('"odd.name":"kept"');
    expect(environment()).not.toMatch(/REKNIT_KEEPER|REKNIT_WATCHDOG/);
    await site.command('down');
    await expect.poll(() => site.processes()).toEqual([]);
  });

  test('agents that keep dying are started after a pause', async ({ site, expect }) => {
    site.declare({ web: site.web('v1') });
    await detach(site);
    const killUntilPause = (): boolean => {
      const [keeper] = keepers(site);
      if (keeper === undefined) return false;
      if (parentOf(keeper) === site.agent()) process.kill(site.agent(), 'SIGKILL');
      return childrenOf({ pid: keeper, startTime: 0 }).some(({ pid }) => readProcFile(pid, 'comm') === 'sleep\n');
    };
    await expect.poll(killUntilPause, { interval: 250 }).toBe(true);
    await expect.poll(() => keepers(site).map(parentOf).includes(site.agent())).toBe(true);
    await site.command('down');
  });

  test.for(['alone', 'and the agent'])('SIGTERM to the keeper %s stops everything', async (whom, { site, expect }) => {
    site.declare({ web: site.web('v1') });
    await detach(site);
    for (const pid of [...keepers(site), ...(whom === 'alone' ? [] : agents(site))]) process.kill(pid, 'SIGTERM');
    await expect.poll(() => site.processes()).toEqual([]);
  });

  test('programs outlive a killed keeper, and an agent that cannot start', async ({ site, expect }) => {
    site.declare({ web: site.web('v1') });
    await detach(site);
    const served = await site.served();
    process.kill(keepers(site)[0]!, 'SIGKILL');
    process.kill(site.agent(), 'SIGTERM');
    await expect.poll(() => [...keepers(site), ...agents(site)]).toEqual([]);

    await detach(site);
    site.write('.reknit/agent/config.json', '{');
    process.kill(site.agent(), 'SIGKILL');
    await expect.poll(() => readFileSync(site.path('.reknit/agent/agent.log'), 'utf8')).toContain('reknit agent: ');
    await expect.poll(() => [...keepers(site), ...agents(site)]).toEqual([]);
    expect(await site.served()).toEqual(served);
  });

  test('the agent has loaded no member, command, dashboard or metrics', async ({ site, expect }) => {
    // A debugger is told of every script that was parsed.
    site.write(
      'list.cjs',
      `process.on('SIGUSR2', () => {
        const [session, urls] = [new (require('inspector').Session)(), []];
        session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url)).connect();
        session.post('Debugger.enable');
        session.disconnect();
        require('fs').writeFileSync(__dirname + '/loaded', [...urls, 'end'].join('\\n'));
      });`,
    );
    site.environment.NODE_OPTIONS = `--require ${site.path('list.cjs')}`;
    const loaded = async (): Promise<string> => {
      site.write('loaded', '');
      process.kill(site.agent(), 'SIGUSR2');
      await expect.poll(() => readFileSync(site.path('loaded'), 'utf8')).toMatch(/end$/);
      return readFileSync(site.path('loaded'), 'utf8');
    };
    site.declare({ web: site.web('v1') });
    await detach(site);
    await site.command('restart', 'web');
    expect(await loaded()).not.toMatch(/\/(agent-metrics|traces|lmdb|undici)\b|packed\/(member|program|dashboard|tasks)/);
    const { metricsUrl } = JSON.parse(readFileSync(site.path('.reknit/agent/agent.json'), 'utf8'));
    expect(await (await fetch(metricsUrl)).text()).toContain('reknit_incidents_total{subject="web-1"');
    expect(await loaded()).toContain('/agent-metrics');
  });
});
