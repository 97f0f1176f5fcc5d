import { SimulatedMembers } from 'reknit/concepts';

for (const missed of [5, 100]) {
  console.log(`n2 crashes in the middle of a write, and misses ${missed} more`);
  const store = new SimulatedMembers({ keptEntries: 20 });
  store.write(10);
  store.saveStates();
  store.write(3);
  store.crashWhileWriting('n2');
  store.write(missed);
  store.saveStates();

  function show(title, name) {
    const { saved, firstInLog, lastInLog } = store.position(name);
    const log = firstInLog > lastInLog ? 'empty' : `${firstInLog} to ${lastInLog}`;
    const hash = store.hash(name) === store.hash(store.leader) ? 'equal' : 'differs';
    console.log(`  ${title.padEnd(17)} state saved up to ${saved}, log ${log}${name === store.leader ? '' : `, hash ${hash}`}`);
  }
  store.onLog = (name, message) => /unfinished|snapshot/.test(message) && console.log(`    ${name} logs: ${message}`);
  show('the leader', store.leader);
  store.restart('n2');
  show('n2 has restarted', 'n2');
  store.catchUp();
  show('n2 has caught up', 'n2');
}
