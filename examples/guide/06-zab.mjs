import { MemoryGroup, paxos, raft, zab } from 'reknit/concepts';

for (const protocol of [zab, raft, paxos]) {
  const group = new MemoryGroup(protocol);
  group.run(1500);
  group.propose('n1', 'folder');
  group.deliver({ only: [] }); // The first change reaches nobody.
  group.propose('n1', 'file');
  group.deliver({ only: ['n2'] }); // The second, which depends on it, reaches n2.

  group.crash('n1');
  for (const peer of ['n2', 'n3']) group.cut('n1', peer);
  const trace = protocol === zab ? console.log : () => undefined;
  group.onMessage = (from, to, { kind, round }) => trace(`  ${from} → ${to}  ${kind}, epoch ${round}`);
  trace('n1 crashes');
  group.deliver();
  trace('a customer orders tea');
  group.propose(group.leaders()[0], 'tea');
  group.deliver();
  console.log(`${protocol.name}: ${group.leaders()} leads, and has decided:`, ...group.decided('n2'));
}
