// Writes the services that were found as a `reknit.yaml`. Probes and repairs are only suggested, because the user must choose them.

import { parseReknitFile } from '@reknit/host/components';
import type { ProcessComponent } from '@reknit/kinds';
import {
  createOwners,
  discover,
  type FoundService,
  listenersSeenBy,
  listeningPortsOf,
  type Owners,
  pidsOf,
} from '@reknit/owners';
import { lacksOf, requireOwner } from './lacks.js';

const HEAD = `# The services that "reknit watch" has found. Remove those that you do not care about, and add probes to the others.
# End a running watch with  reknit down , and start this file with  reknit up -d -f FILE .
# Nothing is restarted unless a component says  recover: { mode: active } ; see docs/watch.md.`;

const WEB_PORTS = [80, 3000, 5000, 8000, 8080];

/** Returns what every component of a watch is, apart from its names. */
export function templateComponent(): ProcessComponent {
  const read = parseReknitFile('components: { service: { unit: service } }', '/');
  if (!read.ok) throw new Error(read.problems[0]?.text);
  return read.file.components[0]!;
}

/** YAML would read some names as a number, a boolean or null, and a unit's name may contain backslashes. */
const scalar = (text: string): string =>
  /^[a-z][\w./@-]*$/.test(text) && !/^(true|false|null)$/i.test(text) ? text : JSON.stringify(text);

/** Returns the text of the file, and what could not be seen for it. @throws OperationError if no owner answers */
export async function declarationText(owners: Owners = createOwners()): Promise<{ text: string; warnings: readonly string[] }> {
  const discovery = await discover(owners);
  const lacks = await lacksOf(owners, discovery);
  requireOwner(discovery, lacks);
  const { services } = discovery;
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
      needs.length > 0 ? `    recover: { dependsOn: [${needs.map((other) => scalar(other.component)).join(', ')}] }` : undefined;
    return [`  ${scalar(component)}:`, `    ${kind}: ${scalar(name)}`, remark, dependsOn].filter(Boolean).join('\n');
  };
  const entries = await Promise.all(services.map(entryOf));
  const text = [HEAD, entries.length === 0 ? 'components: {}' : 'components:', ...entries, ''].join('\n');
  return { text, warnings: lacks.map((lack) => lack.text) };
}
