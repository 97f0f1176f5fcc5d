import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { parseReknitFile, type ReknitFile } from '@reknit/host/components';
import { beforeEach, expect, test } from 'vitest';
import { listenOnLoopback } from '../../../tests/support/listen.js';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { requireSameFleet } from '../src/cluster/deploy/fixed-settings.js';
import { agentConfigOf, readAgentConfig, writeAgentConfig } from '../src/cluster/layout/agent-config.js';
import { type KeyspacePorts, keyspacePortsOf } from '../src/cluster/layout/keyspace-ports.js';
import { planUp } from '../src/cluster/start/plan-up.js';
import { checkFile } from '../src/cluster/start/preflight.js';
import { portUsesIn } from '../src/machines/port-uses.js';

const FLEET = 'fleet: { hosts: { a: "127.0.0.1:1", b: "127.0.0.2:1", c: "127.0.0.3:1", d: "127.0.0.4:1" }, secret: s }';
const TWO = 'cluster: { keyspaces: { orders: { clientPort: 2479 }, plain: , carts: { clientPort: 2480 } } }';

let data: string;
beforeEach(() => {
  data = scratchDirectory();
});

function fileOf(text: string): ReknitFile {
  const read = parseReknitFile(text, '/nowhere');
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  return read.file;
}

const listened = ({ args }: { readonly args: readonly string[] }): string | undefined =>
  args.find((arg) => arg.startsWith('--listen-keyspace='))?.replace('--listen-keyspace=', '');

test('each member gets its listeners, which a start without a file keeps and apply cannot change', () => {
  const { layout } = planUp(fileOf(TWO), { data });
  const written = (keyspacePorts: KeyspacePorts | undefined): unknown => {
    writeAgentConfig(data, layout, { keyspacePorts });
    return readAgentConfig(data)?.nodes.map(listened);
  };
  const expected = [2479, 2489, 2499].map((port) => `orders=http://127.0.0.1:${port},carts=http://127.0.0.1:${port + 1}`);
  expect([written(keyspacePortsOf(fileOf(TWO).cluster)), written(undefined)]).toEqual([expected, expected]);
  const apply = (text: string) => () => requireSameFleet(fileOf(text), layout, readAgentConfig(data)!);
  expect(apply(TWO)).not.toThrow();
  expect(apply(TWO.replace('2480', '2481'))).toThrow(/changes the clientPort of a keyspace/);
  expect(written(keyspacePortsOf({}))).toEqual([undefined, undefined, undefined]);
});

test.each([
  ['per-host', 'b', ['https://127.0.0.2:2479']],
  ['3', 'b', ['https://127.0.0.2:2489']],
  ['3', 'd', ['https://127.0.0.4:2479', 'https://127.0.0.4:2489', 'https://127.0.0.4:2499']],
])('with nodes: %s, host %s listens at its own address with TLS', (nodes, name, urls) => {
  const file = fileOf(`${FLEET}\ntls: certs\ncluster: { nodes: ${nodes}, keyspaces: { k: { clientPort: 2479 } } }`);
  const { layout, host } = planUp(file, { data, host: name });
  const config = agentConfigOf(data, layout, { host, keyspacePorts: keyspacePortsOf(file.cluster) });
  expect(config.nodes.map(listened)).toEqual(urls.map((url) => `k=${url}`));
  const uses = portUsesIn(file).filter(({ keyspace, hosts }) => keyspace === 'k' && hosts.includes(name));
  expect(uses.map(({ port }) => String(port))).toEqual(urls.map((url) => new URL(url).port));
});

test.each([
  ['k: { clientPort: 2370 }', /keyspace k on n2 and node n1 both have port 2380/],
  ['k: { clientPort: 3000 }, l: { clientPort: 3010 }', /keyspace k on n2 and keyspace l on n1 both have port 3010/],
  ['k: { clientPort: 65520 }', /keyspace k on n3 would have port 65540/],
])('the keyspaces { %s } are refused', (keyspaces, problem) => {
  expect(() => planUp(fileOf(`cluster: { keyspaces: { ${keyspaces} } }`), { data })).toThrow(problem);
});

test('config check finds a port that is taken, or that the metrics have too', async () => {
  const squatter = createServer();
  const port = await listenOnLoopback(squatter);
  const path = join(data, 'reknit.yaml');
  writeFileSync(path, `metrics: ${port}\ncluster: { nodes: 1, keyspaces: { k: { replicas: 1, clientPort: ${port} } } }`);
  const text = (await checkFile(path, { data: join(data, 'new') })).obstacles.join('\n');
  expect(text).toMatch(/is already in use.*cluster\.keyspaces\.k\.clientPort/);
  expect(text).toContain(`metrics and keyspace k both have port ${port}`);
});
