import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { backupCredentials } from '../../src/agent/backup/secrets.js';

it('finds a secret that contains # in the file of credentials, as the backup reads it', () => {
  const directory = mkdtempSync(join(tmpdir(), 'reknit-secrets-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const envFile = join(directory, 's3.env');
  writeFileSync(envFile, 'AWS_REGION=here\nAWS_SECRET_ACCESS_KEY=se#cret\n');
  expect(backupCredentials({ envFile }, {})).toEqual(['se#cret']);
  expect(backupCredentials({ envFile: directory }, {})).toEqual([]);
});
