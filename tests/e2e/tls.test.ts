// Real members change from plain text to TLS while clients work, and `--auto-tls` needs no files.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createClient } from '@reknit/client';
import { createNodeRuntime } from '@reknit/runtime/node';
import { afterEach, expect, test } from 'vitest';
import { CheckedLoad } from '../../packages/drill/src/load/checked-load.js';
import { testAuthority } from '../support/certificates.js';
import { type NodeFlags, RealCluster, type RealNode } from '../support/real-cluster.js';

let cluster: RealCluster;
afterEach(() => cluster.stop());

const securePeerUrl = ({ peerPort }: RealNode): string => `https://127.0.0.1:${peerPort}`;
const securePeerFlags = (node: RealNode): NodeFlags => ({
  'listen-peer-urls': securePeerUrl(node),
  'initial-advertise-peer-urls': securePeerUrl(node),
  'initial-cluster': cluster.nodes.map((peer) => `${peer.name}=${securePeerUrl(peer)}`).join(','),
});

test('a rolling restart changes the peers to TLS under checked load, and a new member joins over TLS', async () => {
  cluster = await RealCluster.start(3);
  const ca = await testAuthority(cluster.directory);
  const { certFile, keyFile } = await ca.issue('peer');
  const certificates = {
    'peer-cert-file': certFile,
    'peer-key-file': keyFile,
    'peer-trusted-ca-file': ca.caFile,
    'peer-cert-allowed-cn': 'peer',
  };
  const endpointOf = ({ clientPort }: RealNode): string => `127.0.0.1:${clientPort}`;
  const endpoints = cluster.nodes.map(endpointOf);
  await using client = createClient({ endpoints, timeoutMs: 60_000 });
  const load = new CheckedLoad({ endpoints, clock: createNodeRuntime({ log: { log: () => undefined } }).clock });
  load.start();

  /** The write while the member is down needs the link between the other two. */
  const restart = async (node: RealNode, flags: NodeFlags): Promise<void> => {
    await cluster.kill(node, 'SIGTERM');
    await expect.poll(() => client.kv.put({ key: 'without', value: node.name })).toBeDefined();
    await cluster.startNode(node, flags);
  };
  // As with etcd, every member must be able to dial TLS before the first one listens with it.
  for (const node of cluster.nodes) await restart(node, certificates);
  for (const node of cluster.nodes) {
    const { members } = await client.configuration.show();
    const member = members.find(({ name }) => name === node.name)!.id;
    await client.configuration.change({ kind: 'update', member, peerUrls: [securePeerUrl(node)] }, { id: node.name });
    await restart(node, { ...certificates, ...securePeerFlags(node) });
  }

  const added = await cluster.newcomer('n4');
  await client.configuration.change({ kind: 'add', peerUrls: [securePeerUrl(added)], learner: true }, { id: added.name });
  await cluster.startNode(added, { ...certificates, ...securePeerFlags(added) });
  await using viaAdded = createClient({ endpoints: [endpointOf(added)] });
  await expect.poll(async () => (await viaAdded.kv.range({ key: 'without', serializable: true })).count).toBe(1);

  await load.finish();
  const { operations, clean, ...found } = load.judge();
  expect(operations).toBeGreaterThan(100);
  expect(clean, JSON.stringify(found)).toBe(true);
});

test('members make their own certificates with --auto-tls and --peer-auto-tls, and keep them', async () => {
  cluster = await RealCluster.plan(2);
  const start = (node: RealNode): Promise<void> =>
    cluster.startNode(node, {
      ...securePeerFlags(node),
      'listen-client-urls': `https://127.0.0.1:${node.clientPort}`,
      'auto-tls': 'true',
      'peer-auto-tls': 'true',
    });
  await Promise.all(cluster.nodes.map(start));
  const first = cluster.nodes[0]!;
  const ca = readFileSync(join(first.dataDirectory, 'fixtures/client/cert.pem'));
  await cluster.kill(first);
  await start(first);
  await using client = createClient({ endpoints: [`https://127.0.0.1:${first.clientPort}`], tls: { ca }, timeoutMs: 60_000 });
  await expect.poll(() => client.kv.put({ key: 'a', value: 'b' })).toBeDefined();
});
