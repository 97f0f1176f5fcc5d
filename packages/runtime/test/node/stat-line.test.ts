import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readlinkSync } from 'node:fs';
import { attempt } from '@reknit/base';
import { expect, onTestFinished, test } from 'vitest';
import { readStatLine } from '../../src/node/stat-line.js';

test('a polled file stays open, shows each change, and is closed when its process is gone', async () => {
  const child = spawn('sleep', ['1000']);
  onTestFinished(() => void child.kill('SIGKILL'));
  const read = (): string | undefined => readStatLine(child.pid!);
  const isIts = (file: string): unknown => attempt(() => readlinkSync(`/proc/self/fd/${file}`))?.includes(`/${child.pid}/`);
  const held = (): number => readdirSync('/proc/self/fd').filter(isIts).length;
  await expect.poll(() => [read(), read(), held()].at(-1)).toBe(1);
  child.kill('SIGSTOP');
  await expect.poll(read).toContain(') T ');
  child.kill('SIGKILL');
  await once(child, 'exit');
  expect([read(), held()]).toEqual([undefined, 0]);
});
