// Asks an address again and again, in the way that its first argument names, and prints the last answer. It runs in the network namespace of
// the server, which counts no errors of the loopback.
import { connect } from 'node:net';
import { collectPeers } from '../../packages/drivers/examine/dist/network-facts.js';
import { askProbe } from '../../packages/drivers/programs/dist/probes/ask-probe.js';

const [way, address, times] = process.argv.slice(2);
const [host, port] = address.split(':');
const expired = { headline: 'Error: certificate has expired', lines: ['Error: certificate has expired'], source: 'log' };
const logIn = (fields) =>
  askProbe({ kind: 'tcp', name: way, address, login: { server: 'mysql', address, user: 'app', ...fields } }, 60_000);
const WAYS = {
  tcp: () => askProbe({ kind: 'tcp', name: way, address }, 60_000),
  http: () =>
    askProbe({ kind: 'http', name: way, url: `http://${address}/`, method: 'GET', headers: {}, expectStatus: [] }, 60_000),
  grpc: () => askProbe({ kind: 'grpc', name: way, address, service: '' }, 60_000),
  login: () => logIn({}),
  'login with TLS': () => logIn({ tls: { serverName: 'other.test' } }),
  'login of PostgreSQL': () => logIn({ server: 'postgres' }),
  'login of Redis': () => logIn({ server: 'redis' }),
  examiner: () => collectPeers([expired], { seen: [address], declared: [], probed: [], secure: [], outgoing: [], usual: [] }),
  bare: () =>
    new Promise((resolve) =>
      connect(Number(port), host)
        .end()
        .resume()
        .on('close', () => resolve('closed')),
    ),
};

let answer;
for (let round = 0; round < Number(times); round++) {
  answer = await WAYS[way]();
  await new Promise((resolve) => setTimeout(resolve, 10));
}
console.log(JSON.stringify(answer));
