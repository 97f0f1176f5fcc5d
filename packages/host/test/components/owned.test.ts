// `unit:` and `container:` in reknit.yaml.
import { expect, it } from 'vitest';
import { parseReknitFile } from '../../src/components.js';

const parse = (web: object): ReturnType<typeof parseReknitFile> =>
  parseReknitFile(JSON.stringify({ components: { web } }), '/srv');

it.each([{ unit: 'nginx.service' }, { container: 'shop/web' }, { container: 'web', recover: { dependsOn: [] } }])(
  '%j is only observed by default',
  (web) =>
    expect(parse(web)).toMatchObject({ file: { components: [{ instances: 1, policy: { isOwned: true, mode: 'observe' } }] } }),
);

it.each([
  [{ mustRun: true }, { mode: 'active', mustRun: { pageAfterMs: 300_000 } }],
  [{ mustRun: { pageAfter: '10s' } }, { mode: 'active', mustRun: { pageAfterMs: 10_000 } }],
  [
    { mustRun: true, recover: { mode: 'observe' } },
    { mode: 'observe', mustRun: { pageAfterMs: 300_000 } },
  ],
  [{ mustRun: false }, { mode: 'observe', mustRun: undefined }],
])('a unit with %j has the policy %j', (fields, expected) => {
  const read = parse({ unit: 'nginx', ...fields });
  const { mode, mustRun } = read.ok ? read.file.components[0]!.policy : {};
  expect({ mode, mustRun }).toEqual(expected);
});

it.each<[object, RegExp]>([
  [{ unit: 'nginx', command: 'nginx' }, /cannot be combined with unit/],
  [{ unit: 'nginx', container: 'nginx' }, /keep one of them/],
  [{ unit: 'nginx', env: { A: 'b' } }, /systemd runs it; set that in the unit/],
  [{ container: 'web', instances: 2 }, /one service on each of its hosts/],
  [{ container: 'web', rollout: {} }, /Docker runs it/],
  [{ unit: 'backup.timer' }, /runs no program/],
  [{ command: 'nginx', mustRun: true }, /only to a unit or a container/],
  [{ unit: 'nginx', mustRun: '10m' }, /pageAfter/],
  [{ unit: 'postgresql@' }, /template/],
  [{ unit: '--help' }, /name of a systemd service/],
])('%j is refused', (web, why) => {
  expect(parse(web)).toMatchObject({ problems: [{ text: expect.stringMatching(why) }] });
});
