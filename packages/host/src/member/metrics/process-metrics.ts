// The standard metrics of a Node.js process: memory, handles and garbage collection. They are read at each scrape.
import { collectDefaultMetrics, type Registry } from 'prom-client';

/**
 * prom-client samples the event loop's delay a hundred times a second, which would wake an idle member more often than all
 * its other work. That timer is therefore disabled; `reknit_event_loop_delay_seconds` gives the same information.
 */
const NEVER_MS = 2 ** 31 - 1;
const LOOP_LAG_METRICS = ['min', 'max', 'mean', 'stddev', 'p50', 'p90', 'p99'].map(
  (name) => `nodejs_eventloop_lag_${name}_seconds`,
);

export function collectProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: NEVER_MS });
  for (const name of LOOP_LAG_METRICS) registry.removeSingleMetric(name);
}
