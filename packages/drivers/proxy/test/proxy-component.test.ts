import { expect, test } from 'vitest';
import { instantiate } from '../../launch/src/instantiate.js';
import { endpointOf } from '../../programs/src/process/instance-policy.js';
import { proxyOf } from '../src/proxy-component.js';

const database = { name: 'db', replication: { proxyPort: 6432, routePort: 6433, peers: [] } };

test.each([
  [undefined, '127.0.0.1:6432'],
  [{ name: 'b', address: '10.0.0.2', number: 2 }, '10.0.0.2:6432'],
  [{ name: 'b', address: '[fd00::2]', number: 2 }, '[fd00::2]:6432'],
])('the proxy on %j is shown with the address on which it listens', (host, expected) => {
  const component = proxyOf(database, host);
  const instance = instantiate(component, { instance: 1, port: 6432 });
  expect(endpointOf({ component, instance })).toBe(`http://${expected}`);
});
