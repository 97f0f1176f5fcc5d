import { FailoverSite } from 'reknit/concepts';

for (const mode of ['async', 'sync']) {
  // A database on two hosts, and a client that writes ten times a second.
  const site = new FailoverSite({ seed: 1, kind: 'durable', hosts: 2, mode, maxLagBytes: 1e6 });
  const { world, clients } = site;
  await site.settle();
  const { primary } = site;

  const [began, before] = [world.now, clients.acknowledged.length];
  clients.lagging.add('b');
  await world.run(1000);
  const promised = [...clients.acknowledged];
  const stall = ((world.now - began) / 1000).toFixed(1);
  console.log(`${mode}: the replica stalls for ${stall} s, and ${primary.name} acknowledges ${promised.length - before} writes`);

  primary.powerOff();
  clients.lagging.clear();
  const isReplaced = await world.runUntil(() => site.primary !== primary, 2 * site.settings.leaseMs);
  const replica = site.hosts.find((host) => host !== primary);
  const { length } = promised.filter(({ id }) => !replica.database.log.includes(id));
  const outcome = isReplaced ? 'takes over, and has lost' : 'is not promoted, and lacks';
  console.log(`  ${primary.name} loses power, ${replica.name} ${outcome} ${length} acknowledged writes`);
}
