// The parts of the picture that need no process: which addresses an error has tried, and the files of the pictures.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import type { LoggedError } from '@reknit/diagnosis/causes';
import { createNodeRuntime } from '@reknit/runtime/node';
import { expect, onTestFinished, test } from 'vitest';
import { failedCallsIn } from '../src/picture/misdirections.js';
import { PictureFiles } from '../src/picture/picture-files.js';

test.each([
  ['connect ECONNREFUSED 127.0.0.1:80', false, ['127.0.0.1:80']],
  ['connect ECONNREFUSED ::1:80', false, ['[::1]:80']],
  ['cannot connect to localhost:80', false, ['127.0.0.1:80', '[::1]:80']],
  ['connect() failed, upstream: "http://[::1]:80"', true, ['127.0.0.1:80', '[::1]:80']],
  ['Connection refused', false, ['10.0.0.1:5432']],
  ['listen EADDRINUSE: cannot connect, address in use 127.0.0.1:80', false, []],
])('"%s" (of a proxy: %s) has tried %j', (line, isProxy, tried) => {
  const errors = [{ source: 'log', lines: [line], lastAt: 0 } as unknown as LoggedError];
  expect(failedCallsIn({ errors, isProxy }, ['10.0.0.1:5432']).flatMap((call) => call.tried)).toEqual(tried);
});

function pictures() {
  const directory = mkdtempSync(`${tmpdir()}/reknit-pictures-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const files = new PictureFiles(createNodeRuntime({ log: { log: () => {} } }).disk, directory);
  const write = (subject: string, at: number) =>
    files.write(subject, { savedAt: at, looks: [{ at }], callees: [], errors: [], lines: [] });
  return { directory, files, write };
}

test('the oldest pictures of removed services are removed, and none of a present one', () => {
  const { directory, files, write } = pictures();
  for (let at = 0; at < 70; at++) write(`job${at}`, at);
  files.removeOldest((subject) => subject === 'job0');
  expect(readdirSync(directory)).toHaveLength(33);
  expect(['job0', 'job1', 'job69'].map((subject) => files.read(subject, 100)?.savedAt)).toEqual([0, undefined, 69]);
});

test('a picture is still in the past after the clock was set back', () => {
  const { files, write } = pictures();
  write('web-1', 9000);
  expect(files.read('web-1', 2000)?.looks).toEqual([{ at: 2000 }]);
});
