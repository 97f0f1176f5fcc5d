// Starts the agent's metrics server and, if the environment asks for them, its traces. Their libraries are loaded shortly
// after the agent has begun its work.
import type { Clock } from '@reknit/runtime';
import type { MetricsSource, MetricsText } from './agent-metrics.js';
import { type MetricsServerOptions, startMetricsServer } from './metrics-server.js';
import type { Traces } from './traces.js';

export interface Observation {
  readonly metricsUrl: string | undefined;
  /** Resolves once what was to be sent is sent, or cannot be. */
  end(): Promise<void>;
}

export interface ObservationOptions extends MetricsSource, Pick<MetricsServerOptions, 'secure'> {
  readonly clock: Clock;
  readonly observer: string;
  /** The `host:port` addresses in order of preference. */
  readonly wanted: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly warn: (text: string) => void;
}

/** Loading waits until the start-up work is done. Earlier events are kept. */
const LOAD_AFTER_MS = 2000;
/** An agent that is told to stop does so even if no collector answers. */
const LAST_SPANS_WITHIN_MS = 1000;

export async function startObservation(options: ObservationOptions): Promise<Observation> {
  const { clock, wanted, environment } = options;
  let metrics: Promise<() => Promise<MetricsText>> | undefined;
  const load = (): Promise<() => Promise<MetricsText>> => {
    metrics ??= import('./agent-metrics.js').then(({ createAgentMetrics }) => createAgentMetrics(options));
    return metrics;
  };
  const server = await startMetricsServer({ wanted, secure: options.secure, render: async () => (await load())() });
  let traces: Promise<Traces | undefined> | undefined;
  const timer = clock.after(LOAD_AFTER_MS, () => {
    void load();
    if (wantsTraces(environment)) traces = loadTraces(options);
  });
  return {
    metricsUrl: server.url,
    end: async () => {
      timer.cancel();
      server.close();
      await (await traces)?.end(LAST_SPANS_WITHIN_MS);
    },
  };
}

/** The names are OpenTelemetry's; the library reads the rest of them. */
const wantsTraces = (environment: ObservationOptions['environment']): boolean =>
  environment.OTEL_SDK_DISABLED !== 'true' &&
  [environment.OTEL_EXPORTER_OTLP_ENDPOINT, environment.OTEL_EXPORTER_OTLP_TRACES_ENDPOINT].some(
    (endpoint) => endpoint !== undefined && endpoint !== '',
  );

const INSTALL_TRACES =
  'npm install @opentelemetry/api@1 @opentelemetry/resources@2 @opentelemetry/sdk-trace-base@2 @opentelemetry/exporter-trace-otlp-http';

/** The installed package has OpenTelemetry only as an optional peer. Without it the agent goes on, and exports nothing. */
async function loadTraces({ events, observer, clock, warn }: ObservationOptions): Promise<Traces | undefined> {
  try {
    return (await import('./traces.js')).startTraces(events, observer, clock);
  } catch (error) {
    warn(`no traces are exported, because OpenTelemetry cannot be loaded (${error}); beside reknit, run  ${INSTALL_TRACES}`);
    return undefined;
  }
}
