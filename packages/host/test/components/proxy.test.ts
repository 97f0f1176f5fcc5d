import { parseReknitFile } from '@reknit/host/components';
import { frontComponentsOf } from '@reknit/proxy';
import { expect, test } from 'vitest';

const read = (fields: string, others = '') => parseReknitFile(`components:\n  web: { ${fields} }\n  ${others}`, '/srv');
const HOST = { name: 'b', address: '10.0.0.2', number: 2 };

test.each([
  ['8000', undefined, '127.0.0.1', '127.0.0.1:8000'],
  ['8000', HOST, '10.0.0.2', '10.0.0.2:8000'],
  ['{ port: 8000, listen: 0.0.0.0 }', HOST, '0.0.0.0', '127.0.0.1:8000'],
  ['{ port: 8000, listen: "::1" }', undefined, '::1', '[::1]:8000'],
])('proxy: %s on %j adds a component that binds %s and is verified at %s', (proxy, host, address, probed) => {
  const result = read(`command: web, ports: 8001, proxy: ${proxy}`);
  const fronts = result.ok ? frontComponentsOf(result.file.components[0]!, host) : result.problems;
  expect(fronts).toMatchObject([
    {
      name: 'web-proxy',
      ports: [8000],
      command: ['reknit-balancer:', JSON.stringify({ component: 'web', address, port: 8000 })],
      verify: { probes: [{ probe: { address: probed } }] },
    },
  ]);
});

test.each([
  ['command: web, proxy: 8000', '', 'they have none'],
  ['command: web, instances: 2, ports: 8001, proxy: 8002', '', 'a port of its own'],
  ['command: web, ports: 8001, proxy: 8000, oneShot: true', '', 'a job serves no requests'],
  ['command: web, ports: 8001, proxy: nginx', '', 'whole number'],
  ['command: web, ports: 8001, proxy: { hold: 5s }', '', 'the port on which clients connect'],
  ['command: web, ports: 8001, proxy: { port: 8000, hold: 1h }', '', '5m at the most'],
  ['command: web, ports: 8001, proxy: { port: 8000, listen: "0.0.0.0:80" }', '', 'without a port'],
  ['command: web, ports: 8001, proxy: 8000', 'api: { command: api, ports: 8000 }', 'which web has already'],
  ['command: web, ports: 8001, proxy: 8000', 'web-proxy: { command: nginx }', 'is the name of the proxy'],
  ['driver: redis, data: db, ports: 6379, proxy: 6400', '', 'use  replication.proxy'],
])('%s %s is refused: %s', (fields, others, text) => {
  const result = read(fields, others);
  expect(result.ok ? [] : result.problems.map((each) => JSON.stringify(each))).toEqual([expect.stringContaining(text)]);
});
