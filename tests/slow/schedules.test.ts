// Scheduled jobs beside deploys, pauses and upgrades, with production agents in virtual time.
import { rollBack } from '@reknit/operations/apply';
import { askAgent, whyAgentStopLoses } from '@reknit/operations/cluster';
import { startInstances, stopInstances } from '@reknit/operations/stop-start';
import { expect, test } from 'vitest';
import { inFleet, type VirtualFleet, web } from '../support/virtual-fleet.js';
import { OPERATOR } from '../truth/virtual/commands.js';
import { HOSTS, JOB } from '../truth/world.js';

const release = (version: string, cron = '*/10 * * * * *', fields: object = {}) => ({
  [JOB]: { command: ['true'], cwd: '/', env: { VERSION: version }, schedule: cron, ...fields },
  ...web(version),
});

/** Returns the versions that start on any host from now on. */
function runsIn({ world }: VirtualFleet): string[] {
  const runs: string[] = [];
  for (const host of HOSTS) world.machineOn(host).jobRuns = runs;
  return runs;
}

test('a job that is not due runs at no start, deploy, rollback or failover', () =>
  inFleet(release('v1', '0 0 29 2 *'), async (fleet) => {
    await fleet.apply(release('v2', '0 0 29 2 *'));
    await fleet.run((options) => rollBack(undefined, options));
    await fleet.world.apply({ kind: 'lose-hosts', hosts: ['a'] });
    await fleet.world.wait(30_000);
    await fleet.world.apply({ kind: 'start-hosts', hosts: ['a'] });
    await fleet.settled();
    expect(HOSTS.flatMap((host) => fleet.world.machineOn(host).jobRuns)).toEqual([]);
  }));

test('no run uses a release whose deploy fails, or the old one of a host that has missed a deploy', () =>
  inFleet(release('v1'), async (fleet) => {
    const runs = runsIn(fleet);
    expect((await fleet.apply(release('hang'))).rollout?.phase).toBe('restored');
    await fleet.until(() => runs.length > 1);
    expect(new Set(runs)).toEqual(new Set(['v1']));

    await fleet.world.apply({ kind: 'stop-host', host: 'a' });
    await fleet.apply(release('v2'), 'b');
    runs.length = 0;
    await fleet.world.apply({ kind: 'start-hosts', hosts: ['a'] });
    await fleet.settled();
    await fleet.until(() => runs.length > 2);
    expect(new Set(runs)).toEqual(new Set(['v2']));
  }));

test('the pause of a job holds on all hosts, and that of a host leaves its runs to the others', () =>
  inFleet(release('v1'), async (fleet) => {
    const { world } = fleet;
    const scope = { subject: `${JOB}-0`, by: 'ada' };
    await world.runOn('c', () => askAgent(undefined, JOB, (agent) => agent.pause(600_000, scope)));
    await world.wait(1000);
    const runs = runsIn(fleet);
    await world.wait(30_000);
    expect(runs).toEqual([]);
    expect((await world.status('a')).conditions.find(({ kind }) => kind === 'schedule')?.reason).toContain('paused on c');

    await world.runOn('a', () => askAgent(undefined, undefined, (agent) => agent.pause(600_000, { by: 'ada' })));
    await world.runOn('c', () => askAgent(undefined, JOB, (agent) => agent.resume(scope)));
    world.machineOn('a').jobRuns = [];
    await fleet.until(() => runs.length > 1);
    expect(world.machineOn('a').jobRuns).toEqual([]);
  }));

test('a run waits for its dependency', () =>
  inFleet(release('v1', undefined, { recover: { dependsOn: ['web'] } }), async (fleet) => {
    for (const host of HOSTS) await fleet.world.runOn(host, () => stopInstances('web', OPERATOR));
    expect(await fleet.versions()).toEqual([]);
    await fleet.world.wait(3000);
    const runs = runsIn(fleet);
    await fleet.world.wait(30_000);
    expect(runs).toEqual([]);
    await fleet.world.runOn('a', () => startInstances('web', OPERATOR));
    await fleet.until(() => runs.length > 0);
  }));

test('a fleet that may still have agents of 0.7.0 refuses a schedule, whichever host it is for', () =>
  inFleet(
    web('v1'),
    (fleet) => expect(fleet.apply(release('v1', '@daily', { hosts: ['c'] }))).rejects.toThrow('reknit upgrade finish'),
    { isUpgrading: true },
  ));

test('an upgrade may restart every agent but that of a run', () =>
  inFleet(release('v1', '0 0 29 2 *'), async ({ world }) => {
    const objections = async (): Promise<readonly (string | undefined)[]> => {
      const { conditions } = await world.status('a');
      return HOSTS.map((host) => whyAgentStopLoses(host, conditions));
    };
    world.machineOn('b').jobMs = 30_000;
    await world.runOn('b', () =>
      askAgent(undefined, JOB, (agent) => agent.call('run', { component: JOB, by: 'ada', force: false })),
    );
    await world.wait(5000);
    expect(await objections()).toEqual([undefined, expect.stringContaining(`the job ${JOB} is running there`), undefined]);
    await world.wait(30_000);
    expect(await objections()).toEqual([undefined, undefined, undefined]);
  }));

test('the incident of a job ends when the job is removed', () =>
  inFleet(release('v1', undefined, { schedule: { cron: '*/10 * * * * *', catchUp: '0s' } }), async (fleet) => {
    const { world } = fleet;
    const open = async (): Promise<readonly string[]> => {
      const subjects: string[] = [];
      for (const host of HOSTS) {
        const { open: incidents } = await world.runOn(host, () => askAgent(undefined, undefined, (agent) => agent.status()));
        subjects.push(...incidents.map(({ subject }) => subject));
      }
      return subjects;
    };
    await world.runOn('a', () => askAgent(undefined, JOB, (agent) => agent.pause(600_000, { subject: `${JOB}-0`, by: 'ada' })));
    await world.wait(60_000);
    expect(await open()).toContain(`schedule/${JOB}`);
    await fleet.apply(web('v1'));
    await world.wait(30_000);
    expect(await open()).toEqual([]);
  }));
