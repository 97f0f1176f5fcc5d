// What only a real agent runs: metrics and traces, the dashboard, the rotation of its logs, the warnings about its certificates,
// and the search for new units and containers.
import { join } from 'node:path';
import { isLoopback, isWildcard } from '@reknit/config';
import { createNodePlatform, provingPlatform } from '@reknit/members';
import type { Runtime } from '@reknit/runtime';
import type { AgentConfig } from './agent-config.js';
import { agentDirectory, readAgentFile } from './agent-files.js';
import { watchExpiry } from './certificate-expiry.js';
import { DashboardListener, type LoadDashboard } from './dashboard/listener.js';
import { startObservation } from './observe/observation.js';
import { rotateOwnLogs } from './own-logs.js';
import type { AgentPlatform, AgentServices, ServiceSources } from './platform.js';
import { Discovery } from './watch/discovery.js';

export async function startNodeServices(
  config: AgentConfig,
  { runtime, secret, tls }: Pick<AgentPlatform, 'runtime' | 'secret' | 'tls'>,
  { driver, backup, owners, found, ...sources }: ServiceSources,
  loadDashboard: LoadDashboard | undefined,
): Promise<AgentServices> {
  const { engine, events, specification } = sources;
  const { metricsUrl, ...observation } = await startObservation({
    clock: runtime.clock,
    events,
    status: () => engine.status(),
    backup,
    conditions: () => engine.conditions(),
    subjects: () => driver.subjects,
    signals: (subject) => driver.signals?.(subject) ?? [],
    observer: engine.status().observer,
    secure: tls?.endpoint.secure,
    wanted: metricsAddresses(config),
    environment: process.env,
    warn: (text) => runtime.log.log('warn', text),
  });
  warnOfMetricsPort(config, metricsUrl, runtime);
  const platform = provingPlatform(createNodePlatform(tls), secret);
  const dashboard = loadDashboard && new DashboardListener({ config, runtime, platform, ...sources }, loadDashboard);
  await dashboard?.listen([...specification.declaration.components, ...(config.previous?.components ?? [])]);
  const logs = rotateOwnLogs(config, runtime, engine);
  const expiry =
    config.tls &&
    watchExpiry({
      clock: runtime.clock,
      files: [config.tls.cert, config.tls.ca],
      stateFile: join(agentDirectory(config.dataDir), 'certificates-reported'),
      report: (notice) => engine.notify(notice),
    });
  const discovery = new Discovery(runtime, { owners, found, specification });
  await discovery.begin();
  const stop = (): Promise<void> => {
    discovery.end();
    logs.end();
    expiry?.cancel();
    dashboard?.close();
    return observation.end();
  };
  return { metricsUrl, dashboard, stop };
}

function warnOfMetricsPort({ metricsListen }: AgentConfig, url: string | undefined, { log }: Runtime): void {
  if (url === undefined) log.log('warn', 'no port is free for the metrics');
  else if (metricsListen !== undefined && ![':0', `:${new URL(url).port}`].some((port) => metricsListen.endsWith(port)))
    log.log('warn', `cannot listen on ${metricsListen}, so the metrics are at ${url}; free that port and restart the agent`);
}

/** The port that the last agent had is the one that scrapers know. */
function metricsAddresses({ dataDir, metricsListen, tls, gossip }: AgentConfig): readonly string[] {
  const last = readAgentFile(dataDir)?.metricsUrl;
  return [metricsListen, last === undefined ? undefined : new URL(last).host]
    .filter((address) => address !== undefined)
    .filter((address) => address === metricsListen || !isWildcard(address))
    .filter((address) => tls !== undefined || isLoopback(address) || (address === metricsListen && gossip?.insecure === true));
}
