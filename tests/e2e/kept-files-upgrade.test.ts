// The last release records no files. `reknit upgrade` names what will stay, and its controller respects what a new agent records.
import { expect, onTestFinished, test } from 'vitest';
import { PATIENCE, SLEEPER } from '../support/changing-fleet.js';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { LAUNCHER } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';

const OLD = releasedLauncher(LAST_RELEASE);
const HOSTS = ['a', 'b', 'c'];

interface Instance {
  readonly name: string;
  readonly pid: number | null;
  readonly files?: { readonly kind: string };
}

test.runIf(OLD !== undefined)(
  'an upgrade names an instance with files, which older agents then leave on its lost host',
  { timeout: 300_000 },
  async () => {
    const fleet = new Fleet();
    onTestFinished(() => fleet.close());
    const port = await freePortBlock(30);
    const onA = { ...SLEEPER, whenCutOff: 'run' };
    fleet.write('reknit.yaml', {
      fleet: fleet.section(HOSTS, port + 20),
      cluster: { nodes: 'per-host', clientPort: port },
      components: { db: { ...onA, command: ['sh', '-c', 'sleep 3600 3<>shop.db & wait'] }, web: onA },
    });
    const instancesOn = async (host: string): Promise<readonly Instance[]> =>
      JSON.parse((await fleet.on(host, 'status', '--json')).output).instances;
    const runningOn = async (...hosts: readonly string[]): Promise<readonly string[]> =>
      (await Promise.all(hosts.map(instancesOn))).flat().flatMap(({ name, pid }) => (pid === null ? [] : name));
    await fleet.startHosts(HOSTS, OLD);
    await expect.poll(() => runningOn('a'), PATIENCE).toEqual(['db-1', 'web-1']);

    const { errors } = await fleet.command('upgrade', '--data', 'a');
    expect(errors).toMatch(/db-1 stays on a, .*\/shop\.db/);
    expect(errors).not.toContain('web-1');

    await fleet.stopAgent('a');
    await fleet.startHost('a', LAUNCHER);
    await expect.poll(async () => (await instancesOn('a')).map(({ files }) => files?.kind), PATIENCE).toEqual(['seen', 'none']);
    await expect.poll(async () => (await fleet.command('upgrade', '--data', 'a')).code, PATIENCE).toBe(0);
    await fleet.loseHost('a', ...(await instancesOn('a')).map(({ pid }) => pid!));
    await expect.poll(() => runningOn('b', 'c'), PATIENCE).toEqual(['web-1']);
    expect((await fleet.on('b', 'why', 'db-1')).output).toContain('reknit resume db-1');
  },
);
