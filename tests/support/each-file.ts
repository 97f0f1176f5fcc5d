// Runs before each test file, and reports its processor time to scripts/run-tests.mjs.
import { afterAll, TestRunner } from 'vitest';
import { takeCpuSeconds } from './cpu-time.js';

const { file } = TestRunner.getCurrentSuite();
afterAll(() => void Object.assign(file.meta, { cpuSeconds: takeCpuSeconds() }));
