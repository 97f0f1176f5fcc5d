import { parseReknitFile, type ReknitFile } from '@reknit/host/components';
import { expect, test } from 'vitest';
import { refuseOtherCluster, requireSameFleet } from '../../operations/src/cluster/deploy/fixed-settings.js';
import { agentConfigOf } from '../../operations/src/cluster/layout/agent-config.js';
import { planUp } from '../../operations/src/cluster/start/plan-up.js';

const DATA = '/nowhere/reknit';
const hosts = { a: '127.0.0.1:7401', b: '127.0.0.2:7402', c: '127.0.0.3:7403', d: '127.0.0.4:7404' };
const fleet = { name: 'shop', hosts, secret: '/nowhere/secret' };

function fileOf(content: object): ReknitFile {
  const read = parseReknitFile(JSON.stringify(content), '/nowhere');
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  return read.file;
}

/** What `apply` says to the second file while the first one runs. */
function applying(first: object, second: object): () => unknown {
  const { layout, host } = planUp(fileOf(first), { data: DATA, ...('fleet' in first ? { host: 'a' } : {}) });
  return () => {
    refuseOtherCluster(fileOf(second), layout);
    return requireSameFleet(fileOf(second), layout, agentConfigOf(DATA, layout, { host }));
  };
}

test('the same cluster and fleet are accepted', () => {
  const file = { cluster: { nodes: 3 }, fleet };
  expect(applying(file, file)()).toMatchObject({ gossip: { host: 'a' } });
});

test('a member stays on its host when the hosts are reordered', () => {
  const reordered = { ...fleet, hosts: Object.fromEntries(Object.entries(hosts).reverse()) };
  expect(applying({ cluster: {}, fleet }, { cluster: {}, fleet: reordered })()).toMatchObject({ spares: [{ host: 'd' }] });
});

test('a file with other hosts is refused with the command that changes them', () => {
  const open = { ...fleet, remoteCommands: true };
  const next = { ...open, hosts: { ...hosts, b: undefined, e: '127.0.0.5:7405' } };
  expect(applying({ cluster: {}, fleet: open }, { cluster: {}, fleet: next })).toThrow('reknit host replace b e=127.0.0.5');
});

test.each([
  [{ cluster: { nodes: 3 } }, { cluster: { nodes: 5 } }, /cluster.nodes from 3 to 5.*reknit member add/],
  [{ cluster: { nodes: 3 } }, { cluster: { protocol: 'zab' } }, /reknit protocol switch zab/],
  [{ cluster: { nodes: 3 } }, { cluster: { nodes: 3 }, fleet }, /adds the fleet.*reknit down/],
  [{ cluster: {} }, { cluster: { placement: { n1: { weight: 2 } } } }, /cluster.placement.*reknit down/],
  [{ cluster: {} }, { cluster: { quota: '1GB' } }, /cluster.quota.*reknit down/],
  [{ cluster: {}, fleet }, { cluster: {} }, /removes the fleet/],
  [{ cluster: {}, fleet }, { cluster: {}, fleet: { ...fleet, name: 'other' } }, /fleet.name/],
  [{ cluster: {}, fleet }, { cluster: {}, fleet: { ...fleet, hosts: { ...hosts, e: '127.0.0.5:7405' } } }, /changes the fleet/],
  [{ cluster: {}, fleet }, { cluster: { replaceAfter: '1h' }, fleet }, /replaceAfter.*reknit down/],
])('from %j to %j is refused with the cure', (first, second, refusal) => {
  expect(applying(first, second)).toThrow(refusal);
});
