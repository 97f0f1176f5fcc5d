// What runs after a fall-back or a rollback, and after the next start, with production agents in virtual time.
import { readFileSync, writeFileSync } from 'node:fs';
import { agentConfigPath } from '@reknit/host/agent';
import { listRevisions, rollBack, scaleComponent } from '@reknit/operations/apply';
import { expect, test } from 'vitest';
import { digestOf } from '../../packages/drivers/kinds/src/run-settings.js';
import { keep } from '../../packages/drivers/linux/src/files/state-file.js';
import { inFleet, type VirtualFleet, web } from '../support/virtual-fleet.js';

const ALONE = { hosts: ['a'], store: 'members' } as const;

const both = (version: string) => ({ ...web(version), orders: web(version, { ports: 1101, instances: 1 }).web! });
const declared = (fleet: VirtualFleet): string[] =>
  fleet.configOf('a').components!.map(({ name, env }) => `${name} ${env.VERSION}`);
const problems = async ({ world }: VirtualFleet, host: 'a' | 'b' = 'a'): Promise<string> =>
  (await world.status(host)).conditions!.flatMap(({ id, state }) => (state === 'ok' ? [] : id)).join();

async function startWith(fleet: VirtualFleet, components: Record<string, object>, whileDown?: () => void): Promise<void> {
  await fleet.world.apply({ kind: 'stop-host', host: 'a' });
  fleet.write('reknit.yaml', components);
  whileDown?.();
  await fleet.world.apply({ kind: 'start-hosts', hosts: ['a'] });
}

function setWeb({ world }: VirtualFleet, how: 'crash' | 'sound'): void {
  for (const subject of ['web-1', 'web-2']) world.machineOn('a').setProgram(subject, how);
}

const alone = (first: Record<string, object>, scenario: (fleet: VirtualFleet) => Promise<void>) => () =>
  inFleet(first, scenario, ALONE);

test(
  'a changed program that fails for a few seconds does not fall back',
  alone(web('v1'), async (fleet) => {
    await startWith(fleet, web('v2'), () => setWeb(fleet, 'crash'));
    await fleet.world.wait(7000);
    setWeb(fleet, 'sound');
    await fleet.settled();
    expect(await fleet.versions()).toEqual(['v2', 'v2']);
  }),
);

test(
  'a fall-back is a paged revision of the failing program, outlasts a start, and ends with an apply',
  alone(both('v1'), async (fleet) => {
    await startWith(fleet, both('v2'), () => setWeb(fleet, 'crash'));
    await fleet.until(() => fleet.revisions[0] === 3);
    setWeb(fleet, 'sound');
    await fleet.until(async () => (await problems(fleet)) === 'revision/web', 1000);
    expect([declared(fleet), await fleet.versions()]).toEqual([
      ['web v1', 'orders v2'],
      ['v1', 'v1'],
    ]);
    expect(listRevisions(fleet.world.pathOf('a')).revisions.slice(1)).toMatchObject([
      { outcome: 'failed' },
      { by: 'the agent', outcome: 'applied', undoes: 2, changes: [{ component: 'web', causes: ['env.VERSION'] }] },
    ]);
    expect(JSON.stringify(fleet.world.pages())).toContain('revision/web');
    await startWith(fleet, both('v2'));
    await fleet.until(async () => (await problems(fleet)) === 'revision/web', 1000);
    expect([fleet.revisions, await fleet.versions()]).toEqual([[3], ['v1', 'v1']]);
    await fleet.apply(both('v2'));
    await fleet.settled();
    expect(await fleet.versions()).toEqual(['v2', 'v2']);
  }),
);

test('every host reports a fall-back until the file is corrected, also after another failed try', () => {
  const onA = (version: string) => web(version, { hosts: ['a'] });
  return inFleet(onA('v1'), async (fleet) => {
    await startWith(fleet, onA('crash'));
    await fleet.until(async () => /^revision.*web$/.test(await problems(fleet, 'b')), 1000);
    expect((await fleet.apply(onA('crash'))).rollout?.phase).toBe('restored');
    await fleet.until(async () => /^revision.*web$/.test(await problems(fleet, 'b')), 1000);
    expect((await fleet.apply(onA('v1'))).rollout).toMatchObject({ phase: 'applied', steps: [] });
    await fleet.settled();
  });
});

test('a database does not fall back', () =>
  inFleet(
    undefined,
    async (fleet) => {
      await startWith(fleet, { db: { ...fleet.usual.db, env: { VERSION: 'crash' } } });
      await fleet.world.wait(40_000);
      expect([declared(fleet), fleet.world.machineOn('a').serving]).toEqual([['db crash'], []]);
    },
    { ...ALONE, workload: 'redis' },
  ));

test(
  'a rollback outlasts starts with the untouched file, and edits of other components',
  alone(web('v1'), async (fleet) => {
    await fleet.apply(both('v2'));
    await fleet.run((options) => rollBack(undefined, options));
    await fleet.restart('web');
    await fleet.run((options) => scaleComponent('web', 3, options));
    const files = [both('v2'), both('v2'), { ...both('v3'), ...web('v2') }, both('v3'), both('v2')];
    const started: string[] = [];
    for (const file of files) {
      await startWith(fleet, file);
      await fleet.settled();
      started.push(declared(fleet).join());
    }
    expect(started).toEqual(['web v1', 'web v1', 'web v1,orders v3', 'web v3,orders v3', 'web v2,orders v2']);
  }),
);

test(
  'a start does not bring a failed deploy back, although an older agent has not recorded it as withdrawn',
  alone(web('v1'), async (fleet) => {
    await fleet.apply(web('503'));
    const path = agentConfigPath(fleet.world.pathOf('a'));
    const forget = () => writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), withdrawn: undefined }));
    await startWith(fleet, web('503'), forget);
    await fleet.settled();
    expect(await fleet.versions()).toEqual(['v1', 'v1']);
  }),
);

test(
  'the hidden fall-back of an older agent stays in force, and becomes a revision',
  alone(web('v2'), async (fleet) => {
    const { world } = fleet;
    const failed = fleet.configOf('a').components![0]!;
    const sound = { command: failed.command, cwd: failed.cwd, env: { VERSION: 'v1' } };
    const { runtime } = await world.machineOn('a').startCommand();
    const changes = { declared: digestOf(failed), files: {}, sound, isRolledBack: true };
    await startWith(fleet, web('v2'), () => keep(runtime.disk, world.pathOf('a/components/web.changes.json'), changes));
    await fleet.until(async () => (await problems(fleet)) === 'revision/web', 1000);
    expect([fleet.revisions, declared(fleet), await fleet.versions()]).toEqual([[2], ['web v1'], ['v1', 'v1']]);
  }),
);
