import { expect, test } from 'vitest';
import { describeDrain } from '../src/keyspaces/drain.js';
import { describeMissingDomains } from '../src/keyspaces/warnings.js';

const MIB = 1024 * 1024;
const drainOf = (move: object): string => describeDrain('c2', [['big/0', { bytes: 8 * MIB, move } as never]]);

test('a drain counts only the moves of its own member, and names a target that is away', () => {
  expect(drainOf({ from: 'c2', to: 'c1', copiedBytes: 2 * MIB })).toMatch(/\(6(\.0)? MiB\) left on c2, big\/0 to c1: 2/);
  expect(drainOf({ from: 'b1', to: 'b2', copiedBytes: 2 * MIB })).toMatch(/\(8(\.0)? MiB\) left on c2$/);
  expect(drainOf({ from: 'c2', to: 'c1', unreachable: true })).toMatch(/big\/0 to c1: cannot be reached$/);
});

test('a member without a failure domain is named only beside one that has it', () => {
  const among = (...domains: (string | undefined)[]) =>
    describeMissingDomains({ members: domains.map((domain, at) => ({ name: `n${at}`, weight: 1, replicas: 0, domain })) });
  expect(among('a', undefined, 'c')).toMatch(/^without a failure domain: n1;.*--failure-domain/);
  expect([among('a', 'b'), among(undefined, undefined)]).toEqual([undefined, undefined]);
});
