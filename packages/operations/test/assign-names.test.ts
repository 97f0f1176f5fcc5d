import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { assignNames } from '../src/cluster/databases/assign-names.js';

const listed = (hosts: string | string[], ports: number[] = []) =>
  [...hosts].map((host, at) => ({ component: 'db', host, number: at + 1, port: ports[at] ?? 5432 }));
const knows = (host: string, declared, rest = {}) => ({ host, declared, names: [], ...rest });
const textOf = (names) => names.map(({ host, number }) => `${host}${number}`).join(' ');

test('through any series of lists, a host that stays keeps its number, and no number is given twice', async () => {
  await fc.assert(
    fc.property(fc.array(fc.shuffledSubarray([...'abcde'], { minLength: 1 })), (lists) => {
      let present = [];
      for (const hosts of lists) {
        const next = assignNames(listed(hosts), [knows('a', present)]);
        expect(next).toEqual(expect.arrayContaining(present.filter(({ host }) => hosts.includes(host))));
        expect(new Set(next.map(({ number }) => number).filter((number) => number >= 1)).size).toBe(hosts.length);
        expect(assignNames(listed(hosts), [knows('a', next)])).toEqual(next);
        present = next;
      }
    }),
  );
});

test('a database that is declared again gets the names that are remembered', () => {
  expect(textOf(assignNames(listed('bc'), [knows('b', [], { names: listed('abc') })]))).toBe('b2 c3');
});

test('what a host runs counts for more than what another believes', () => {
  expect(textOf(assignNames(listed('ab'), [knows('a', listed('ab')), knows('b', listed('acb'))]))).toBe('a1 b3');
});

test('ports stay with their hosts, unless the list lacks one of them', () => {
  const portsOf = (next) => assignNames(next, [knows('a', listed('abc', [1, 2, 3]))]).map(({ port }) => port);
  expect(portsOf(listed('cab', [1, 2, 3]))).toEqual([3, 1, 2]);
  expect(portsOf(listed('bcd', [1, 2, 3]))).toEqual([2, 3, 1]);
  expect(portsOf(listed('abc', [2, 3, 4]))).toEqual([2, 3, 4]);
});

test('two hosts that run an instance of one name are refused until one is taken out', () => {
  const known = [knows('c', listed('abc')), knows('d', listed('bcd'))];
  expect(() => assignNames(listed('bcd'), known)).toThrow('hosts c and d both have an instance named db-3');
  expect(textOf(assignNames(listed('bc'), known))).toBe('b2 c3');
});
