// Scripts for copies that are damaged, written by somebody else, or on a host that is late.
import { withoutTail } from '../../src/failover/files.js';
import { OwedWrites } from '../../src/failover/owed-writes.js';
import type { FailoverSite } from '../../src/index.js';
import { isKept, pagesOf, powerOffAll, snapshotOf } from './bad-disks.js';
import {
  demand,
  failsOver,
  needsApproval,
  nobodyWrites,
  type Options,
  RESTORING,
  replicas,
  STRICT,
  SYNC,
  scenario,
  synchronous,
  third,
} from './script.js';

type Host = FailoverSite['primary'];

const judged = (site: FailoverSite) => (site.clients.judge = new OwedWrites(site));
const hasOutsideWrite = ({ database }: Host) => database.log.includes(-1);

async function stopAll(site: FailoverSite): Promise<void> {
  for (const host of site.hosts) host.isParked = true;
  site.primary.endProcess('in order', 'its host shuts down');
  for (const host of replicas(site)) host.restraint = { kind: 'off', text: 'the fleet stops' };
  await site.world.runUntil(() => site.record?.phase === 'electing', 5000);
  powerOffAll(site);
  for (const host of site.hosts) host.isParked = false;
}

function discard(site: FailoverSite, owed: OwedWrites, host: Host): void {
  demand(isKept(host), 'the copy is kept');
  owed.discard(host.database);
  site.choose(host, 'discard');
}

const primaryServedByHand = (options: Options) =>
  scenario(options, async (site) => {
    const old = site.primary;
    await stopAll(site);
    judged(site).writeFromOutside(old.database, 20, 'same');
    await site.settle();
    demand(site.primary === old && site.approvals === 0 && site.hosts.every(hasOutsideWrite), 'all have its writes');
  });

const damagedAheadOfStale = (readable: (length: number) => number | undefined) =>
  scenario(RESTORING, async (site) => {
    const [stale, other] = replicas(site);
    site.clients.lagging.add(stale!.name);
    await site.world.run(2500);
    powerOffAll(site);
    for (const { database } of [site.primary, other!])
      database.exchangeFiles({ ...database.files, isDamaged: true, readable: readable(database.log.length) });
    site.heal();
    await needsApproval(site, /unknown amount/);
  });

/** The power fails, and the primary's disk loses this many writes. All hosts but one return. */
async function returnWithoutOne(site: FailoverSite, lostWrites: number): Promise<{ late: Host; last: number }> {
  const [old, [stale, late]] = [site.primary, replicas(site)];
  stale!.powerOff();
  const watermarks = site.hosts.map(({ memory }) => memory);
  await site.world.run(100 * lostWrites + 200);
  powerOffAll(site);
  old.database.exchangeFiles(withoutTail(old.database.files, lostWrites));
  old.memory = watermarks[site.hosts.indexOf(old)]!;
  for (const host of [old, stale!]) host.startAgent();
  await site.world.run(25_000);
  demand(nobodyWrites(site) && /does not report/.test(old.report?.whyNotPromoted ?? ''), 'it waits for the absent host');
  demand(await site.world.runUntil(() => old.database.takesWrites, 10_000), 'it then serves without a person');
  return { late: late!, last: late!.database.log.at(-1)! };
}

/** The plan that this copy has caused waits, and an operator discards the copy instead of approving. */
async function discardInElection(site: FailoverSite, written: Host, history: 'new' | 'snapshot'): Promise<OwedWrites> {
  const owed = judged(site);
  await stopAll(site);
  owed.writeFromOutside(written.database, 20, history);
  site.heal();
  await site.world.run(40_000);
  demand(nobodyWrites(site) && site.hosts.some(({ failover }) => failover?.stage === 'awaiting-approval'), 'a plan waits');
  site.choose(written, 'discard');
  return owed;
}

const discardedInElection = (options: Options, choose: (site: FailoverSite) => Host, history: 'new' | 'snapshot') =>
  scenario(options, async (site) => {
    const written = choose(site);
    (await discardInElection(site, written, history)).discard(written.database);
    await site.settle();
    demand(site.approvals === 0 && site.primary !== written && !site.hosts.some(hasOutsideWrite), 'it heals without its writes');
  });

/** The synchronous replica loses an acknowledged write with the power, and is promoted before the last primary returns. */
const setAsideAlthough = (spoil: (old: Host) => void) =>
  scenario(STRICT, async (site) => {
    judged(site);
    const [old, successor] = [site.primary, synchronous(site)];
    const { database } = successor;
    powerOffAll(site);
    database.exchangeFiles(withoutTail(database.files, database.log.length - site.clients.acknowledged.at(-1)!.place));
    spoil(old);
    successor.startAgent();
    await failsOver(site, 30_000);
    site.heal();
    await site.world.run(5000);
    old.startupMs = 50;
    await site.settle();
    demand(site.approvals === 0 && pagesOf(site, old) === 1, 'it heals, and pages once');
  });

/** The primary and its synchronous replica lose writes that no watermark covers. The latter loads when a plan already waits. */
async function loadLateBesideFullest(site: FailoverSite): Promise<Host> {
  judged(site);
  const [old, late, fullest] = [site.primary, synchronous(site), third(site)];
  const memories = site.hosts.map(({ memory }) => memory);
  await site.world.run(2000);
  powerOffAll(site);
  for (const [at, host] of site.hosts.entries()) host.memory = memories[at]!;
  old.database.exchangeFiles(withoutTail(old.database.files, 5));
  late.database.exchangeFiles(withoutTail(late.database.files, 10));
  late.database.failsToLoadUntil = site.world.now + 20_000;
  site.heal();
  await site.world.run(19_000);
  demand(fullest.failover?.stage === 'awaiting-approval', 'the fullest copy asks for an approval');
  return fullest;
}

export const UNKNOWN_COPY_SCENARIOS = {
  'a volume that appears while a new copy loads is not taken for that copy': scenario(
    SYNC,
    async (site) => {
      const host = third(site);
      const { database } = host;
      host.powerOff();
      const { files } = database;
      const lineage = [...files.lineage, { name: 'unknown', from: files.log.length }];
      database.wipe();
      host.startAgent();
      demand(await site.world.runUntil(() => database.process !== undefined, 30_000), 'it starts on a new copy');
      demand(!database.isRunning, 'that copy still loads');
      database.exchangeFiles({ ...files, lineage, log: [...files.log, -1] });
      await site.world.run(60_000);
      demand(isKept(host) && database.log.includes(-1), 'the copy on the volume is kept');
    },
    'as it is',
  ),
  'a restarted primary needs an approval beside copies in a history that the record does not know': scenario(
    STRICT,
    async (site) => {
      const [old, other, last] = [site.primary, synchronous(site), third(site)];
      const reverts = [snapshotOf(old), snapshotOf(other), site.store.backUp()];
      for (const { name } of [other, last]) {
        site.switchOver(site.primary, name);
        await site.settle();
      }
      powerOffAll(site);
      judged(site);
      const restoreLaterStore = site.store.backUp();
      for (const revert of reverts) revert();
      for (const host of [old, other]) host.startAgent();
      await site.world.run(20_000);
      demand(site.primary !== last && site.primary.database.takesWrites, 'the reverted hosts serve');
      powerOffAll(site);
      restoreLaterStore();
      for (const host of [old, other]) host.startAgent();
      await site.world.run(3000);
      site.heal();
      await needsApproval(site, /unknown amount/);
    },
    'as it is',
  ),
  'a damaged last primary is set aside if its readable tail may have been acknowledged': setAsideAlthough(({ database }) =>
    database.exchangeFiles({ ...database.files, isDamaged: true, readable: database.log.length }),
  ),
  'a last primary that does not finish loading is set aside if its tail may have been acknowledged': setAsideAlthough((old) => {
    old.startupMs = 600_000;
  }),
  'the fullest copy gets a new turn when a late synchronous replica makes its approval needless': scenario(SYNC, async (site) => {
    const fullest = await loadLateBesideFullest(site);
    await site.world.runUntil(() => synchronous(site).database.isRunning, 5000);
    fullest.freeze('agent');
    await site.world.run(2000);
    await site.settle();
    demand(site.primary === fullest && site.approvals === 0, 'it is promoted');
  }),
  'a restarted copy gives a fuller one more than its turn, although it reaches the watermark': scenario(SYNC, async (site) => {
    const fullest = await loadLateBesideFullest(site);
    site.cut(synchronous(site).name, [fullest.name], 'one way');
    await site.world.run(8000);
    await site.settle();
    demand(site.primary === fullest && site.approvals === 0, 'it is promoted');
  }),
  'discarding a replica that was run by hand ends the wait for an approval': discardedInElection(SYNC, third, 'new'),
  'discarding the last primary that was run by hand promotes a replica': discardedInElection(
    RESTORING,
    (site) => site.primary,
    'snapshot',
  ),
  'a discard during an election is void once the process has changed': scenario(SYNC, async (site) => {
    const written = third(site);
    const owed = await discardInElection(site, written, 'new');
    site.store.isUp = false;
    await site.world.run(2000);
    demand(written.report?.isDiscarded === true, 'it is discarded');
    written.database.end('stopped');
    owed.writeFromOutside(written.database, 5, 'new');
    await site.world.run(5000);
    site.heal();
    await needsApproval(site, /stays in a kept copy/);
    await site.world.run(10_000);
    discard(site, owed, written);
  }),
  'a stale copy needs an approval if more can be read of a damaged one': damagedAheadOfStale((length) => length),
  'a stale copy needs an approval if all others are beyond reading': damagedAheadOfStale(() => undefined),
  'a replica that has less than can be read of the damaged primary needs an approval': scenario(RESTORING, async (site) => {
    const { database } = site.primary;
    for (const { name } of replicas(site)) site.clients.lagging.add(name);
    await site.world.run(1000);
    powerOffAll(site);
    database.exchangeFiles({ ...database.files, isDamaged: true, readable: database.log.length });
    site.heal();
    await needsApproval(site, new RegExp(`including what only ${database.name} has`));
  }),
  'a copy on which the tools fail is neither overtaken nor overwritten': scenario(RESTORING, async (site) => {
    const old = site.primary;
    powerOffAll(site);
    old.database.failsToLoadUntil = old.database.toolsFailUntil = site.world.now + 60_000;
    site.heal();
    await site.world.run(55_000);
    demand(nobodyWrites(site) && old.database.log.length > 0, 'the others wait');
    await site.settle();
    demand(site.primary === old && site.approvals === 0, 'it is promoted once it loads');
  }),
  'a PostgreSQL primary that was run by hand is promoted with its writes': primaryServedByHand(SYNC),
  'a Redis primary that was run by hand is promoted with its writes': primaryServedByHand(RESTORING),
  'the last primary comes first if it is ahead, although it had given its role up': scenario(SYNC, async (site) => {
    const old = site.primary;
    await stopAll(site);
    judged(site).writeFromOutside(old.database, 20, 'same');
    // An older agent does not notice who has written the copy.
    old.database.outside = undefined;
    await site.settle();
    demand(site.primary === old && site.hosts.every(hasOutsideWrite), 'all have its writes');
  }),
  'a snapshot that somebody else has saved on the last primary is offered first': scenario(RESTORING, async (site) => {
    const old = site.primary;
    await stopAll(site);
    judged(site).writeFromOutside(old.database, 20, 'snapshot');
    site.heal();
    await needsApproval(site, /unknown amount/);
    await site.settle();
    demand(site.hosts.every(hasOutsideWrite), 'all have its writes');
  }),
  'a replica that was run by hand in an outage holds the election, and is kept until it is chosen': scenario(
    SYNC,
    async (site) => {
      const [old, written] = [site.primary, third(site)];
      await stopAll(site);
      judged(site).writeFromOutside(written.database, 20, 'new');
      site.heal();
      await needsApproval(site, /stays in a kept copy/);
      await site.world.run(10_000);
      demand(site.primary !== written && isKept(written), 'a known copy serves');
      site.choose(written, 'promote');
      await site.settle();
      demand(hasOutsideWrite(old), 'all have its writes');
    },
  ),
  'a copy that was run by hand does not let a running replica overtake the restarted primary': scenario(
    RESTORING,
    async (site) => {
      const [old, [running, written], owed] = [site.primary, replicas(site), judged(site)];
      written!.powerOff();
      owed.writeFromOutside(written!.database, 20, 'new');
      site.clients.lagging.add(running!.name);
      await site.world.run(500);
      old.powerOff();
      site.heal();
      await site.world.run(30_000);
      demand(site.primary === old && old.database.takesWrites, 'the fullest copy serves without a person');
      discard(site, owed, written!);
    },
  ),
  'the only instance needs no approval for a snapshot that somebody else has saved': scenario(
    { ...RESTORING, hosts: 1 },
    async (site) => {
      await stopAll(site);
      judged(site).writeFromOutside(site.primary.database, 20, 'snapshot');
      await site.settle();
      demand(site.approvals === 0 && hasOutsideWrite(site.primary), 'it serves its writes');
    },
  ),
  'an old primary that was run by hand after a failover does not give up its tail': scenario(SYNC, async (site) => {
    const [old, owed] = [site.primary, judged(site)];
    old.powerOff();
    await failsOver(site, 30_000);
    owed.writeFromOutside(old.database, 5, 'same');
    old.startAgent();
    await site.world.run(20_000);
    discard(site, owed, old);
  }),
  'a kept copy stays when the offset of the primary passes its own': scenario(RESTORING, async (site) => {
    const host = replicas(site)[0]!;
    host.powerOff();
    // Nothing shows who has appended these.
    host.database.log.push(...Array.from({ length: 150 }, (_, at) => -1 - at));
    host.startAgent();
    await site.world.run(40_000);
    demand(site.primary.database.log.length > host.database.log.length && hasOutsideWrite(host), 'it still has its writes');
    discard(site, judged(site), host);
  }),
  'a restored primary serves without a late host, which then gives up a short tail': scenario(RESTORING, async (site) => {
    await returnWithoutOne(site, 10);
    await site.settle();
    demand(site.approvals === 0, 'nobody is asked');
  }),
  'a late copy that has more than maxLag beyond the restored primary is kept': scenario(RESTORING, async (site) => {
    const owed = judged(site);
    const { late, last } = await returnWithoutOne(site, 50);
    late.startAgent();
    await site.world.run(20_000);
    demand(late.database.log.includes(last), 'it still has its writes');
    discard(site, owed, late);
  }),
  'a host that returns within the wait brings the best copy': scenario(RESTORING, async (site) => {
    const [old, [stale, late]] = [site.primary, replicas(site)];
    stale!.powerOff();
    await site.world.run(2000);
    powerOffAll(site);
    old.database.exchangeFiles(withoutTail(old.database.files, 10));
    for (const host of [old, stale!]) host.startAgent();
    await site.world.run(20_000);
    await site.settle();
    demand(site.primary === late && site.approvals === 0, 'it is promoted');
  }),
  'the only copy that is left is damaged, and says what a person can do': scenario(
    RESTORING,
    async (site) => {
      const last = site.primary;
      powerOffAll(site);
      for (const { database } of replicas(site)) database.wipe();
      last.database.exchangeFiles({ ...last.database.files, isDamaged: true });
      for (const host of site.hosts) host.startAgent();
      await site.world.run(60_000);
      demand(nobodyWrites(site) && last.database.log.length > 0, 'no empty copy replaces it');
      demand(/repair its files or restore a backup/.test(last.report?.whyNotPromoted ?? ''), 'it names the cure');
    },
    'as it is',
  ),
  'a watermark from before the last term does not keep a volume that appears over a new copy': scenario(STRICT, async (site) => {
    const memories = new Map(site.hosts.map((host) => [host, host.memory]));
    site.switchOver(site.primary);
    await failsOver(site, 10_000);
    await site.settle();
    await site.world.run(3000);
    const old = site.primary;
    judged(site);
    for (const { name } of replicas(site)) site.clients.lagging.add(name);
    await site.world.run(500);
    powerOffAll(site);
    const { files } = old.database;
    old.memory = memories.get(old)!;
    old.database.wipe();
    await site.settle();
    old.database.exchangeFiles(files);
    await site.world.run(20_000);
    demand(!isKept(old) && pagesOf(site, old) === 1, 'it is set aside, and pages once');
  }),
  'restored replicas do not go on without the last primary': scenario(RESTORING, async (site) => {
    powerOffAll(site);
    for (const host of replicas(site)) host.startAgent();
    await needsApproval(site, /unknown amount/);
  }),
};
