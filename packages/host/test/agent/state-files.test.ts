import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readAgentFile } from '../../src/agent/agent-files.js';
import { readHistory } from '../../src/agent/desired/history.js';

const dataDir = mkdtempSync(join(tmpdir(), 'reknit-state-'));
mkdirSync(join(dataDir, 'agent'));
afterAll(() => rmSync(dataDir, { recursive: true }));

function agentFileOf(text: string): unknown {
  writeFileSync(join(dataDir, 'agent/agent.json'), text);
  return readAgentFile(dataDir);
}

const OLDEST = { process: { pid: 7, startTime: 9 }, address: 'unix:control.sock', secretFile: 'secret' };
const NEWEST = { ...OLDEST, followsSecret: true, metricsUrl: 'm', dashboardUrl: 'd', namespaces: 'net:[1],pid:[2]' };

test('agent.json is read as the first, this and a later version write it, and as an editor saves it', () => {
  expect(agentFileOf(JSON.stringify(OLDEST))).toEqual(OLDEST);
  expect(agentFileOf(JSON.stringify({ ...NEWEST, later: 1 }))).toEqual(NEWEST);
  expect(agentFileOf(`\uFEFF${JSON.stringify(NEWEST)}\r\n  `)).toEqual(NEWEST);
});

test.each(['', 'null', '{}', '{"process":{"pid"', JSON.stringify({ ...OLDEST, process: 7 })])(
  'the damaged agent.json %j counts as missing',
  (text) => {
    expect(agentFileOf(text)).toBeUndefined();
  },
);

test('a damaged entry of the history is skipped, and the others keep all their fields', () => {
  const revision = { revision: 2, components: [], by: 'ann' };
  writeFileSync(join(dataDir, 'history.json'), JSON.stringify({ revisions: [null, { revision: 1 }, revision] }));
  expect(readHistory(join(dataDir, 'config.json'))).toEqual([revision]);
});
