import { FailoverSite } from 'reknit/concepts';

const STALL_MS = 4000;

async function drill(leaseMs, title, fault) {
  const site = new FailoverSite({ seed: 1, kind: 'durable', hosts: 2, mode: 'sync', leaseMs });
  const { world, clients } = site;
  await site.settle();
  const { database } = site.primary;
  const { process } = database;
  const { epoch } = site.record;
  const { acknowledged } = clients;
  clients.longestGapMs = 0;

  await fault(site.primary, world);
  await world.run(leaseMs + 1000);
  const fate = database.process === process ? 'survives' : 'is killed';
  const lost = acknowledged.filter(({ id }) => !site.primary.database.log.includes(id)).length;
  const pause = `longest pause ${(clients.longestGapMs / 1000).toFixed(1)} s`;
  console.log(`  ${title}: the primary ${fate}, failovers ${site.record.epoch - epoch}, lost writes ${lost}, ${pause}`);
}

for (const leaseMs of [10_000, 3000]) {
  console.log(`a lease of ${leaseMs / 1000} s`);
  await drill(leaseMs, 'the host loses power', (host) => host.powerOff());
  await drill(leaseMs, `its agent stalls for ${STALL_MS / 1000} s`, async (host, world) => {
    host.freeze('agent');
    await world.run(STALL_MS);
    host.thaw();
  });
}
