import { expect, test } from 'vitest';
import type { AgentConfig } from '../../src/agent/agent-config.js';
import { listenHostOf, portsToTry, reservedPorts } from '../../src/agent/dashboard/address.js';
import { Tokens } from '../../src/agent/dashboard/tokens.js';

const node = { name: 'n1', command: 'node', env: {}, dataDir: 'n1', logFile: 'n1.log', clientUrl: 'http://127.0.0.1:7470' };
const config: AgentConfig = {
  dataDir: 'data',
  secretFile: 'secret',
  nodes: [{ ...node, args: ['--listen-peer-urls=http://127.0.0.1:7471'] }],
  clientEndpoints: [node.clientUrl],
  gossip: { listen: '10.0.0.1:7400', seeds: ['10.0.0.2:7472'], insecure: true },
  metricsListen: '127.0.0.1:7473',
};

test('no port of an agent, a member or a component is tried, even if it was asked for', () => {
  expect(portsToTry([7400, 7471], reservedPorts(config, [{ ports: [7474, 7475] }]))[0]).toBe(7476);
  expect(portsToTry([8000, 9000], reservedPorts(config, [])).slice(0, 3)).toEqual([8000, 9000, 7474]);
});

test('only TLS together with a named port leaves the loopback', () => {
  const [tls, dashboard] = [{ ca: 'ca', cert: 'cert', key: 'key' }, { port: 8000 }];
  expect(listenHostOf({ ...config, dashboard })).toEqual({ host: '127.0.0.1' });
  expect(listenHostOf({ ...config, tls })).toEqual({ host: '127.0.0.1' });
  expect(listenHostOf({ ...config, tls, dashboard })).toEqual({ host: '10.0.0.1', tls });
});

test('a token ends after twelve hours, or when a thousand newer ones exist', () => {
  let now = 0;
  const tokens = new Tokens({ wall: () => now });
  const [oldest, next] = Array.from({ length: 1001 }, () => tokens.issue({ user: 'ann', canAct: false }).token);
  expect(tokens.grantOf(oldest!)).toBeUndefined();
  now = 12 * 3_600_000 - 1;
  expect(tokens.grantOf(next!)).toMatchObject({ user: 'ann', canAct: false });
  now++;
  expect(tokens.grantOf(next!)).toBeUndefined();
});
