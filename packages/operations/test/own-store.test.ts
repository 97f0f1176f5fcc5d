// Which store `up` plans for a single machine.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseReknitFile, type ReknitFile } from '@reknit/host/components';
import { expect, onTestFinished, test } from 'vitest';
import { agentConfigOf } from '../src/cluster/layout/agent-config.js';
import { type Layout, writeLayout } from '../src/cluster/layout/layout.js';
import { NO_FILE, planUp } from '../src/cluster/start/plan-up.js';
import { withFreePrivatePorts } from '../src/cluster/store/own-store.js';

const WEB = 'components: { web: { command: serve } }';
const CACHE = 'components: { cache: { driver: redis, data: var/cache } }';

function fileOf(text: string): ReknitFile {
  const parsed = parseReknitFile(text, '/');
  if (!parsed.ok) throw new Error(parsed.problems.map((each) => each.text).join());
  return parsed.file;
}

/** @param first the file with which the directory was started */
function directory(first?: string): { readonly data: string; readonly plan: (text: string) => Layout } {
  const data = mkdtempSync(join(tmpdir(), 'reknit-own-store-'));
  onTestFinished(() => rmSync(data, { recursive: true }));
  const plan = (text: string): Layout => planUp(fileOf(text), { data }).layout;
  if (first === undefined) return { data, plan };
  const layout = plan(first);
  writeLayout(data, layout);
  for (const { name } of layout.nodes) mkdirSync(join(data, name));
  return { data, plan };
}

test.each([undefined, WEB])('only a database gets a private store, away from the ports of etcd (after %s)', (first) => {
  const { plan } = directory(first);
  expect(plan(WEB).nodes).toEqual([]);
  const { nodes, privateStore } = plan(CACHE);
  expect([nodes.length, privateStore]).toEqual([1, { peerPort: nodes[0]!.peerPort }]);
  expect(nodes[0]!.clientPort).toBeGreaterThan(60_000);
  expect(plan(`cluster: { nodes: 1 }\n${CACHE}`)).toMatchObject({ nodes: [{ clientPort: 2379 }] });
});

test('a database that has an existing etcd gets no private store', () => {
  expect(planUp(fileOf(CACHE), { data: directory().data, store: 'http://127.0.0.1:1' }).layout.nodes).toEqual([]);
});

test('a start without a file adds no nodes to a directory that exists', () => {
  expect(planUp(NO_FILE, { data: directory(WEB).data }).layout.nodes).toEqual([]);
  expect(planUp(NO_FILE, { data: directory(CACHE).data }).layout.privateStore).toBeDefined();
});

test('a private store becomes the first node of a cluster, which the others join', () => {
  const { data, plan } = directory(CACHE);
  const { token, privateStore } = plan(CACHE);
  const grown = plan(`cluster: { nodes: 3 }\n${CACHE}`);
  expect(grown).toMatchObject({
    token,
    nodes: [{ clientPort: 2379, ...privateStore }, { clientPort: 2389 }, { clientPort: 2399 }],
  });
  expect(grown.privateStore).toBeUndefined();
  for (const { args } of agentConfigOf(data, grown, {}).nodes) expect(args).toContain('--join=true');
  expect(() => plan(`cluster: { protocol: zab }\n${CACHE}`)).toThrow('reknit protocol switch zab');
});

test('a private store gives way to a component that wants its port', () => {
  const { data, plan } = directory(CACHE);
  const layout = plan(CACHE);
  const { clientPort } = layout.nodes[0]!;
  const { components } = fileOf(`components: { web: { command: serve, ports: ${clientPort} } }`);
  expect(withFreePrivatePorts(data, layout, [])).toBe(layout);
  expect(withFreePrivatePorts(data, layout, components).nodes[0]!.clientPort).not.toBe(clientPort);
});

test('a fleet without a store is refused, with the cure', () => {
  const fleet = 'fleet: { secret: secret, hosts: { a: "127.0.0.1:7400" } }';
  expect(() => fileOf(`${fleet}\n${CACHE}`)).toThrow('cluster: { nodes: per-host }');
});
