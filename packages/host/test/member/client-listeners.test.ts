// The listeners of a member are tested here on real sockets, with one service that says what it knows of its caller.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { connect } from 'node:http2';
import { request as httpsRequest, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { createStatusResponse, decodeStatusResponse, encodeStatusResponse } from '@reknit/etcd-api';
import type { Method } from '@reknit/grpc';
import { createTls } from '@reknit/runtime/node';
import { expect, onTestFinished, test } from 'vitest';
import { testAuthority } from '../../../../tests/support/certificates.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { type ClientListenerSettings, type ClientServerOptions, createClientServer } from '../../src/member/client-listeners.js';

const GRPC_PATH = '/etcdserverpb.Maintenance/Status';
const JSON_PATH = '/v3/maintenance/status';
const ANY_PORT = 'http://127.0.0.1:0';

const directory = scratchDirectory();
const authority = await testAuthority(directory);
const log = { log: () => undefined };
const { secure } = createTls(
  { ...(await authority.issue('server')), trustedCaFile: authority.caFile },
  { log, endpoint: 'client' },
);
const alice = await authority.issue('alice', { purpose: 'client' });
const AS_ALICE = { ca: readFileSync(authority.caFile), cert: readFileSync(alice.certFile), key: readFileSync(alice.keyFile) };

const whoCalls: Method = {
  kind: 'unary',
  handle: (_request, context, reply) => {
    const version = context.commonName ?? context.metadata('reknit-keyspace') ?? context.metadata('authorization') ?? 'nobody';
    reply.ok(encodeStatusResponse(createStatusResponse({ version })));
  },
};

async function listen(
  settings: Partial<ClientListenerSettings>,
  more: Partial<ClientServerOptions> = {},
): Promise<readonly string[]> {
  const server = createClientServer({
    settings: { clientUrls: [ANY_PORT], ...settings },
    services: new Map([[GRPC_PATH, whoCalls]]),
    http: ({ path }, respond) => respond({ status: 200, headers: {}, body: `handled ${path}` }),
    receiveBytesMax: 1000,
    secure,
    ...more,
  });
  onTestFinished(() => server.close(0));
  await server.listen();
  return server.boundAddresses;
}

async function ask(url: string, options: RequestOptions = {}) {
  const method = url.includes('/v3') ? 'POST' : 'GET';
  const request = (url.startsWith('https') ? httpsRequest : httpRequest)(url, { method, agent: false, ...AS_ALICE, ...options });
  const [response] = (await once(request.end(), 'response')) as [IncomingMessage];
  return { status: response.statusCode, body: await text(response), origin: response.headers['access-control-allow-origin'] };
}

/** Returns whom the service saw, or the HTTP status if the call did not reach it. */
async function callGrpc(url: string): Promise<string | number> {
  const session = connect(url, url.startsWith('https') ? AS_ALICE : {}).on('error', () => undefined);
  onTestFinished(() => session.destroy());
  const stream = session.request({ ':method': 'POST', ':path': GRPC_PATH, 'content-type': 'application/grpc' });
  const [head] = await once(stream.end(Buffer.alloc(5)), 'response');
  return head['content-type'] === 'application/grpc'
    ? decodeStatusResponse((await buffer(stream)).subarray(5)).version
    : head[':status'];
}

test('one port serves gRPC, the gateway and the other routes, with and without TLS', async () => {
  const addresses = await listen({ clientUrls: [ANY_PORT, 'https://127.0.0.1:0'] });
  expect(addresses).toHaveLength(1);
  expect(await callGrpc(`http://${addresses[0]}`)).toBe('nobody');
  expect(await callGrpc(`https://${addresses[0]}`)).toBe('alice');
  for (const url of [`http://${addresses[0]}`, `https://${addresses[0]}`]) {
    expect(await ask(`${url}${JSON_PATH}`)).toEqual({ status: 200, body: '{"version":"nobody"}', origin: '*' });
    expect((await ask(`${url}/v3beta/maintenance/status?a=b`)).status).toBe(200);
    expect((await ask(`${url}/health`)).body).toBe('handled /health');
  }
});

test('a port with TLS alone serves nothing without it, and cannot be opened without a certificate', async () => {
  const settings = { clientUrls: ['https://127.0.0.1:0'] };
  const [address] = await listen(settings);
  expect(await callGrpc(`https://${address}`)).toBe('alice');
  expect(await ask(`http://${address}/health`).then(({ body }) => body, String)).not.toContain('handled');
  await expect(listen(settings, { secure: undefined })).rejects.toThrow('without a certificate');
});

test('the gateway refuses a certificate whose name would make a user', async () => {
  const [address] = await listen({ clientUrls: ['https://127.0.0.1:0'] }, { usersByCertificate: () => true });
  expect((await ask(`https://${address}${JSON_PATH}`)).status).toBe(400);
  expect((await ask(`https://${address}/health`)).status).toBe(200);
});

test('the gateway passes on a token and a keyspace', async () => {
  const [address] = await listen({});
  const forOrders = { headers: { 'grpc-metadata-reknit-keyspace': 'orders/7' } };
  expect((await ask(`http://${address}${JSON_PATH}`, forOrders)).body).toBe('{"version":"orders/7"}');
  const headers = { authorization: 'a.1' };
  expect((await ask(`http://${address}${JSON_PATH}`, { headers })).body).toBe('{"version":"a.1"}');
});

test('the gateway takes the keyspace from a plain header too', async () => {
  const [address] = await listen({});
  const seenWith = async (keyspace: string): Promise<string> =>
    (await ask(`http://${address}${JSON_PATH}`, { headers: { 'reknit-keyspace': keyspace } })).body;
  expect(await seenWith('orders')).toBe('{"version":"orders"}');
});

test.each(['reknit-keyspace', 'grpc-metadata-reknit-keyspace'])('the gateway refuses _system in the header %s', async (name) => {
  const [address] = await listen({});
  const answer = await ask(`http://${address}${JSON_PATH}`, { headers: { [name]: '_system' } });
  expect(answer).toMatchObject({ status: 403, body: expect.stringContaining('does not serve the keyspace _system') });
});

test('the gateway can be turned off', async () => {
  const [address] = await listen({ gateway: false });
  expect((await ask(`http://${address}${JSON_PATH}`)).body).toBe(`handled ${JSON_PATH}`);
});

test('Unix sockets serve with and without TLS', async () => {
  const [plain, secured] = [join(directory, 'plain'), join(directory, 'secured')];
  await listen({ clientUrls: [`unix://${plain}`, `unixs://${secured}`] });
  expect((await ask(`http://localhost${JSON_PATH}`, { socketPath: plain })).status).toBe(200);
  expect((await ask(`https://localhost${JSON_PATH}`, { socketPath: secured })).status).toBe(200);
});

test('ports for HTTP and for metrics each serve their part', async () => {
  const [client, http, metrics] = await listen({ httpUrls: [ANY_PORT], metricsUrls: [ANY_PORT] });
  const paths = [JSON_PATH, '/health?serializable=true', '/readyz/non_learner', '/metrics', '/version', '/reknit/vitals'];
  const statuses = (address: string | undefined) =>
    Promise.all([callGrpc(`http://${address}`), ...paths.map(async (path) => (await ask(`http://${address}${path}`)).status)]);
  expect(await statuses(client)).toEqual(['nobody', 404, 404, 404, 200, 200, 200]);
  expect(await statuses(http)).toEqual([200, 200, 200, 200, 200, 200, 200]);
  expect(await statuses(metrics)).toEqual([404, 404, 200, 200, 200, 404, 404]);
  expect((await ask(`http://${metrics}/metrics`)).origin).toBeUndefined();
});

test.each([
  [undefined, 403],
  [['https://b.example'], 403],
  [['https://a.example'], 200],
  [['*'], 200],
])('with cors %s, a web page that calls the gateway gets %i', async (cors, status) => {
  const [address] = await listen({ cors });
  expect(await ask(`http://${address}${JSON_PATH}`, { headers: { origin: 'https://a.example' } })).toMatchObject({ status });
});

test("only a listed origin gets CORS headers, and none for the routes of Reknit's own tools", async () => {
  const [address] = await listen({ cors: ['https://a.example'] });
  const from = (origin: string, path: string, method = 'OPTIONS') =>
    ask(`http://${address}${path}`, { method, headers: { origin } });
  expect(await from('https://a.example', JSON_PATH)).toEqual({ status: 200, body: '', origin: 'https://a.example' });
  expect((await from('https://b.example', JSON_PATH)).origin).toBeUndefined();
  expect((await from('https://a.example', '/reknit/vitals', 'GET')).origin).toBeUndefined();
});

test('the whitelist of hosts guards plain HTTP, but not TLS, gRPC or the agent', async () => {
  const [address] = await listen({ clientUrls: [ANY_PORT, 'https://127.0.0.1:0'], hostWhitelist: ['store.example', '::1'] });
  expect((await ask(`http://${address}${JSON_PATH}`)).status).toBe(421);
  for (const host of ['store.example:2379', '[::1]:2379'])
    expect((await ask(`http://${address}${JSON_PATH}`, { headers: { host } })).status).toBe(200);
  expect((await ask(`https://${address}${JSON_PATH}`)).status).toBe(200);
  expect((await ask(`http://${address}/reknit/vitals`)).status).toBe(200);
  expect(await callGrpc(`http://${address}`)).toBe('nobody');
});
