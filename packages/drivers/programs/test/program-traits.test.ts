// Which output a program gets, judged from its command and its scripts.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { chooseOutput } from '../src/process/choose-output.js';

const REOPENS = 'echo starting > /dev/stderr';
const scripts = (start) => JSON.stringify({ scripts: { start } });

function outputOf(line, files = {}, { env = {}, declared = undefined } = {}) {
  const cwd = scratchDirectory();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
  const words = line.replaceAll('CWD', cwd).split(' ');
  const chosen = chooseOutput({ words, cwd, env: { PATH: join(cwd, 'bin'), ...env } }, declared, cwd);
  return chosen.env?.NODE_OPTIONS?.replace(/".*"/, 'MODULE') ?? (chosen.warning === undefined ? chosen.kind : 'warning');
}

test.each([
  ['node app.js', {}],
  ['/opt/node/bin/node app.js', {}],
  ['env A=1 nice node app.js', {}],
  ['npm start', { 'package.json': scripts('next start') }],
  ['sh s.sh', { 's.sh': 'exec "$NODE" a.js' }],
  ['make start', { Makefile: 'start:\n\t@node a.js' }],
  ['python3 wrap.py', { 'wrap.py': 'subprocess.run(["node", "a.js"])' }],
  ['./server', { server: '#!/usr/bin/env node\n' }],
  ['next start', { 'bin/next': '#!/usr/bin/env node\n' }],
  ['sh start.sh', { 'start.sh': `# ${REOPENS}\nexec node app.js` }],
  [
    'bash CWD/start',
    {
      start: '#!/bin/bash\n"$(dirname "$0")/lib/run.sh"',
      'lib/run.sh': 'node_modules/.bin/x',
      'node_modules/.bin/x': '#!/usr/bin/node',
    },
  ],
])('%s gets the file', (line, files) => {
  expect(outputOf(line, files)).toBe('file');
});

test.each([
  ['python3 app.py --node-id 1', { 'package.json': scripts('node build.js') }],
  ['python3 -m http.server -d .', { 'package.json': scripts('node build.js') }],
  ['sh start.sh', { 'start.sh': 'echo this node starts # not node\nexec ./app' }],
  ['python3 graph.py', { 'graph.py': 'kinds = ["node", "edge"]' }],
  ['make', { Makefile: 'all:\n\tmake other' }],
  ['sh loop.sh', { 'loop.sh': 'sh loop.sh' }],
])('%s gets a pipe', (line, files) => {
  expect(outputOf(line, files)).toBe('pipe');
});

test.each([
  ['sh start.sh', { 'start.sh': `${REOPENS}\nexec node app.js` }],
  ['npm start', { 'package.json': scripts('sh prepare.sh && node app.js'), 'prepare.sh': REOPENS }],
  ['npm --prefix CWD/web start', { 'web/package.json': scripts(`${REOPENS}; node app.js`) }],
  ['node .', { 'package.json': '{"main":"app.js"}', 'app.js': "fs.writeFileSync('/proc/self/fd/1', 'x')" }],
  ['node app.js --log /dev/stdout', {}],
])('%s gets a pipe for which Node.js waits', (line, files) => {
  expect(outputOf(line, files)).toBe('--require MODULE');
});

test('the declared options of Node.js are kept, and a program that handles them itself gets none', () => {
  expect(outputOf('node app.js', {}, { env: { LOG: '/dev/stdout', NODE_OPTIONS: '--expose-gc' } })).toBe(
    '--expose-gc --require MODULE',
  );
  for (const rest of ['node --permission app.js', 'node --env-file=.env app.js', 'NODE_OPTIONS=-x node app.js'])
    expect(outputOf('sh start.sh', { 'start.sh': `${REOPENS}; ${rest}` })).toBe('warning');
});

test('a declared output is obeyed', () => {
  expect(outputOf('./packed-binary', {}, { declared: 'file' })).toBe('file');
  expect(outputOf('node app.js', {}, { declared: 'pipe' })).toBe('--require MODULE');
});
