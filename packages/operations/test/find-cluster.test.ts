import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { findCluster } from '../src/cluster/deployment/find-cluster.js';
import { rememberUp } from '../src/cluster/deployment/last-up.js';
import { LAYOUT_DEFAULTS, planLayout, writeLayout } from '../src/cluster/layout/layout.js';

let home: string;
beforeEach(() => {
  home = scratchDirectory();
  vi.stubEnv('XDG_STATE_HOME', home);
  vi.stubEnv('REKNIT_ENDPOINTS', '');
  vi.stubEnv('REKNIT_DATA', '');
});
afterEach(() => vi.unstubAllEnvs());

const last = { dataDir: '/d', endpoints: ['http://127.0.0.1:1', 'http://127.0.0.1:2'] };

test('--endpoints wins over REKNIT_ENDPOINTS, which wins over the last up', () => {
  rememberUp(last);
  expect(findCluster(undefined)).toEqual(last);
  vi.stubEnv('REKNIT_ENDPOINTS', 'http://a:3');
  expect(findCluster(undefined)).toEqual({ endpoints: ['http://a:3'], dataDir: undefined });
  expect(findCluster('b:4,c:5')).toEqual({ endpoints: ['http://b:4', 'http://c:5'], dataDir: undefined });
});

test('endpoints of the last up lead to its directory', () => {
  rememberUp(last);
  expect(findCluster('127.0.0.1:2').dataDir).toBe('/d');
});

test('without any of them the command says how to name one', () => {
  expect(() => findCluster(undefined)).toThrow(/no cluster is known here; start one with .* --endpoints/);
  expect(() => findCluster('a')).toThrow(/--endpoints holds "a"; write HOST:PORT/);
});

test('REKNIT_DATA names one by its directory, beside the last one', () => {
  rememberUp(last);
  const dataDir = join(home, 'other');
  writeLayout(dataDir, { ...planLayout({ ...LAYOUT_DEFAULTS, clientPort: 7 }, 'cluster'), nodes: [] });
  vi.stubEnv('REKNIT_DATA', dataDir);
  vi.stubEnv('REKNIT_ENDPOINTS', 'http://a:3');
  expect(findCluster(undefined)).toEqual({ endpoints: [], dataDir });
  expect(findCluster('b:4').endpoints).toEqual(['http://b:4']);
  vi.stubEnv('REKNIT_DATA', join(home, 'nowhere'));
  expect(() => findCluster(undefined)).toThrow(/there is no cluster in .*nowhere; name its directory/);
});
