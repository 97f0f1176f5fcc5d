// Writes the services that were found as a `reknit.yaml`. Probes and repairs are only suggested, because the user must choose them.

import { isIgnoredService, readFound } from '@reknit/host/agent';
import {
  createOwners,
  discover,
  type FoundService,
  listenersSeenBy,
  listeningPortsOf,
  type Owners,
  pidsOf,
} from '@reknit/owners';
import { readAgentConfig } from '../cluster/layout/agent-config.js';
import { inOneLine, pagesLines } from './channel-flags.js';
import { lacksOf, requireOwner } from './lacks.js';
import { settingsOfWatch } from './watch-settings.js';

const HEAD = `# The services that "reknit watch" has found. Add probes where you want them. What you remove is found again, unless it is ignored.
# Give this file to a running watch with  reknit apply -f FILE , or start it with  reknit up -d -f FILE .
# Nothing is restarted unless a component says  recover: { mode: active } ; see docs/watch.md.`;

const WEB_PORTS = [80, 3000, 5000, 8000, 8080];

/**
 * Returns the text of the file, and what could not be seen for it.
 * @param dataDir that of the watch, whose names and settings the file keeps
 * @throws OperationError if no owner answers
 */
export async function declarationText(
  dataDir: string,
  owners: Owners = createOwners(),
): Promise<{ text: string; warnings: readonly string[] }> {
  const config = readAgentConfig(dataDir);
  const { watch, pages } = settingsOfWatch(config);
  const discovery = await discover(owners, readFound(dataDir).services);
  const lacks = await lacksOf(owners, discovery);
  requireOwner(discovery, lacks);
  const services = discovery.services.filter((each) => !isIgnoredService(watch, each));
  const listeners = listenersSeenBy('self');
  const entryOf = async ({ kind, name, component }: FoundService): Promise<string> => {
    const [state, declared] = await Promise.all([owners[kind].read(name), owners[kind].declaration(name)]);
    const addresses =
      kind === 'unit'
        ? listeningPortsOf(pidsOf(state), listeners).map((port) => ({ port, address: `127.0.0.1:${port}` }))
        : (declared?.ports ?? []).flatMap(({ port, published }) =>
            published === undefined
              ? []
              : { port, address: `${/^[1-9][\d.]+$/.test(published.host) ? published.host : '127.0.0.1'}:${published.port}` },
          );
    const web = addresses.find(({ port }) => WEB_PORTS.includes(port));
    const probe = web === undefined ? addresses[0] && `tcp: "${addresses[0].address}"` : `http: "http://${web.address}/"`;
    // Compose refuses a cycle of dependencies, as Reknit does. systemd allows one.
    const needs = services.filter(
      (other) => kind === 'container' && other.kind === kind && declared?.requires.includes(other.name),
    );
    const remark =
      declared?.hasHealthCheck === true ? '    # Its own health check is its probe.' : probe && `    # detect: [{ ${probe} }]`;
    const dependsOn =
      needs.length > 0
        ? `    recover: { dependsOn: [${needs.map((other) => inOneLine(other.component)).join(', ')}] }`
        : undefined;
    return [`  ${inOneLine(component)}:`, `    ${kind}: ${inOneLine(name)}`, remark, dependsOn].filter(Boolean).join('\n');
  };
  const entries = await Promise.all(services.map(entryOf));
  const { template: _, ...fields } = watch;
  const settings = [
    ...(config?.isOfWatch === true ? [`data: ${inOneLine(dataDir)}`] : []),
    `watch: ${Object.keys(fields).length === 0 ? true : inOneLine(fields)}`,
    ...pagesLines(pages),
  ];
  const text = [HEAD, ...settings, entries.length === 0 ? 'components: {}' : 'components:', ...entries, ''].join('\n');
  return { text, warnings: lacks.map((lack) => lack.text) };
}
