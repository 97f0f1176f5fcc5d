import { Ring } from 'reknit/hashring';

const keys = Array.from({ length: 10_000 }, (_, at) => at);
const nodes = ['a', 'b', 'c', 'd', 'e'].map((id) => ({ id }));
const share = (test) => `${Math.round((100 * keys.filter(test).length) / keys.length)} %`;
const owner = (ring, key) => ring.locate(`cart-${key}`);

console.log(`modulo: e fails, and ${share((key) => key % nodes.length !== key % (nodes.length - 1))} of the keys move`);

for (const virtualNodes of [1, 2048]) {
  const before = new Ring(nodes, { virtualNodes });
  const after = before.without('e');
  const loads = (ring) => ring.nodes.map(({ id }) => `${id} ${share((key) => owner(ring, key) === id)}`).join(', ');
  console.log(`ring, V = ${virtualNodes}: e fails, and ${share((key) => owner(before, key) !== owner(after, key))} move`);
  console.log('  before:', loads(before));
  console.log('  after: ', loads(after));
}
