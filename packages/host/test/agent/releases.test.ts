import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { noteInHistory, readReleases } from '../../src/agent/desired/history.js';
import { nameOfRelease } from '../../src/agent/desired/releases.js';

const declarationOf = (name: string) => ({
  components: [{ name: 'web', cwd: '/srv/current', release: `/srv/${name}`, policy: {}, env: {}, command: [] }],
  pages: [],
});

function openHistory() {
  const directory = mkdtempSync(join(tmpdir(), 'releases-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const config = join(directory, 'config.json');
  const note = (revision: number, name: string, rollout: object, fleet?: object) =>
    noteInHistory(
      config,
      { revision, declaration: declarationOf(name), rollout: { revision, phase: 'applied', changes: [], ...rollout }, fleet },
      revision,
    );
  const releases = () => readReleases(config).map(({ path, by, withdrawn }) => [path, by, withdrawn]);
  note(1, '41', { by: 'first' });
  return { note, releases, file: join(directory, 'history.json') };
}

const ROLLED_BACK = [
  ['/srv/42', 'second', { by: 'third', at: 3 }],
  ['/srv/41', 'first', undefined],
];

test('a withdrawal outlasts the revisions, and ends with a new deploy of that release', () => {
  const { note, releases } = openHistory();
  note(2, '42', { by: 'second' });
  note(3, '41', { by: 'third', code: 'revision.rollback' });
  for (let revision = 4; revision < 30; revision++) note(revision, '41', { by: 'scaler' });
  expect(releases()).toEqual(ROLLED_BACK);
  note(30, '42', { by: 'fourth' });
  note(31, '43', { by: 'fifth' });
  note(32, '42', { revision: 31, phase: 'restored' });
  expect(releases()).toEqual([
    ['/srv/41', 'first', undefined],
    ['/srv/43', 'fifth', { at: 32 }],
    ['/srv/42', 'fourth', undefined],
  ]);
});

test('the history of an older agent tells its releases', () => {
  const { note, releases, file } = openHistory();
  note(2, '42', { by: 'second' });
  note(3, '41', { by: 'third (rollback to 1)' });
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), releases: undefined }));
  expect(releases()).toEqual(ROLLED_BACK);
});

test('a host that has missed a deploy learns of it from the rollback', () => {
  const { note, releases } = openHistory();
  const previous = { revision: 2, shares: [declarationOf('42')] };
  note(
    3,
    '41',
    { by: 'third (rollback to 1)', code: 'revision.rollback' },
    { revision: 3, rollout: { revision: 3 }, declaration: { shares: [declarationOf('41')] }, previous },
  );
  expect(releases()).toEqual([['/srv/42', expect.any(String), { by: 'third', at: 3 }], ROLLED_BACK[1]]);
});

test.each([
  ['/srv/v2', '/srv/current', undefined, 'v2'],
  ['/srv/v2/api', '/srv/current/api', undefined, 'v2'],
  ['/srv/releases/42/api', undefined, undefined, '42'],
  ['/releases/shop/42', undefined, '/releases/shop/41', '42'],
  ['/srv/v2/api', undefined, '/srv/v1/api', 'v2'],
  ['/srv/shop', undefined, undefined, undefined],
])('%s behind %s, after %s, is named %s', (path, link, earlier, name) => {
  expect(nameOfRelease({ component: 'web', path, link }, earlier ? [{ component: 'web', path: earlier }] : [])).toBe(name);
});
