// Starts the agent's metrics server and, if the environment asks for them, its traces. Most agents are never scraped, so the
// library of the metrics is loaded by the first request, or once many events wait to be counted.
import type { EngineEvent } from '@reknit/engine';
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
const UNCOUNTED_MAX = 256;
/** An agent that is told to stop does so even if no collector answers. */
const LAST_SPANS_WITHIN_MS = 1000;

export async function startObservation(options: ObservationOptions): Promise<Observation> {
  const { clock, wanted, environment } = options;
  const metrics = lazyMetrics(options);
  const server = await startMetricsServer({ wanted, secure: options.secure, render: metrics });
  let traces: Promise<Traces | undefined> | undefined;
  const timer = clock.after(LOAD_AFTER_MS, () => {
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

function lazyMetrics(options: ObservationOptions): () => Promise<MetricsText> {
  const uncounted: EngineEvent[] = [];
  let loaded: Promise<() => Promise<MetricsText>> | undefined;
  const load = async (): Promise<() => Promise<MetricsText>> => {
    try {
      return (await import('./agent-metrics.js')).createAgentMetrics(options, uncounted);
    } finally {
      unfollow();
      uncounted.length = 0;
    }
  };
  const unfollow = options.events.follow(0, (event) => {
    // A failure is the answer to each request.
    if (uncounted.push(event) === UNCOUNTED_MAX) (loaded ??= load()).catch(() => undefined);
  });
  return async () => (await (loaded ??= load()))();
}

/** The names are OpenTelemetry's; the library reads the rest of them. */
const wantsTraces = (environment: ObservationOptions['environment']): boolean =>
  environment.OTEL_SDK_DISABLED !== 'true' &&
  [environment.OTEL_EXPORTER_OTLP_ENDPOINT, environment.OTEL_EXPORTER_OTLP_TRACES_ENDPOINT].some(
    (endpoint) => endpoint !== undefined && endpoint !== '',
  );

const INSTALL_TRACES =
  'npm install @opentelemetry/api @opentelemetry/resources @opentelemetry/sdk-trace @opentelemetry/exporter-trace-otlp-http';

/** The installed package has OpenTelemetry only as an optional peer. Without it the agent goes on, and exports nothing. */
async function loadTraces({ events, observer, clock, warn }: ObservationOptions): Promise<Traces | undefined> {
  try {
    return (await import('./traces.js')).startTraces(events, observer, clock);
  } catch (error) {
    warn(`no traces are exported, because OpenTelemetry cannot be loaded (${error}); beside reknit, run  ${INSTALL_TRACES}`);
    return undefined;
  }
}
