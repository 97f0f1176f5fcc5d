import { expect, test } from 'vitest';
import { portsFor } from '../../src/agent/plan/scale.js';

test.each([
  [[8000], [8000, 8001, 8002, 8003]],
  [
    [8000, 8010],
    [8000, 8010, 8020, 8030],
  ],
  [
    [8000, 8001, 8005],
    [8000, 8001, 8005],
  ],
  [[8998], [8998]],
  [[65_534], [65_534]],
  [[], []],
])('four instances of a program with the ports %j get %j beside another on 9000', (ports, expected) => {
  const web = { name: 'web', command: ['web'], ports };
  expect(portsFor(web, 4, [web, { name: 'other', ports: [9000] }])).toEqual(expected);
});
