import { expect, test } from 'vitest';
import { checkLinks } from '../../src/agent/plan/checks.js';

const on = (...names: readonly (string | undefined)[]) =>
  names.map((name, at) => ({
    host: `h${at}`,
    components: [{ name: 'web', cwd: '/current', ...(name && { release: `/${at}/${name}` }) }],
  }));

test('a deploy is refused if the link was forgotten on one host', () => {
  expect(checkLinks(on('v1', 'v1'), on('v2', 'v1'))).toMatchObject([
    { kind: 'impossible', text: expect.stringContaining('/0/v2 on h0, /1/v1 on h1') },
  ]);
});

test.each([
  ['all links have moved', on('v1', 'v1'), on('v2', 'v2')],
  ['each host names its releases', on('1201', '1202'), on('1301', '1302')],
  ['no release is recorded yet', on(undefined, undefined), on('1301', '1302')],
])('a deploy goes ahead if %s', (_, present, wanted) => {
  expect(checkLinks(present, wanted).filter((finding) => 'kind' in finding)).toEqual([]);
});
