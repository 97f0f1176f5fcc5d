import { expect, it } from 'vitest';
import { outagesOf } from '../src/outages.js';

const row = (subject: string, more: object = {}) => ({ subject, onset: 10, phase: { kind: 'planned' }, ...more });
const traced = (...names: string[]) => ({ tracedCause: { chain: names.map((component) => ({ component })) } });
const blames = (name: string) => ({ rootCause: { blamed: { kind: 'component', name } } });
const shown = (...rows: object[]) =>
  outagesOf(rows as never).map(({ lead, effects }) => [lead, ...effects].map(({ subject }) => subject).join(' '));

it('shows a chain once, led by the instance at its root', () => {
  const page = row('component/db', traced('shop', 'orders', 'db'));
  const rows = [page, row('shop-1', blames('orders')), row('mail-1'), row('orders-1', traced('orders', 'db')), row('db-1')];
  expect(shown(...rows)).toEqual(['db-1 component/db orders-1 shop-1', 'mail-1']);
});

it('leads with the nearest caller if the root has no incident', () => {
  expect(shown(row('shop-1', traced('shop', 'orders', 'db')), row('orders-1', traced('orders', 'db')))).toEqual([
    'orders-1 shop-1',
  ]);
});

it('keeps apart an earlier outage, an order, and instances that no chain connects', () => {
  const earlier = row('db-1', { onset: 1, phase: { kind: 'resolved', at: 5 } });
  expect(
    shown(row('shop-1', blames('db')), earlier, row('db-2', { isPlannedChange: true }), row('web-1'), row('web-2')),
  ).toHaveLength(5);
});

it('shows the incidents of a component and of its instance once if they have one cause', () => {
  const [full, denied] = ['disk-full', 'permission-denied'].map((name) => ({ rootCause: { name } }));
  const rows = [row('component/dump', full), row('dump-1', full), row('component/web', full), row('web-1', denied)];
  expect(shown(...rows)).toEqual(['dump-1 component/dump', 'component/web', 'web-1']);
});

it('loses no incident of programs that blame each other', () => {
  expect(shown(row('a-1', blames('b')), row('b-1', blames('a'))).join(' ')).toBe('a-1 b-1');
});
