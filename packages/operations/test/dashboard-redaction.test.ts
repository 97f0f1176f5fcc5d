import { render, say } from '@reknit/base/codes';
import { expect, test } from 'vitest';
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
