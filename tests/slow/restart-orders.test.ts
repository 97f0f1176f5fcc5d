// Restarts and the runs of jobs are orders beside the deploys. Production agents carry them out in virtual time.
import { readFileSync, writeFileSync } from 'node:fs';
import { newestLevel } from '@reknit/base';
import { isUnderWay } from '@reknit/host/agent';
import { RunBook } from '@reknit/model';
import { cancelRollout, listRevisions, restartComponent, rollBack } from '@reknit/operations/apply';
import { askAgent } from '@reknit/operations/cluster';
import { describe, expect, test } from 'vitest';
import { inFleet, migrated, type VirtualFleet, web } from '../support/virtual-fleet.js';
import { OPERATOR } from '../truth/virtual/commands.js';
import { HOSTS, type Host, JOB, UNMIGRATED } from '../truth/world.js';

type Components = Parameters<VirtualFleet['apply']>[0];

/** The virtual machines run a program as a job if its name begins like this. */
const [NIGHTLY, HOURLY] = [`${JOB}night`, `${JOB}hour`];
const phaseOf = async (change: ReturnType<VirtualFleet['restart']>) => (await change).rollout?.phase;
const historyOf = ({ world }: VirtualFleet, host: Host = 'a') => listRevisions(world.pathOf(host));
const other = (version: string): Components => ({ other: { ...web(version).web, ports: [2221, 2222, 2223] } });

describe.each([
  ['one machine', { hosts: ['a'], store: 'members' }],
  ['a fleet', { hosts: HOSTS }],
] as const)('on %s', (_, plan) => {
  const home = plan.hosts.at(-1)!;
  const job = (name: string, VERSION: string, fields: object = {}): Components => ({
    [name]: { ...migrated(VERSION, plan.hosts)[JOB], ...fields },
  });
  const running = (first: Components, scenario: (fleet: VirtualFleet) => Promise<void>) => inFleet(first, scenario, plan);
  const runsOf = async ({ world }: VirtualFleet, name: string) => {
    const { runtime } = await world.machineOn(home).startCommand();
    return new RunBook(runtime.disk, `${world.pathOf(home)}/agent/runs`).list(name);
  };

  test('runs and restarts leave the revisions alone, and a job runs from the release in force', () =>
    running({ ...job(NIGHTLY, 'v1'), ...web('v1') }, async (fleet) => {
      const { jobRuns } = fleet.world.machineOn(home);
      const run = async (): Promise<unknown> => [await phaseOf(fleet.restart(NIGHTLY)), jobRuns.at(-1)];
      expect(await phaseOf(fleet.apply({ ...job(NIGHTLY, 'v2'), ...web('v2') }))).toBe('applied');
      for (let hour = 0; hour < 3; hour++) await run();
      expect(jobRuns).toEqual(['v1', 'v2', 'v2', 'v2', 'v2']);
      expect(await fleet.restart('web')).toMatchObject({ revision: 2, rollout: { phase: 'applied' } });
      expect(historyOf(fleet)).toMatchObject({
        revisions: [{ revision: 1 }, { revision: 2 }],
        restarts: [{ component: 'web', by: OPERATOR.by, outcome: 'applied' }],
      });
      const before = jobRuns.length;
      expect(await phaseOf(fleet.run((options) => rollBack(undefined, options)))).toBe('applied');
      expect([await fleet.versions(), jobRuns.length, await run()]).toEqual([['v1', 'v1'], before, ['applied', 'v1']]);
      expect(await phaseOf(fleet.apply({ ...job(NIGHTLY, 'v3'), ...web('crash') }))).toBe('restored');
      expect(await run()).toEqual(['applied', 'v1']);
      expect((await runsOf(fleet, NIGHTLY)).slice(-3)).toMatchObject([
        { trigger: 'manual', by: OPERATOR.by, outcome: 'succeeded', exit: { code: 0 } },
        { trigger: 'deploy', outcome: 'succeeded' },
        { trigger: 'agent', outcome: 'succeeded' },
      ]);
    }));

  test('a long run pages nobody, and blocks neither another job nor a deploy', () =>
    running({ ...job(NIGHTLY, 'v1'), ...job(HOURLY, 'v1'), ...web('v1') }, async (fleet) => {
      const { world } = fleet;
      const machine = world.machineOn(home);
      machine.jobMs = 135_000;
      const long = fleet.restart(NIGHTLY);
      await fleet.until(() => machine.jobRuns.length === 3);
      machine.jobMs = 0;
      await expect(fleet.restart(NIGHTLY)).rejects.toThrow(`the restart of ${NIGHTLY} by ${OPERATOR.by} is still under way`);
      expect(await phaseOf(fleet.restart(HOURLY))).toBe('applied');
      expect(await phaseOf(fleet.apply({ ...job(NIGHTLY, 'v1'), ...job(HOURLY, 'v1'), ...web('v2') }))).toBe('applied');
      expect(machine.runs(`${NIGHTLY}-1`)).toBe(true);
      // A deploy of the job itself waits for the run, whose order still gets its outcome.
      const deploy = fleet.apply({ ...job(NIGHTLY, 'v2'), ...job(HOURLY, 'v1'), ...web('v2') });
      expect([await phaseOf(long), await phaseOf(deploy), world.pages()]).toEqual(['applied', 'applied', []]);
    }));

  test('a run that fails or passes its limit fails its order, and is recorded so', () =>
    running({ ...job(NIGHTLY, 'v1', { start: { within: '5s' } }), ...job(HOURLY, 'v1'), ...web('v1') }, async (fleet) => {
      const machine = fleet.world.machineOn(home);
      machine.jobMs = 20_000;
      expect(await phaseOf(fleet.restart(NIGHTLY))).toBe('failed');
      machine.jobMs = 0;
      expect(await phaseOf(fleet.restart(NIGHTLY))).toBe('applied');
      expect((await runsOf(fleet, NIGHTLY)).map(({ outcome }) => outcome)).toEqual(['succeeded', 'timed-out', 'succeeded']);
      await fleet.apply({ ...job(NIGHTLY, 'v1', { start: { within: '5s' } }), ...job(HOURLY, UNMIGRATED), ...web('v1') });
      expect((await runsOf(fleet, HOURLY))[0]).toMatchObject({ outcome: 'failed', exit: { code: 1 } });
      expect(await phaseOf(fleet.restart(HOURLY))).toBe('applied');
      await fleet.apply(web('v1'));
      expect(await runsOf(fleet, HOURLY)).toEqual([]);
    }));

  test('a component restarts beside its dependant, and only the later restart is cancelled', () =>
    running({ ...web('v1', { recover: { dependsOn: ['other'] } }), ...other('v1') }, async (fleet) => {
      const first = fleet.restart('web');
      await fleet.untilStep('web-1', undefined);
      const second = fleet.restart('other');
      await fleet.untilStep('other-1', undefined);
      const { restarts } = await fleet.world.runOn('a', () => askAgent(undefined, undefined, (agent) => agent.status()));
      expect(restarts!.map(({ rollout }) => rollout?.restartOf)).toEqual(['web', 'other']);
      await fleet.world.runOn(home, () => cancelRollout(undefined, OPERATOR));
      expect([await phaseOf(first), (await second).rollout?.steps?.length, fleet.outages]).toEqual(['applied', 1, []]);
    }));

  test('a deploy ends the restart of its component, and refuses a new one until it is over', () =>
    running({ ...web('v1'), ...other('v1') }, async (fleet) => {
      const restarting = fleet.restart('web');
      await fleet.untilStep('web-1', 'done');
      await fleet.until(async () => (await fleet.versions()).length === 1, 5);
      const deploy = fleet.apply({ ...web('v2'), ...other('v1') });
      expect((await restarting).rollout?.steps?.at(-1)).toMatchObject({ detail: 'revision 2 has taken its place' });
      await expect(fleet.restart('web')).rejects.toThrow('is still under way');
      expect(await phaseOf(fleet.restart('other'))).toBe('applied');
      const subjects = (await deploy).rollout?.steps?.map(({ subject }) => subject);
      expect([subjects, await fleet.versions(), fleet.outages]).toEqual([['web-2', 'web-1'], ['v2', 'v2'], []]);
    }));

  test('the next agent finishes a restart, and replaces each process once', () =>
    running(web('v1'), async (fleet) => {
      const { world } = fleet;
      const victim = plan.hosts.length > 1 ? await fleet.controller() : 'a';
      const restarting = fleet.restart('web');
      await fleet.untilStep('web-1', 'done');
      const { processes } = await world.look();
      await world.apply({ kind: 'kill-agent', host: victim });
      await world.apply({ kind: 'start-hosts', hosts: [victim] });
      expect(await phaseOf(restarting)).toBe('applied');
      const after = (await world.look()).processes;
      expect([after['web-1'] === processes['web-1'], after['web-2'] === processes['web-2']]).toEqual([true, false]);
      expect(fleet.outages).toEqual([]);
    }));

  test('a caller that cannot follow an order gets a revision', () =>
    running(web('v1'), async (fleet) => {
      const request = { kind: 'restart', component: 'web', by: 'an older command' } as const;
      await fleet.world.runOn('a', () =>
        askAgent<unknown>(undefined, undefined, (agent) =>
          plan.hosts.length > 1
            ? agent.call('fleet-change', { request })
            : agent.call('restart-component', { component: 'web', by: request.by }),
        ),
      );
      expect(fleet.rolloutsOf('a')).toMatchObject([{ revision: 2, by: request.by }]);
    }));
});

test('a restart of all hosts or of one is a revision until the upgrade from 0.7.0 is finished', () =>
  inFleet(
    web('v1'),
    async (fleet) => {
      const { world } = fleet;
      const restartTwice = async (): Promise<unknown> => [
        await phaseOf(fleet.restart('web')),
        await phaseOf(world.runOn('b', () => restartComponent(world.pathOf('b'), 'web', OPERATOR))),
        fleet.revisions,
        HOSTS.map((host) => historyOf(fleet, host).restarts?.length ?? 0),
      ];
      expect(await restartTwice()).toEqual(['applied', 'applied', [2, 3, 2], [0, 0, 0]]);
      await fleet.setLevel(newestLevel());
      await world.wait(30_000);
      expect(await restartTwice()).toEqual(['applied', 'applied', [2, 3, 2], [1, 2, 1]]);
    },
    { isUpgrading: true },
  ));

test('a host that has missed the end of a restart learns of it when it returns', () =>
  inFleet(web('v1'), async (fleet) => {
    const { world } = fleet;
    const restarting = fleet.restart('web');
    await fleet.untilStep('web-1', undefined, 'c');
    await world.apply({ kind: 'lose-hosts', hosts: ['c'] });
    expect(await phaseOf(restarting)).toBe('applied');
    expect(fleet.rolloutsOf('c').some(isUnderWay)).toBe(true);
    await world.apply({ kind: 'start-hosts', hosts: ['c'] });
    await fleet.settled();
    expect(historyOf(fleet, 'c').restarts).toMatchObject([{ outcome: 'applied', isOfFleet: true }]);
  }));

test('the jobs of an upgraded fleet gain their mark without a change or a run, and keep it in a rollback', () => {
  const file = (version: string): Components => ({ [NIGHTLY]: migrated(version)[JOB]!, ...web(version) });
  return inFleet(file('v1'), async (fleet) => {
    const { world } = fleet;
    const { jobRuns } = world.machineOn('c');
    await world.apply({ kind: 'kill-agent', host: 'c' });
    for (const name of ['config', 'history']) {
      const path = world.pathOf(`c/agent/${name}.json`);
      writeFileSync(
        path,
        JSON.stringify(JSON.parse(readFileSync(path, 'utf8')), (key, value) => (key === 'hasNoDependants' ? undefined : value)),
      );
    }
    await world.apply({ kind: 'start-hosts', hosts: ['c'] });
    await fleet.settled();
    expect([(await fleet.apply(file('v1'))).changes, fleet.revisions, jobRuns]).toEqual([[], [1, 1, 1], ['v1']]);
    await fleet.apply(file('v2'));
    await fleet.run((options) => rollBack(undefined, options));
    expect([await phaseOf(fleet.restart(NIGHTLY)), jobRuns]).toEqual(['applied', ['v1', 'v2', 'v1']]);
  });
});

test('a job whose dependants run only on other hosts is a migration', () => {
  const file = (version: string, ofWeb = version): Components => ({
    ...migrated(version),
    ...web(ofWeb, { recover: { dependsOn: [JOB] }, hosts: ['a', 'b'] }),
  });
  return inFleet(file('v1'), async (fleet) => {
    expect(await phaseOf(fleet.apply(file('v2', 'crash')))).toBe('restored');
    await expect(fleet.restart(JOB)).rejects.toThrow('would run the earlier version');
  });
});
