import { MemoryGroup, paxos } from 'reknit/concepts';

const group = new MemoryGroup(paxos);
group.run(1500);
console.log(`${group.leaders()} leads, and has decided:`, ...group.decided('n1'));

group.propose('n1', 'tea');
group.deliver({ only: [] }); // Slot 2 reaches nobody.
group.propose('n1', 'milk');
group.deliver({ only: ['n2'] }); // Slot 3 reaches n2, whose answer is lost.

group.onMessage = (from, to, { kind, round, entries = [] }) =>
  console.log(`  ${from} → ${to}  ${kind}, ballot ${round}`, ...entries.map(({ index }) => `[slot ${index}]`));

console.log('n1 stalls, and the others give it up');
for (const name of ['n2', 'n3']) group.replica(name).step({ kind: 'peer-lost', peer: 'n1' });
group.deliver({ only: ['n2', 'n3'] });

console.log(`n1 wakes up and proposes rice; the proposers are ${group.leaders().join(' and ')}`);
group.propose('n1', 'rice');
group.deliver();
console.log(`${group.leaders()} leads, and has decided:`, ...group.decided('n2'));
