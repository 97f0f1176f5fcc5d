import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { render, say } from '@reknit/base/codes';
import { agentConfigPath, componentsDirectory, historyPath } from '@reknit/host/agent';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { Redaction } from '../src/dashboard/redaction.js';

test('the values of a code are redacted, also those that are named like an identifier', async () => {
  const redaction = new Redaction({
    config: { dataDir: import.meta.dirname },
    specification: { report: { revision: 1 } },
  } as never);
  const json = await redaction.toJson(say('cause.missing-file', { name: 'postgres://app:hunter2hunter2@db/orders' }));
  expect(json).not.toContain('hunter2');
  expect(render(JSON.parse(json))).toBe(JSON.parse(json).text);
});

test('the values of earlier revisions and those that an agent has kept are redacted, but no former address', async () => {
  const dataDir = scratchDirectory();
  const components = [{ name: 'removed', env: { GREETING: 'declared-earlier', PRICES: 'prices.example:8000' } }];
  for (const each of [join(dataDir, 'agent'), componentsDirectory(dataDir)]) mkdirSync(each, { recursive: true });
  writeFileSync(historyPath(agentConfigPath(dataDir)), JSON.stringify({ revisions: [{ revision: 1, components }] }));
  writeFileSync(join(componentsDirectory(dataDir), 'removed-1.redact.json'), JSON.stringify([['A', 'read-earlier']]));
  const redact = await new Redaction({ config: { dataDir }, specification: { report: { revision: 2 } } } as never).current();
  expect(redact('declared-earlier read-earlier prices.example:8000')).toBe('(left out) (left out) prices.example:8000');
});
