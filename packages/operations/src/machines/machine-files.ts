// The texts that `reknit init` writes: reknit.yaml, the units, a member's variables and the files for Prometheus and Grafana.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ReknitFile } from '@reknit/host/components';
import { specOf } from '../cluster/layout/agent-config.js';
import { hostAddressesOf, hostIn } from '../cluster/layout/fleet-host.js';
import { keyspacePortsOf } from '../cluster/layout/keyspace-ports.js';
import { planLayout, withNodePerHost } from '../cluster/layout/layout.js';
import { placementFlagsOf } from '../cluster/layout/placement-flags.js';
import { completeSettings } from '../cluster/layout/settings.js';
import { declaredDirectories, withMountOrder } from './mount-order.js';
import { hostPort, INIT_DEFAULTS, type InitSettings, type Machine } from './settings.js';

/** The contents of files by their names. */
export type Files = Readonly<Record<string, string>>;

const AGENT_UNIT = new URL('../../../cli/deploy/reknit.service', import.meta.url);
const MEMBER_UNIT = new URL('../../../cli/deploy/reknit-node@.service', import.meta.url);
const PROMETHEUS = new URL('../../../cli/deploy/prometheus.yml', import.meta.url);
const ALERTS = new URL('../../../cli/deploy/alerts.yml', import.meta.url);
const GRAFANA = new URL('../../../cli/deploy/grafana.json', import.meta.url);

const read = (file: URL): string => readFileSync(file, 'utf8');

export const agentUnit = (): string => read(AGENT_UNIT);

/** Quotes what YAML would not read as this text. */
const scalar = (text: string): string =>
  /^[a-z/][\w./-]*$/.test(text) && !/^(true|false|null)$/.test(text) ? text : JSON.stringify(text);

export const reknitYaml = (settings: InitSettings, machines: readonly Machine[]): string =>
  [
    '# This file is the same on every machine. Check it after a change with  reknit config check',
    `data: ${scalar(settings.data)}`,
    ...(settings.insecure ? [] : ['tls: certs']),
    `metrics: ${settings.agentPort + 1}`,
    'fleet:',
    `  name: ${scalar(settings.name)}`,
    '  secret: secret',
    ...(settings.insecure ? ['  insecure: true'] : []),
    ...(settings.remoteCommands ? ['  remoteCommands: true'] : []),
    '  hosts:',
    ...machines.map((machine) => `    ${scalar(machine.name)}: ${scalar(hostPort(machine, settings.agentPort))}`),
    'cluster:',
    '  nodes: per-host',
    `  clientPort: ${settings.clientPort}`,
    '  autoCompaction: 24h',
    '',
  ].join('\n');

/** @param file reknit.yaml as the machine will read it */
export function serviceFiles({ configDir, data, program }: InitSettings, { name }: Machine, file: ReknitFile): Files {
  const paths = new Map([
    [INIT_DEFAULTS.configDir, configDir],
    [INIT_DEFAULTS.data, file.data ?? data],
    [INIT_DEFAULTS.program, program],
  ]);
  const withPaths = (unit: URL): string =>
    read(unit).replace(new RegExp([...paths.keys()].join('|'), 'g'), (path) => paths.get(path) ?? path);
  const agent = withPaths(AGENT_UNIT).replace(/^ExecStart=.*$/m, (line) => `${line} --host ${name}`);
  return {
    'reknit.service': withMountOrder(agent, declaredDirectories(file)),
    'reknit-node@.service': withPaths(MEMBER_UNIT),
    [`${name}.env`]: memberVariables(file.data ?? data, name, file),
  };
}

/** These are the flags that the agent would pass, so that either unit can run the same data directory. */
function memberVariables(data: string, name: string, { fleet, cluster, tls }: ReknitFile): string {
  const planned = { ...planLayout(completeSettings({ ...cluster }), 'cluster'), token: fleet!.name };
  const { nodes } = withNodePerHost(planned, hostAddressesOf(fleet!));
  const layout = { ...planned, nodes: tls === undefined ? nodes : nodes.map((node) => ({ ...node, secure: true as const })) };
  const own = layout.nodes.find((node) => node.name === name)!;
  const flags = specOf(data, layout, own, {
    host: hostIn(fleet!, cluster, name),
    tls,
    keyspacePorts: keyspacePortsOf(cluster),
    placementFlags: cluster && placementFlagsOf(cluster),
  }).args.filter((arg) => arg.startsWith('--'));
  // A member reads no ETCD_PROTOCOL, because other programs use that name.
  const lines = flags
    .filter((flag) => !flag.startsWith('--protocol='))
    .map((flag) => flag.replace(/^--([^=]+)/, (_, key: string) => `ETCD_${key.toUpperCase().replaceAll('-', '_')}`));
  return [`# The settings of reknit-node@${name}, which runs the member without an agent.`, ...lines, ''].join('\n');
}

/** Each machine has a file of its own, so that adding one changes no other file. */
export function monitoringFiles({ name, insecure, clientPort, agentPort }: InitSettings, machines: readonly Machine[]): Files {
  const targetsOf = (machine: Machine): string => {
    const groups = Object.entries({ 'reknit-member': clientPort, 'reknit-agent': agentPort + 1 }).map(([job, port]) => ({
      targets: [hostPort(machine, port)],
      labels: { job, cluster: name, host: machine.name },
    }));
    return `${JSON.stringify(groups, null, 2)}\n`;
  };
  return {
    'prometheus.yml': insecure ? read(PROMETHEUS).replace(/^ +(scheme|tls_config):.*\n/gm, '') : read(PROMETHEUS),
    'alerts.yml': read(ALERTS),
    'grafana.json': read(GRAFANA),
    ...Object.fromEntries(machines.map((machine) => [join('targets', `${machine.name}.json`), targetsOf(machine)])),
  };
}
