// The decisions of the agent that runs the backup, with processes that the test plays.

import { BACKUP_DEFAULTS, type BackupSettings } from '@reknit/config';
import { describe, expect, it } from 'vitest';
import { agentStore } from '../../../recovery/engine/test/support/agent-store.js';
import { type Agent, World } from '../../../recovery/engine/test/support/world.js';
import { BackupDuty } from '../../src/agent/backup/duty.js';
import type { Failure, Message, Task } from '../../src/agent/backup/messages.js';
import type { WorkerEvents } from '../../src/agent/backup/term.js';

const MINUTE = 60_000;
const SETTINGS = { to: '/backup', ...BACKUP_DEFAULTS, verifyEveryMs: 10 * MINUTE };
const failure = (fault: string): Failure => ({ fault, message: `it is ${fault}` });

/** One agent, whose processes do what the fields say. */
class Host {
  readonly duty: BackupDuty;
  readonly tasks: (Task & { readonly at: number })[] = [];
  readonly open = new Set<string>();
  storing: Failure | 'crashes' | 'hangs' | undefined;
  verifying: Failure | undefined;
  /** The storing process finds that a restore would fail. */
  isBroken = false;
  branch = 'first';
  /** Nothing can be stored in this place. */
  badPlace: string | undefined;
  readonly placesInUse = new Set<string>();
  running = 0;
  readonly #world: World;

  constructor(world: World, name = 'a', hasOtherAgents = false) {
    this.#world = world;
    const reportBackup = (problems: readonly { kind: string }[], isUndecided: (kind: string) => boolean): void => {
      for (const kind of this.open) if (!isUndecided(kind)) this.open.delete(kind);
      for (const { kind } of problems) this.open.add(kind);
    };
    const store = agentStore(world, { name, alive: true } as Agent);
    const parts = { clock: world.clock, log: { log: () => undefined }, store, engine: { reportBackup } };
    const launch = (task: Task, { to }: BackupSettings, events: WorkerEvents) => this.#launch(task, to, events);
    this.duty = new BackupDuty({ ...parts, agentId: name, hasOtherAgents, launch }, SETTINGS);
  }

  startsOf(kind: Task['kind']): typeof this.tasks {
    return this.tasks.filter((task) => task.kind === kind);
  }

  #launch(task: Task, to: string, { onMessage, onExit }: WorkerEvents) {
    const { clock } = this.#world;
    this.tasks.push({ ...task, at: clock.now() });
    this.running++;
    if (task.kind === 'store') this.placesInUse.add(to);
    let isOver = false;
    const exit = (last?: Message): void => {
      if (isOver) return;
      isOver = true;
      this.running--;
      if (task.kind === 'store') this.placesInUse.delete(to);
      if (last !== undefined) onMessage(last);
      onExit('with exit code 1');
    };
    let storedAt: number | undefined;
    const second = (): void => {
      const { verifying, isBroken, branch } = this;
      const storing = to === this.badPlace ? failure('storage-denied') : this.storing;
      const point = { revision: 7, time: clock.wall() };
      if (task.kind === 'verify')
        exit(verifying ? { kind: 'failed', failure: verifying } : { kind: 'verified', verified: point });
      else if (storing === 'crashes') exit();
      if (isOver || storing === 'hangs' || storing === 'crashes') return;
      storedAt = storing === undefined ? clock.wall() - 200 : storedAt;
      const promise = isBroken ? { isBroken } : { storedUntil: storedAt, confirmedAt: storedAt };
      onMessage({ kind: 'progress', ...promise, branch, snapshot: { revision: 1, time: 1e13 }, failure: storing });
      clock.after(1000, second);
    };
    clock.after(1000, second);
    return { stop: async () => clock.soon(exit) };
  }
}

async function running(hasOtherAgents = false) {
  const world = new World({ recordsElsewhere: true });
  const host = new Host(world, 'a', hasOtherAgents);
  await world.clock.advance(5000);
  return { world, host, clock: world.clock };
}

describe('the agent that runs the backup', () => {
  it('verifies the first snapshot at once, and then on its schedule', async () => {
    const { host, clock, world } = await running();
    expect(host.duty.report()).toMatchObject({ runsHere: true, verified: { revision: 7 }, problems: [] });
    expect(host.duty.report()?.lostSeconds).toBeLessThan(1.3);
    await clock.advance(25 * MINUTE);
    expect([host.startsOf('store').length, host.startsOf('verify').length, host.open.size]).toEqual([1, 3, 0]);
    expect(world.writes.length).toBeLessThan(8);
  });

  it.each([
    ['storage-full', 'storage-full'],
    ['storage-denied', 'storage-refused'],
    ['other-cluster', 'foreign'],
  ])('reports %s at once, until it is over', async (fault, kind) => {
    const { host, clock } = await running();
    host.storing = failure(fault);
    await clock.advance(2000);
    expect([...host.open]).toEqual([kind]);
    await clock.advance(2 * MINUTE);
    expect([...host.open]).toEqual([kind]);
    expect(host.duty.report()?.lostSeconds).toBeGreaterThan(120);
    host.storing = undefined;
    await clock.advance(2000);
    expect([...host.open]).toEqual([]);
  });

  it('pages nobody for a storage that is away for a few seconds', async () => {
    const { host, clock } = await running();
    host.storing = failure('storage-away');
    await clock.advance(25_000);
    expect([...host.open]).toEqual([]);
    await clock.advance(10_000);
    expect([...host.open]).toEqual(['storage-away']);
  });

  it('reports a backup that falls behind as old', async () => {
    const { host, clock } = await running();
    host.storing = failure('cluster-away');
    await clock.advance(MINUTE);
    expect([...host.open]).toEqual([]);
    await clock.advance(MINUTE);
    expect(host.duty.report()?.problems).toMatchObject([{ kind: 'old', text: expect.stringContaining('behind the cluster') }]);
  });

  it('reports verifications that keep being missed as old', async () => {
    const { host, clock } = await running();
    host.verifying = failure('cluster-away');
    await clock.advance(37 * MINUTE);
    expect(host.duty.report()?.problems).toMatchObject([{ kind: 'old', text: expect.stringContaining('a verification is due') }]);
  });

  it.each(['crashes', 'hangs'] as const)('starts a process that %s again, with back-off', async (how) => {
    const { host, clock } = await running();
    host.storing = how;
    await clock.advance(5 * MINUTE);
    expect([...host.open]).toEqual(['failed']);
    expect(host.startsOf('store').length).toBeGreaterThan(3);
    expect(host.startsOf('store').length).toBeLessThan(13);
    host.storing = undefined;
    await clock.advance(2 * MINUTE);
    expect([...host.open]).toEqual([]);
  });

  it.each([
    ['damaged', 'damaged', 3],
    ['differs', 'damaged', 3],
    ['missing', 'incomplete', 3],
    ['wrong-key', 'undecryptable', 0],
    ['scratch-full', 'no-room', 0],
  ])('answers a verification that finds %s with the incident %s and %i fresh snapshots', async (fault, kind, snapshots) => {
    const { host, clock } = await running();
    host.verifying = failure(fault);
    await clock.advance(15 * MINUTE);
    expect(host.tasks.filter((task) => task.kind === 'verify' && task.snapshotFirst)).toHaveLength(snapshots);
    expect(host.startsOf('verify').length).toBeLessThan(10);
    host.verifying = failure('cluster-away');
    await clock.advance(5 * MINUTE);
    expect([...host.open]).toEqual([kind]);
    host.verifying = undefined;
    await clock.advance(11 * MINUTE);
    expect([...host.open]).toEqual([]);
  });

  it('promises nothing while a restore would fail, and verifies anew before it closes the incident', async () => {
    const { host, clock, world } = await running();
    const other = new Host(world, 'b', true);
    Object.assign(host, { storing: failure('truncated'), isBroken: true, verifying: failure('cluster-away') });
    await clock.advance(3000);
    for (const { duty } of [host, other])
      expect(duty.report()).toMatchObject({ lostSeconds: null, verified: null, confirmedAt: null });
    Object.assign(host, { storing: undefined, isBroken: false });
    await clock.advance(3000);
    expect(host.duty.report()).toMatchObject({
      lostSeconds: expect.any(Number),
      verified: null,
      confirmedAt: expect.any(Number),
    });
    expect([...host.open]).toEqual(['incomplete']);
    host.verifying = undefined;
    await clock.advance(10_000);
    expect([host.duty.report()?.verified?.revision, host.open.size]).toEqual([7, 0]);
  });

  it.each([
    ['damaged', null],
    ['wrong-key', null],
    ['not-compared', expect.any(Number)],
  ])('calls a new branch not verified when its verification finds %s', async (fault, lostSeconds) => {
    const { host, clock } = await running();
    Object.assign(host, { branch: 'second', verifying: failure(fault) });
    await clock.advance(4000);
    expect(host.duty.report()).toMatchObject({ verified: null, lostSeconds });
    expect(host.open.size).toBe(lostSeconds === null ? 1 : 0);
  });

  it('keeps writing to the working place until a new one holds a backup', async () => {
    const { host, clock } = await running(true);
    host.badPlace = '/new';
    host.duty.declare({ ...SETTINGS, to: '/new' });
    await clock.advance(3 * MINUTE);
    expect([[...host.placesInUse], [...host.open]]).toEqual([['/backup', '/new'], ['storage-refused']]);
    expect(host.duty.report()).toMatchObject({ to: '/new', lostSeconds: null });
    host.badPlace = undefined;
    await clock.advance(5000);
    expect([[...host.placesInUse], [...host.open]]).toEqual([['/new'], []]);
  });

  it('does not hand over for a problem that every host would have', async () => {
    const { host, clock, world } = await running(true);
    const other = new Host(world, 'b', true);
    host.storing = failure('competing');
    await clock.advance(3 * MINUTE);
    expect([other.tasks, [...host.open]]).toEqual([[], ['foreign']]);
  });

  it('verifies anew with other settings, and ends everything without any', async () => {
    const { host, clock } = await running();
    const changedAt = clock.wall();
    host.duty.declare({ ...SETTINGS, keyFile: '/key' });
    await clock.advance(5000);
    expect(host.startsOf('verify').at(-1)).toMatchObject({ unlessAfter: changedAt });
    host.storing = failure('storage-full');
    await clock.advance(2000);
    host.duty.declare(undefined);
    await clock.advance(2000);
    expect([host.duty.report(), host.running, host.open.size]).toEqual([undefined, 0, 0]);
  });
});

describe('a second agent', () => {
  it('shows what the first reports, and takes over when that one is cut off', async () => {
    const { host, clock, world } = await running(true);
    const other = new Host(world, 'b', true);
    await clock.advance(3000);
    expect(other.duty.report()).toMatchObject({ runner: 'a', runsHere: false, verified: { revision: 7 } });
    expect(other.duty.report()?.lostSeconds).toBeLessThanOrEqual(16);
    expect(other.duty.report()?.confirmedAt).toBeGreaterThan(clock.wall() - 12_000);
    expect(other.tasks).toEqual([]);
    world.cutOff.add('a');
    await clock.advance(15_000);
    expect([host.running, other.duty.report()?.runsHere]).toEqual([0, true]);
    expect(host.duty.report()).toMatchObject({ runner: null, lostSeconds: null });
  });

  it('shows the text of a problem before it has an incident, and stops confirming when it is cut off', async () => {
    const { host, clock, world } = await running(true);
    const other = new Host(world, 'b', true);
    await clock.advance(3000);
    world.cutOff.add('b');
    await clock.advance(2000);
    const confirmedAt = other.duty.report()?.confirmedAt;
    await clock.advance(5000);
    expect(other.duty.report()?.confirmedAt).toBe(confirmedAt);
    world.cutOff.delete('b');
    host.storing = failure('storage-away');
    await clock.advance(6000);
    const suspected = [{ kind: 'storage-away', text: 'it is storage-away', next: 'reknit backup list' }];
    for (const { duty } of [host, other]) expect(duty.report()).toMatchObject({ problems: [], suspected });
  });

  it('takes over from one that cannot store, whose incident then closes', async () => {
    const { host, clock, world } = await running(true);
    const other = new Host(world, 'b', true);
    host.storing = failure('bad-setting');
    await clock.advance(50_000);
    expect(other.duty.report()).toMatchObject({ problems: [{ kind: 'bad-setting' }], lostSeconds: expect.closeTo(52, -1) });
    await clock.advance(25_000);
    expect([other.duty.report()?.runsHere, host.open.size]).toEqual([true, 0]);
  });

  it('that fails alike leaves the first incident open', async () => {
    const { host, clock, world } = await running(true);
    const other = new Host(world, 'b', true);
    host.storing = other.storing = failure('storage-away');
    await clock.advance(35_000);
    for (let second = 0; second < 200; second++, await clock.advance(1000)) expect([...host.open]).toEqual(['storage-away']);
  });
});
