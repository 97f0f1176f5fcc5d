import { MemoryGroup, raft } from 'reknit/concepts';

const silent = new MemoryGroup(raft);
silent.run(1500);
silent.crash('n1'); // Its connections stay open, so only the timeout tells.
let waited = 0;
for (; silent.leaders().length === 0 && waited < 5000; waited += 10) silent.run(10);
console.log(`n1 falls silent, and ${silent.leaders()[0] ?? 'nobody'} leads after ${waited} ms\n`);

const group = new MemoryGroup(raft);
function show(title) {
  console.log(title);
  for (const name of ['n1', 'n2', 'n3']) {
    const { role, round, last } = group.replica(name).status();
    console.log(`  ${name}  ${role.padEnd(13)} term ${round}, stored ${last}, decided:`, ...group.decided(name));
  }
}

group.run(1500);
group.propose('n1', 'tea');
group.run(100);
show('all is well');

group.propose('n1', 'milk');
for (const peer of ['n2', 'n3']) group.cut('n1', peer); // Both ends see the connection close.
group.run(100);
show('just after the cut');

group.propose('n2', 'rice');
group.run(3000);
show('later');
