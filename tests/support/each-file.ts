// Runs before each test file, and reports its processor time to scripts/run-tests.mjs.
import { readdirSync } from 'node:fs';
import { setPriority } from 'node:os';
import { afterAll, TestRunner, vi } from 'vitest';
import { takeCpuSeconds } from './cpu-time.js';

// A worker lowers its own priority, because vitest gives it only a minute to start. Linux keeps a priority for each thread.
if (process.env.TESTS_NICE !== undefined)
  for (const thread of readdirSync('/proc/self/task')) setPriority(Number(thread), Number(process.env.TESTS_NICE));
delete process.env.TESTS_NICE;

// The next file may run in the same process.
afterAll(() => void vi.restoreAllMocks().unstubAllEnvs().useRealTimers());

const { file } = TestRunner.getCurrentSuite();
afterAll(() => void Object.assign(file.meta, { cpuSeconds: takeCpuSeconds() }));
