// Writes the services that were found as a `reknit.yaml`. Probes and repairs are only suggested, because the user must choose them.

import { programsOf } from '@reknit/examine';
import { isIgnoredService, readFound } from '@reknit/host/agent';
import {
  createOwners,
  discover,
  type FoundService,
  isService,
  listenersSeenBy,
  listeningPortsOf,
  type Owners,
  pidsOf,
} from '@reknit/owners';
import type { Runtime } from '@reknit/runtime';
import { readAgentConfig } from '../cluster/layout/agent-config.js';
import { inOneLine, pagesLines } from './channel-flags.js';
import { lacksOf, requireOwner } from './lacks.js';
import { type Calls, seenCalls, withoutCycles } from './seen-calls.js';
import { suggestionsFor } from './suggested-probes.js';
import { settingsOfWatch } from './watch-settings.js';

const HEAD = `# The services that "reknit watch" has found. Add probes where you want them. What you remove is found again, unless it is ignored.
# Give this file to a running watch with  reknit apply -f FILE , or start it with  reknit up -d -f FILE .
# Nothing is restarted unless a component says  recover: { mode: active } ; see docs/watch.md.`;

const WITHOUT_DECLARED =
  'This lacks the probes, repairs and programs that a file has declared here. To change those, edit that file.';

interface Entry {
  readonly component: string;
  readonly lines: readonly string[];
  /** The components that its owner says it needs. */
  readonly required: readonly string[];
}

/**
 * Returns the text of the file, and what could not be seen for it.
 * @param dataDir that of the watch, whose names and settings the file keeps
 * @throws OperationError if no owner answers
 */
export async function declarationText(
  dataDir: string,
  runtime: Runtime,
  owners: Owners = createOwners(),
): Promise<{ text: string; warnings: readonly string[] }> {
  const config = readAgentConfig(dataDir);
  const { watch, pages } = settingsOfWatch(config);
  const discovery = await discover(owners, readFound(dataDir).services);
  const lacks = await lacksOf(owners, discovery);
  requireOwner(discovery, lacks);
  // A file declares only what runs a program, and no mount or socket.
  const isDeclarable = ({ kind, name }: FoundService): boolean => kind !== 'unit' || isService(name);
  const services = discovery.services.filter((each) => isDeclarable(each) && !isIgnoredService(watch, each));
  const listeners = listenersSeenBy('self');
  const entryOf = async ({ kind, name, component }: FoundService): Promise<Entry> => {
    const [state, declared] = await Promise.all([owners[kind].read(name), owners[kind].declaration(name)]);
    const addresses =
      kind === 'unit'
        ? listeningPortsOf(pidsOf(state), listeners).map((port) => ({ port, address: `127.0.0.1:${port}` }))
        : (declared?.ports ?? []).flatMap(({ port, published }) =>
            published === undefined
              ? []
              : { port, address: `${/^[1-9][\d.]+$/.test(published.host) ? published.host : '127.0.0.1'}:${published.port}` },
          );
    const hasHealthCheck = declared?.hasHealthCheck === true;
    const remarks = suggestionsFor({ component, programs: programsOf(pidsOf(state)), addresses, hasHealthCheck });
    const needs = services.filter((other) => other.kind === kind && declared?.requires.includes(other.name));
    const lines = [`  ${inOneLine(component)}:`, `    ${kind}: ${inOneLine(name)}`, ...remarks.map((each) => `    # ${each}`)];
    return { component, lines, required: needs.map((other) => other.component) };
  };
  const entries = await Promise.all(services.map(entryOf));
  const { template, ...fields } = watch;
  const calls = await seenCalls(services, { dataDir, template, runtime, owners });
  const settings = [
    ...(config?.isOfWatch === true ? [`data: ${inOneLine(dataDir)}`] : []),
    `watch: ${Object.keys(fields).length === 0 ? true : inOneLine(fields)}`,
    ...pagesLines(pages),
  ];
  const text = [HEAD, ...settings, entries.length === 0 ? 'components: {}' : 'components:', ...linesOf(entries, calls), ''].join(
    '\n',
  );
  const ofFile = config?.watch !== undefined && config.components?.length ? [WITHOUT_DECLARED] : [];
  return { text, warnings: [...lacks.map((lack) => lack.text), ...ofFile] };
}

function linesOf(entries: readonly Entry[], seen: Calls): readonly string[] {
  const required = new Map(entries.map((each) => [each.component, each.required]));
  const calls = new Map([...required].map(([name, own]) => [name, [...new Set([...own, ...(seen.get(name) ?? [])])].sort()]));
  const kept = withoutCycles(calls, required);
  return entries.flatMap(({ component, lines }) => {
    const needs = kept.get(component)!;
    const others = calls.get(component)!.filter((name) => !needs.includes(name));
    return [
      ...lines,
      ...(needs.length > 0 ? [`    recover: { dependsOn: [${needs.map(inOneLine).join(', ')}] }`] : []),
      ...(others.length > 0 ? [`    # It calls ${others.join(', ')}, but as a dependency that would form a cycle.`] : []),
    ];
  });
}
