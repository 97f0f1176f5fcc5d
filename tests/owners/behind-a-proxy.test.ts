// Services whose own sockets tell nothing, so that only the proxy in front of them shows how their clients fare.
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { CHECKOUT, Machine } from './machine.js';
import { pagesOn, startReceiver } from './receiver.js';
import { service, writeUnits } from './unit-files.js';

const SOON = { timeout: 90_000, interval: 2000 };
const HERE = `${CHECKOUT}/tests/owners`;
/** Like Caddy, it logs nothing, and still answers a client that has given up. */
const PROXY = `const net = require('net');
net.createServer({ allowHalfOpen: true }, (client) => {
  const backend = net.connect(3009, '127.0.0.1').on('error', () => client.destroy());
  client.on('error', () => undefined).on('data', (bytes) => backend.write(bytes));
  client.on('end', () => client.writable && client.end('HTTP/1.1 499 Gone\\r\\n\\r\\n')).on('close', () => backend.destroy());
  backend.pipe(client);
}).listen(8081);`;
const USERS = `setInterval(() => [8081, 8082].forEach((port) =>
  require('http').get({ host: '127.0.0.1', port, agent: false, signal: AbortSignal.timeout(3000) }, (answer) => answer.resume()).on('error', () => undefined)
), 1000)`;

let machine: Machine;
beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker', 'nginx'], images: ['app'] });
  await startReceiver(machine);
  await machine.write('/srv/proxy.cjs', PROXY);
  await machine.write('/srv/users.cjs', USERS);
  await machine.write(
    '/etc/nginx/conf.d/pool.conf',
    'server { listen 8082; location / { proxy_pass http://unix:/run/pool.sock; } }',
  );
  await writeUnits(machine, {
    'front.service': service('ExecStart=node /srv/proxy.cjs'),
    'pool.service': service(
      'UMask=0',
      'ExecStartPre=rm -f /run/pool.sock',
      `ExecStart=node ${HERE}/client-app.mjs deadlock /run/pool.sock`,
    ),
  });
  await machine.run(`mkdir /srv/faults; cp ${HERE}/client-app.mjs /srv; systemctl start front pool; systemctl reload nginx
    docker run -d --init --name wiki -p 3009:80 -v /srv:/srv app node /srv/client-app.mjs none 80`);
  await vi.waitFor(() => machine.run('curl -f localhost:8081; curl -f localhost:8082'), SOON);
  await machine.run('setsid node /srv/users.cjs >/dev/null 2>&1 & reknit watch -d --page http://127.0.0.1:9900/');
  await vi.waitFor(() => machine.run('grep -q hasListedProblems /var/lib/reknit-watch/agent/found.json'), SOON);
  await vi.waitFor(() => machine.run('reknit status | grep "front  *wiki"'), SOON);
}, 600_000);
afterAll(() => machine.stop());

const isPaged = (pattern: RegExp): Promise<void> =>
  vi.waitFor(async () => expect(await pagesOn(machine)).toContainEqual(expect.stringMatching(pattern)), SOON);

describe.concurrent('the watch', { timeout: 300_000 }, () => {
  it('pages a paused container whose clients give up at its proxy', async () => {
    await machine.run('docker pause wiki');
    await isPaged(/^front is down.*paused.*docker unpause wiki/s);
    await machine.run('docker unpause wiki');
    await isPaged(/^resolved: front/);
  });

  it('ends the failure of a service on a Unix socket soon after its restart, because its proxy serves again', async () => {
    await machine.run('touch /srv/faults/on');
    await isPaged(/^(?!resolved).*pool/);
    await machine.run('rm /srv/faults/on; systemctl restart pool');
    // Without the proxy's word it would take two minutes.
    await vi.waitFor(() => machine.run('reknit status | grep "pool-1 .* serving"'), { ...SOON, timeout: 60_000 });
  });
});
