// What an operator does to a schedule, told as stories in virtual time. The job is due at the start of every tenth minute.
import { say } from '@reknit/base/codes';
import type { Schedule } from '@reknit/model';
import { createWorld } from '@reknit/runtime/simulated';
import { expect, test } from 'vitest';
import { advance, Fleet, type FleetOptions } from '../../../src/schedule/fleet.js';

const MINUTE = 60_000;

function open(hosts: readonly string[], settings: Partial<Schedule> = {}, options: Partial<FleetOptions> = {}) {
  const schedule = { cron: '*/10 * * * *', timeZone: 'UTC', timeoutMs: 5 * MINUTE, catchUpMs: 5 * MINUTE, ...settings };
  const job = { name: 'report', schedule, hosts, dependsOn: [], mayOverlap: false };
  const fleet = new Fleet(createWorld({ seed: 1 }), { hosts, job, program: () => ({ ms: MINUTE, code: 0 }), ...options });
  for (const host of fleet.hosts) host.startAgent();
  return {
    fleet,
    a: fleet.hosts[0]!,
    until: (minute: number) => advance(fleet, minute * MINUTE - fleet.world.now),
    runs: () => fleet.processes.map(({ from, host, run }) => `${Math.floor(from / MINUTE)} ${host} ${run.trigger}`),
    headlines: () => fleet.pages.map(({ page }) => page.text.split('\n')[0]),
    declare(change: Partial<typeof job>): void {
      fleet.job = { ...job, ...change };
      for (const host of fleet.hosts) host.declare();
    },
  };
}

const THREE = ['a', 'b', 'c'];

test('a changed or rolled back schedule counts from the change, and starts no run by that', async () => {
  const { fleet, until, runs, declare, headlines } = open(THREE);
  const { schedule } = fleet.job;
  await until(14);
  declare({ schedule: { ...schedule, cron: '13,17 * * * *' } });
  await until(22);
  declare({ schedule });
  await until(32);
  expect(runs()).toEqual(['10 a schedule', '17 a schedule', '30 a schedule']);
  expect(headlines()).toEqual([]);
});

test('the run of a removed job is stopped without a page, and the job makes nothing up when it is declared again', async () => {
  const { fleet, until, runs, declare, headlines } = open(THREE);
  await until(10.5);
  declare({ hosts: [] });
  await until(22);
  expect(fleet.processes[0]?.exit).toEqual({ signal: 'SIGTERM' });
  declare({});
  await until(32);
  expect(runs()).toEqual(['10 a schedule', '30 a schedule']);
  expect(headlines()).toEqual([]);
});

test('a job that gets more hosts during a run neither repeats nor loses that run', async () => {
  const { fleet, until, runs, declare, headlines } = open(THREE);
  declare({ hosts: ['a'] });
  await until(10.5);
  expect(fleet.stored).toBeUndefined();
  declare({ hosts: ['b', 'a', 'c'] });
  await until(22);
  expect(runs()).toEqual(['10 a schedule', '20 b schedule']);
  expect(headlines()).toEqual([]);
});

test('a store that is restored from a backup starts no due time again', async () => {
  const { fleet, until, runs, headlines } = open(THREE);
  await until(10.5);
  const backup = fleet.stored!;
  await until(22);
  fleet.stored = { ...backup, modRevision: 1000 };
  await until(32);
  expect(runs()).toEqual(['10 a schedule', '20 a schedule', '30 a schedule']);
  expect(headlines()).toEqual([]);
});

test('a pause holds a run back until it ends, and is paged once the run can no longer be made up', async () => {
  let isPaused = true;
  const heldBy = () => (isPaused ? say('schedule.paused-on', { host: 'a' }) : undefined);
  const { a, until, runs, headlines } = open(['a'], {}, { adapt: (ports) => ({ ...ports, heldBy }) });
  await until(12);
  expect(a.scheduler?.report()?.[0]?.heldBy?.text).toBe('it is paused on a');
  isPaused = false;
  await until(15);
  isPaused = true;
  await until(26);
  expect(runs()).toEqual(['12 a schedule']);
  expect(headlines()).toEqual(['the job report has missed a run: it was due at 2026-01-01 00:20:00 UTC, but it is paused on a']);
});

test('the due times of an outage are made up by one run', async () => {
  const { a, until, runs, headlines } = open(['a'], { catchUpMs: 60 * MINUTE });
  await until(5);
  a.losePower();
  await until(35);
  a.startAgent();
  await until(42);
  expect(runs()).toEqual(['35 a schedule', '40 a schedule']);
  expect(headlines()).toEqual([]);
});

test('a run outlasts a loss of the quorum that ends before its time limit', async () => {
  const { fleet, until, headlines } = open(THREE, {}, { program: () => ({ ms: 4 * MINUTE, code: 0 }) });
  await until(10.5);
  for (const host of fleet.hosts) fleet.isolated.add(host);
  await until(13);
  fleet.isolated.clear();
  await until(15);
  expect(fleet.processes.map(({ exit }) => exit)).toEqual([{ code: 0 }]);
  expect(headlines()).toEqual([]);
});

test.each([
  [{}, ['10 a schedule', '20 b schedule']],
  [{ safeToRepeat: true }, ['10 a schedule', '15 b repeat', '20 b schedule']],
] as const)('the loss of a host in a run is paged once, and with %j the runs are %j', async (settings, expected) => {
  const { a, until, runs, headlines } = open(THREE, settings);
  await until(10.5);
  a.losePower();
  await until(11);
  expect(headlines()).toEqual(['the job report may not have finished: host a was lost during its run']);
  await until(22);
  expect(runs()).toEqual(expected);
  expect(headlines().slice(1)).toEqual(['resolved: the job report is healthy again']);
});

test('a host that returns does not page its lost run again', async () => {
  const { fleet, a, until, headlines } = open(THREE);
  await until(10.5);
  a.losePower();
  await until(22);
  fleet.isolated.add(a);
  a.startAgent();
  await until(23);
  fleet.isolated.clear();
  await until(25);
  expect(headlines()).toHaveLength(2);
});

test('a run by hand is refused beside another, and needs force beside that of a lost host', async () => {
  const { fleet, a, until, runs } = open(THREE);
  const order = (force: boolean) =>
    fleet.hosts[1]!.scheduler!.job('report')
      .run({ by: 'ada', force })
      .then(({ trigger }) => trigger, String);
  await until(10.5);
  const beside = order(true);
  await until(10.6);
  a.losePower();
  await until(12);
  const unforced = order(false);
  await until(13);
  const forced = order(true);
  await until(14);
  expect(await unforced).toContain('host a was lost during its run');
  expect(await beside).toContain('it has been running on a');
  expect(await forced).toBe('manual');
  expect(runs()).toEqual(['10 a schedule', '13 b manual']);
});

test('a clock that was years ahead leaves the job running on time afterwards', async () => {
  const { a, until, runs } = open(['a']);
  await until(5);
  a.machine.wallOffsetMs = 3650 * 24 * 60 * MINUTE;
  await until(12);
  a.machine.wallOffsetMs = 0;
  await until(32);
  expect(runs().slice(-2)).toEqual(['20 a schedule', '30 a schedule']);
});

test('a host whose clock differs from both others starts no run', async () => {
  const { a, until, runs, headlines } = open(THREE);
  await until(1);
  a.machine.wallOffsetMs = 25 * MINUTE;
  await until(22);
  expect(runs()).toEqual(['10 b schedule', '20 b schedule']);
  expect(headlines()).toEqual([]);
});
