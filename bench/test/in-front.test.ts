import { expect, test } from 'vitest';
import { servicesInFront } from '../src/causes/chains/in-front.js';
import { SCENARIOS } from '../src/causes/chains/sets/developed.js';

test.each([
  ['firewall', ['edge', 'api']],
  ['cache-disk', ['edge']],
  ['migration', ['edge']],
  ['optional', ['edge']],
  ['old-flag', []],
])('the services in front of the root of %s are %j', (name, expected) => {
  expect(servicesInFront(SCENARIOS.find((each) => each.name === name)!)).toEqual(expected);
});
