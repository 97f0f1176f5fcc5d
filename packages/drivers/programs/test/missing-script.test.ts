import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import type { ProcessInstance } from '../../launch/src/instantiate.js';
import { missingScript } from '../src/process/missing-script.js';

const cwd = mkdtempSync(join(tmpdir(), 'reknit-script-'));
writeFileSync(join(cwd, 'app.js'), '');
afterAll(() => rmSync(cwd, { recursive: true }));

function check(line: string, fields: object = {}): string | undefined {
  const [command, ...args] = line.startsWith('sh -c ') ? ['sh', '-c', line.slice('sh -c '.length)] : line.split(' ');
  return missingScript({ command, args, cwd, env: {}, ...fields } as ProcessInstance);
}

test.each([
  'node gone.js app.js',
  '/usr/bin/node --max-old-space-size=512 -r dotenv/config gone',
  'env A=1 python3.11 -u gone.py',
  'bash -euo pipefail gone.sh',
  'sh -c exec ruby gone.rb',
  'java -Xmx1g -jar gone.jar',
])('the script of "%s" is reported as missing', (line) => {
  expect(check(line)).toContain(`its script ${cwd}/gone`);
});

test.each([
  'node app.js gone.js',
  'node app',
  'node .',
  'node --run start',
  'node -e gone',
  'python3 -m gone',
  'sh -c cd elsewhere && node gone.js',
  'env -C elsewhere node gone.js',
  'java com.example.Gone',
  'bun run start',
  'nginx gone.js',
])('"%s" is not taken for a missing script', (line) => {
  expect(check(line)).toBeUndefined();
});

test('a script that a hook may build is not looked for', () => {
  expect(check('node gone.js', { hooks: { 'before-start': {} } })).toBeUndefined();
});
