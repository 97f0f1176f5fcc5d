import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { collectProcess, waitsOf } from '../../examine/src/process-facts.js';

vi.mock('node:timers/promises', () => ({ setTimeout: vi.fn() }));

/** Examines a real process that loops, and kills it after this many looks at its threads. */
async function examineLoop(looks: number) {
  const child = spawn('sh', ['-c', 'echo; while :; do :; done']);
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  await expect.poll(() => waitsOf([child.pid!])).toEqual({ running: 1 });
  let pauses = 0;
  vi.mocked(sleep).mockImplementation(async () => {
    if (pauses++ !== looks) return;
    child.kill('SIGKILL');
    await once(child, 'exit');
  });
  return collectProcess([child.pid!], [], 'silent');
}

test.runIf(process.platform === 'linux')('a busy process that exits during its examination is not taken for idle', async () => {
  expect(await examineLoop(1)).toMatchObject({ runnableShare: 1 });
  await expect(examineLoop(0)).rejects.toThrow('before their load was measured');
});
