// The fleet's reknit.yaml, and the configuration that `reknit up` would give each agent.
import type { AgentConfig } from '../../../packages/host/src/agent/agent-config.js';
import { parseReknitFile } from '../../../packages/host/src/components.js';
import { COMPONENTS, type Component, DECLARED, HOSTS, type Host, INSTANCES, type StoreKind, type Versions } from '../world.js';
import { MEMBER_COMMAND } from './machine.js';
import { EXTERNAL_URL, memberUrl } from './store.js';

const gossipAddress = (host: Host): string => `${host}:7400`;

type Components = NonNullable<AgentConfig['components']>;

function readComponents(version: string): Components {
  const { everyMs, timeoutMs, failures } = DECLARED.probe;
  const common = (name: Component): string => `
    driver: process
    command: [${name}, "\${subject}"]
    env: { VERSION: "${version}" }
    instances: ${INSTANCES[name]}
    start: { within: ${DECLARED.startWithinMs}ms }
    detect: [{ http: "http://127.0.0.1:\${port}/", every: ${everyMs}ms, timeout: ${timeoutMs}ms, failures: ${failures} }]`;
  const text = `
fleet:
  name: truth
  hosts: { ${HOSTS.map((host) => `${host}: "${gossipAddress(host)}"`).join(', ')} }
  secret: secret
  store: ["etcd:2379"]
  insecure: true
components:
  orders:${common('orders')}
    ports: { from: 8001 }
    whenCutOff: stop
  web:${common('web')}
    ports: { from: 8101 }
    whenCutOff: run
`;
  const read = parseReknitFile(text, '/');
  if (!read.ok) throw new Error(`the fleet's file is wrong: ${JSON.stringify(read.problems)}`);
  return read.file.components;
}

/** Each version is read once, because its digests take 100 ms. */
const byVersion: Map<string, Components> = new Map();

export const componentsOf = (versions: Versions): Components =>
  COMPONENTS.flatMap((name) => {
    const version = versions[name];
    if (!byVersion.has(version)) byVersion.set(version, readComponents(version));
    return byVersion.get(version)!.filter((each) => each.name === name);
  });

export function configOf(host: Host, store: StoreKind, versions: Versions): AgentConfig {
  const member = {
    name: host,
    command: MEMBER_COMMAND,
    args: [host],
    clientUrl: memberUrl(host),
    dataDir: '/data/member',
    logFile: '/data/member.log',
  };
  return {
    dataDir: '/data',
    nodes: store === 'members' ? [member] : [],
    clientEndpoints: store === 'members' ? HOSTS.map(memberUrl) : [],
    ...(store === 'external' && { store: { endpoints: [EXTERNAL_URL], prefix: '' } }),
    components: componentsOf(versions),
    secretFile: '/secret',
    observer: `agent of ${host}`,
    gossip: {
      listen: gossipAddress(host),
      host,
      seeds: HOSTS.filter((other) => other !== host).map(gossipAddress),
      names: Object.fromEntries(HOSTS.map((each) => [gossipAddress(each), each])),
    },
  };
}
