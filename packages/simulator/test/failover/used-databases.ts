// Scripts for databases that are not fresh and idle: commands fail, disks hang, queries run long, and tables are unlogged.
import { ADMIN_COMMANDS, COMMAND_FAULTS } from '../../src/failover/database.js';
import type { FailoverSite } from '../../src/index.js';
import {
  ASYNC,
  demand,
  failsOver,
  nobodyWrites,
  replicas,
  STRICT,
  SYNC,
  scenario,
  staysPrimary,
  synchronous,
  third,
  VOLATILE,
} from './script.js';

const processes = (site: FailoverSite) => site.hosts.map(({ database }) => database.process).join();
const reportOf = (site: FailoverSite) => site.primary.agent!.role.report();

async function killsNothing(site: FailoverSite, forMs: number): Promise<void> {
  const before = processes(site);
  await site.world.run(forMs);
  demand(processes(site) === before, 'no process is ended');
}

async function stopAll(site: FailoverSite): Promise<void> {
  for (const host of site.hosts) {
    host.isParked = true;
    host.endProcess('in order', 'an operator stops everything');
  }
  await site.world.run(5000);
  for (const host of site.hosts) {
    host.powerOff();
    host.isParked = false;
  }
}

export const USED_DATABASE_SCENARIOS = {
  'no command that fails or hangs on all instances kills a server': async (seed: number) => {
    for (const command of ADMIN_COMMANDS)
      for (const fault of COMMAND_FAULTS)
        await scenario(VOLATILE, async (site) => {
          const [before, first] = [processes(site), site.primary.database.log[0]];
          for (const { database } of site.hosts) database.commandFaults.set(command, fault);
          site.switchOver(site.primary);
          await killsNothing(site, 45_000);
          await site.settle();
          demand(processes(site) === before && site.primary.database.log[0] === first, `the data stay if ${command} ${fault}`);
        })(seed);
  },
  'a successor that refuses its promotion gives way, and keeps running': scenario(SYNC, async (site) => {
    const { database } = synchronous(site);
    const { process } = database;
    database.commandFaults.set('promote', 'is refused');
    site.switchOver(site.primary);
    await site.world.run(15_000);
    demand(site.primary.database.takesWrites && database.process === process, 'another instance takes writes');
  }),
  'a lease is kept while a promotion may still take effect': scenario(SYNC, async (site) => {
    const successor = synchronous(site);
    successor.database.commandFaults.set('promote', 'times out');
    site.switchOver(site.primary);
    await site.world.run(40_000);
    successor.killAgent();
    successor.startAgent();
    await killsNothing(site, 40_000);
    demand(nobodyWrites(site) && site.primary === successor, 'nobody else is promoted');
    demand(/may still take effect/.test(reportOf(site).problem ?? ''), 'the report says why');
  }),
  'a promotion whose answer is lost is proven by a write': scenario(SYNC, async (site) => {
    synchronous(site).database.commandFaults.set('promote', 'loses its answer');
    site.primary.database.end('killed');
    demand(await site.world.runUntil(() => site.isWhole, 15_000), 'the database becomes whole');
  }),
  'a primary that cannot be demoted takes writes again': scenario(VOLATILE, async (site) => {
    site.primary.database.commandFaults.set('detach', 'is refused');
    site.switchOver(site.primary);
    await killsNothing(site, 8000);
    demand(site.primary.database.takesWrites && /refused/.test(reportOf(site).refusal?.text ?? ''), 'the switchover is refused');
  }),
  'a primary with a full disk that cannot hand over is not killed': scenario(VOLATILE, async (site) => {
    site.primary.database.commandFaults.set('drain', 'is refused');
    site.primary.database.isDiskFull = true;
    await killsNothing(site, 40_000);
  }),
  'copies in memory that hang together are not all killed': scenario(VOLATILE, async (site) => {
    for (const { database } of site.hosts) database.isFrozen = true;
    await site.world.run(60_000);
    demand(
      site.hosts.some(({ database }) => database.log.length > 0),
      'a copy is left',
    );
  }),
  'a primary in memory that hangs alone is replaced': scenario(VOLATILE, async (site) => {
    site.primary.database.isFrozen = true;
    await failsOver(site, 30_000);
  }),
  'refused writes are reported with their cause, and cause no failover': scenario(SYNC, async (site) => {
    site.primary.database.refusal = 'it is out of memory';
    await site.world.run(3000);
    const { term, problem } = reportOf(site);
    demand(
      term?.isVerified === false && term.refusesWrites === true && /out of memory/.test(problem ?? ''),
      'the report says so',
    );
    await killsNothing(site, 60_000);
  }),
  'a primary whose disk hangs is replaced although it cannot exit': async (seed: number) => {
    for (const options of [SYNC, STRICT, ASYNC])
      await scenario(options, async (site) => {
        const { database } = site.primary;
        database.isDiskHung = true;
        await killsNothing(site, 14_000);
        demand(!database.isKilled && /disk/.test(reportOf(site).problem ?? ''), 'a short stall is only reported');
        await failsOver(site, 10_000);
        demand(database.isKilled, 'it is still stuck');
      })(seed);
  },
  'a disk that hangs for all instances causes no failover': async (seed: number) => {
    // In the mode sync a stalled replica stops being a successor anyway.
    for (const options of [SYNC, STRICT, ASYNC])
      await scenario(options, async (site) => {
        for (const { database } of site.hosts) database.isDiskHung = true;
        await site.world.run(60_000);
        demand(
          site.hosts.every(({ database }) => !database.isKilled),
          'nothing is killed',
        );
      })(seed);
  },
  'a switchover to a replica with a full disk is refused with that cause': scenario(SYNC, async (site) => {
    for (const { database } of replicas(site)) database.isDiskFull = true;
    await site.world.run(3000);
    site.switchOver(site.primary);
    await killsNothing(site, 3000);
    const { refusal, term } = reportOf(site);
    for (const text of [refusal?.text, term?.whyNoFailover]) demand(/disk is full/.test(text ?? ''), 'the cause is named');
  }),
  'a replica that applies nothing is reported after a minute, and is left as it is': async (seed: number) => {
    for (const cause of [/blocked by a long query/, /look at its log/])
      await scenario(SYNC, async (site) => {
        const host = third(site);
        const problem = () => host.agent!.role.report().problem;
        if (cause.test('look at its log')) site.clients.lagging.add(host.name);
        else host.database.replayStoppedAt = host.database.log.length;
        await killsNothing(site, 50_000);
        demand(problem() === undefined, 'a short stall is no problem');
        await killsNothing(site, 20_000);
        demand(cause.test(problem() ?? ''), 'the report says why');
        site.clients.lagging.delete(host.name);
        host.database.replayStoppedAt = undefined;
        await killsNothing(site, 3000);
        demand(problem() === undefined, 'the problem ends with the stall');
      })(seed);
  },
  'a switchover avoids the replica whose replay is blocked': scenario(SYNC, async (site) => {
    const other = third(site);
    synchronous(site).database.replayStoppedAt = 0;
    await site.world.run(2000);
    site.switchOver(site.primary);
    await failsOver(site, 3000);
    demand(site.primary === other, 'the other replica is promoted');
  }),
  'unlogged rows survive an orderly stop of everything, and wait for the store': async (seed: number) => {
    for (const options of [SYNC, STRICT, ASYNC, { ...SYNC, hosts: 1 }])
      await scenario(options, async (site) => {
        const { database } = site.primary;
        database.hasUnloggedRows = true;
        await stopAll(site);
        site.heal();
        site.store.isUp = false;
        await site.world.run(20_000);
        demand(database.process === undefined, 'it does not start without its lease');
        await site.settle();
        demand(database.takesWrites && database.hasUnloggedRows, 'the last primary returns with its rows');
      })(seed);
  },
  'a stopped primary with unlogged rows holds no failover back, and returns as a replica': scenario(SYNC, async (site) => {
    const old = site.primary;
    old.database.hasUnloggedRows = true;
    old.isParked = true;
    old.endProcess('in order', 'an operator stops it');
    await failsOver(site, 2500);
    old.isParked = false;
    await site.settle();
    demand(old.database.isStreaming, 'it follows');
  }),
  'a primary with unlogged rows that is restarted alone stays the primary': scenario(SYNC, async (site) => {
    const old = site.primary;
    old.database.hasUnloggedRows = true;
    old.endProcess('in order', 'an operator restarts it');
    old.agent!.role.wake();
    await site.world.run(8000);
    demand(old.database.takesWrites && old.database.hasUnloggedRows, 'it returns with its rows');
  }),
  'a chosen successor keeps its turn while it reports and detaches': scenario(SYNC, async (site) => {
    const target = third(site);
    target.database.commandFaults.set('detach', 'hangs');
    site.switchOver(site.primary, target.name);
    await site.world.run(7000);
    await site.settle();
    demand(site.primary === target, 'the chosen replica is promoted');
  }),
  'a switchover is refused for unlogged rows that the last inspection has not seen': scenario(SYNC, async (site) => {
    site.primary.database.hasUnloggedRows = true;
    site.switchOver(site.primary);
    await killsNothing(site, 15_000);
    demand(/would lose its unlogged rows.*--confirm/.test(reportOf(site).refusal?.text ?? ''), 'the refusal names the loss');
  }),
  'a primary that gets unlogged rows during a switchover returns with them': scenario(SYNC, async (site) => {
    const old = site.primary;
    const isHandingOver = (): boolean => site.world.log.some((line) => line.includes('hands over to'));
    site.switchOver(old);
    demand(await site.world.runUntil(isHandingOver, 5000), 'the switchover begins');
    old.database.hasUnloggedRows = true;
    await site.world.run(15_000);
    demand(site.world.log.filter((line) => line.includes('is the primary, in epoch')).length > 1, 'it has stopped');
    demand(old.database.takesWrites && old.database.hasUnloggedRows, 'it returns with its rows');
  }),
  'a switchover that accepts the loss names it before it ends the writes': scenario(SYNC, async (site) => {
    const { database } = site.primary;
    database.hasUnloggedRows = true;
    site.switchOver(site.primary, undefined, { acceptsLoss: true });
    await site.world.runUntil(() => !database.takesWrites, 5000);
    demand(
      site.world.log.some((line) => line.includes('will not have its unlogged rows')),
      'the loss is named',
    );
    await failsOver(site, 2000);
  }),
  'a replica that is never promoted neither founds, nor succeeds, nor asks': scenario(
    { ...SYNC, neverPromote: ['a'] },
    async (site) => {
      demand(site.primary.name === 'b' && synchronous(site).name === 'c', 'the others have the roles');
      site.switchOver(site.primary, 'a');
      await staysPrimary(site, 3000);
      demand(/neverPromote/.test(reportOf(site).refusal?.text ?? ''), 'a switchover to it is refused');
      for (const host of site.hosts.slice(1)) host.powerOff();
      await site.world.run(40_000);
      demand(nobodyWrites(site) && site.hosts[0]!.failover === undefined, 'it stays a replica');
    },
  ),
  'a strict primary waits for a replica that is never promoted only while it has no other': scenario(
    { ...STRICT, neverPromote: ['c'] },
    async (site) => {
      replicas(site)[0]!.powerOff();
      await site.world.run(15_000);
      demand(site.clients.longestGapMs < 5000, 'commits go on');
      await site.settle();
      demand(synchronous(site).name === 'b', 'the other one is synchronous again');
    },
  ),
};
