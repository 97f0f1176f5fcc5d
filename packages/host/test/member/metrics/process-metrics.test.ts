import perfHooks from 'node:perf_hooks';
import { Registry } from 'prom-client';
import { expect, test, vi } from 'vitest';
import { collectProcessMetrics } from '../../../src/member/metrics/process-metrics.js';

const HOUR_MS = 3_600_000;

test('the metrics of the process need no timer that wakes it', async () => {
  const monitor = vi.spyOn(perfHooks, 'monitorEventLoopDelay');
  const registry = new Registry();
  collectProcessMetrics(registry);
  for (const [options] of monitor.mock.calls) expect(options?.resolution).toBeGreaterThan(HOUR_MS);
  const text = await registry.metrics();
  expect(text).toContain('process_resident_memory_bytes');
  expect(text).toContain('nodejs_eventloop_lag_seconds');
  expect(text).not.toContain('nodejs_eventloop_lag_p99_seconds');
});
