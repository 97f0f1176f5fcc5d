import { expect, test } from 'vitest';
import { layOutCalls } from '../src/call-layout.js';

const component = (name: string, calls: string[], more = {}) => ({
  id: `component/${name}`,
  kind: 'component',
  name,
  calls,
  ...more,
});

test('callees stand to the right of their callers, and the failing path is marked in the top row', () => {
  const rootCause = { chain: ['shop', 'orders', 'db'].map((name) => ({ component: name })) };
  const { nodes, edges } = layOutCalls([
    component('shop', ['orders', 'cache'], { rootCause }),
    ...['cache', 'db', 'orders', 'cron'].map((name) => component(name, [])),
  ]);
  expect(nodes.map(({ condition, column, row }) => `${condition.name} ${column} ${row}`)).toEqual([
    'shop 0 0',
    'db 2 0',
    'orders 1 0',
    'cache 1 1',
  ]);
  expect(edges.filter(({ isFailing }) => isFailing).map(({ to }) => to.condition.name)).toEqual(['orders', 'db']);
});

test('a circle of calls gets a column for each component', () => {
  expect(layOutCalls([component('a', ['b']), component('b', ['a'])]).nodes.map(({ column }) => column)).toEqual([1, 0]);
});
