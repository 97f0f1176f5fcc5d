import { once } from 'node:events';
import { expect } from 'vitest';
import { WebSocket } from 'ws';
import { type Message, PATIENCE_MS } from '../client.js';
import { type Checks, FAR, type Probe } from '../probe.js';
import { enableAuth, PASSWORD } from './auth.js';

function send(t: Probe, path: string, body: object | string, headers = {}): Promise<Response> {
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  return fetch(t.url + path, { method: 'POST', body: text, headers, signal: AbortSignal.timeout(PATIENCE_MS) });
}

async function post(t: Probe, path: string, body: object | string = {}, headers = {}): Promise<[number, Message]> {
  const response = await send(t, path, body, headers);
  return [response.status, await response.json()];
}

/** Returns a function that reads the next line of a streamed answer. */
async function openLines(t: Probe, path: string, body: object | string): Promise<() => Promise<Message>> {
  const reader = (await send(t, path, body)).body!.pipeThrough(new TextDecoderStream()).getReader();
  t.afterwards(() => reader.cancel());
  let text = '';
  return async () => {
    while (!text.includes('\n')) {
      const { value, done } = await reader.read();
      if (done) throw new Error(`the stream ended with "${text}"`);
      text += value;
    }
    const [line] = text.split('\n', 1);
    text = text.slice(line!.length + 1);
    return JSON.parse(line!);
  };
}

const keyOf = (t: Probe, name = 'a'): string => btoa(t.key(name));
const DIGITS = expect.stringMatching(/^\d+$/);

export function gatewayChecks(checks: Checks): void {
  unaryChecks(checks);
  const { check, since, wholeCluster } = checks;

  check('a watch sends one result a line, and goes on after the end of the request', async (t) => {
    const next = await openLines(t, '/v3/watch', { create_request: { key: keyOf(t) } });
    expect(await next()).toMatchObject({ result: { created: true } });
    await t.put('a');
    expect((await next()).result.events).toEqual([{ kv: expect.objectContaining({ value: btoa('v') }) }]);
    await t.delete('a');
    expect((await next()).result.events).toMatchObject([{ type: 'DELETE' }]);
  });
  check('the body of a stream can hold several requests', async (t) => {
    const requests = [1, 2].map((watch_id) => JSON.stringify({ create_request: { key: keyOf(t), watch_id } }));
    const next = await openLines(t, '/v3/watch', requests.join(''));
    expect([await next(), await next()]).toMatchObject([{ result: { watch_id: '1' } }, { result: { watch_id: '2' } }]);
  });
  check('a keep-alive is answered, and its stream ends', async (t) => {
    const ID = `${await t.lease(90)}`;
    expect(await post(t, '/v3/lease/keepalive', { ID })).toMatchObject([200, { result: { ID, TTL: '90' } }]);
  });
  check('an election can be won and observed', async (t) => {
    const name = keyOf(t);
    const [, { leader }] = await post(t, '/v3/election/campaign', { name, lease: `${await t.lease()}`, value: btoa('me') });
    const next = await openLines(t, '/v3/election/observe', { name });
    expect(await next()).toMatchObject({ result: { kv: { key: leader.key, value: btoa('me') } } });
  });
  check('a watch works over a WebSocket', async (t) => {
    const socket = new WebSocket(`${t.url.replace('http', 'ws')}/v3/watch`);
    t.afterwards(() => socket.terminate());
    const next = async () => JSON.parse(`${(await once(socket, 'message', { signal: AbortSignal.timeout(PATIENCE_MS) }))[0]}`);
    await once(socket, 'open');
    socket.send(JSON.stringify({ create_request: { key: keyOf(t) } }));
    expect(await next()).toMatchObject({ result: { created: true } });
    const [event] = await Promise.all([next(), t.put('a')]);
    expect(event).toMatchObject({ result: { events: [{ kv: { key: keyOf(t) } }] } });
  });

  const logIn = async (t: Probe): Promise<string> => {
    await enableAuth(t);
    return (await post(t, '/v3/auth/authenticate', { name: 'root', password: PASSWORD }))[1].token;
  };
  wholeCluster.check('the Authorization header carries the token', async (t) => {
    const range = (authorization: string) => post(t, '/v3/kv/range', { key: keyOf(t) }, { authorization });
    expect((await range(await logIn(t)))[0]).toBe(200);
    expect(await range('unknown.1')).toMatchObject([401, { code: 16, message: 'etcdserver: invalid auth token' }]);
  });
  since('3.6').wholeCluster.check('the token may follow the word Bearer', async (t) => {
    expect((await post(t, '/v3/kv/range', { key: keyOf(t) }, { authorization: `Bearer ${await logIn(t)}` }))[0]).toBe(200);
  });
}

function unaryChecks({ check, since }: Checks): void {
  check('answers have bytes in base64, 64-bit numbers as strings, and no zero values', async (t) => {
    const [, { header }] = await post(t, '/v3/kv/put', { key: keyOf(t), value: '+/8=' });
    const { revision } = header;
    expect(header).toEqual({ cluster_id: DIGITS, member_id: DIGITS, revision: DIGITS, raft_term: DIGITS });
    const kv = { key: keyOf(t), create_revision: revision, mod_revision: revision, version: '1', value: '+/8=' };
    expect(await post(t, '/v3/kv/range', { key: keyOf(t) })).toEqual([200, { header, kvs: [kv], count: '1' }]);
    expect((await t.get('a')).value).toBe('\xfb\xff');
  });
  for (const [name, request] of Object.entries({
    'names with underscores, and enums by name': { sort_order: 'DESCEND', limit: '1' },
    'names in camel case': { sortOrder: 'DESCEND', limit: '1' },
    'enums and 64-bit numbers as numbers': { sort_order: 2, limit: 1 },
    'unknown fields and null': { sort_order: 2, limit: 1, colour: 'red', revision: null },
  })) {
    check(`a request may have ${name}`, async (t) => {
      for (const each of 'ab') await t.put(each);
      const answer = await post(t, '/v3/kv/range', { key: keyOf(t), range_end: keyOf(t, 'z'), ...request });
      expect(answer).toMatchObject([200, { kvs: [{ key: keyOf(t, 'b') }], more: true }]);
    });
  }
  since('3.6').check('a request may have base64 for URLs', async (t) => {
    await post(t, '/v3/kv/put', { key: keyOf(t), value: '-_8' });
    expect((await t.get('a')).value).toBe('\xfb\xff');
  });
  check('a transaction compares and writes', async (t) => {
    const key = keyOf(t);
    const request = { compare: [{ key, target: 'CREATE', create_revision: 0 }], success: [{ request_put: { key } }] };
    expect(await post(t, '/v3/kv/txn', request)).toMatchObject([200, { succeeded: true, responses: [{ response_put: {} }] }]);
    expect((await post(t, '/v3/kv/txn', request))[1]).not.toHaveProperty('succeeded');
    expect((await post(t, '/v3/kv/deleterange', { key }))[1].deleted).toBe('1');
  });
  for (const base of ['/v3/lease', '/v3/kv/lease']) {
    check(`leases are read and revoked below ${base}`, async (t) => {
      const [, { ID }] = await post(t, '/v3/lease/grant', { TTL: 90 });
      t.revokeAfterwards(ID);
      expect((await post(t, `${base}/timetolive`, { ID }))[1]).toMatchObject({ ID, grantedTTL: '90' });
      expect((await post(t, `${base}/leases`))[1].leases).toContainEqual({ ID });
      expect((await post(t, `${base}/revoke`, { ID }))[0]).toBe(200);
    });
  }
  check('a lock is taken and released', async (t) => {
    const [, { key }] = await post(t, '/v3/lock/lock', { name: keyOf(t), lease: `${await t.lease()}` });
    expect(await t.names()).toBe(atob(key).slice(t.prefix.length));
    await post(t, '/v3/lock/unlock', { key });
    expect(await t.names()).toBe('');
  });
  check('an empty body is an empty request, and field names keep their spelling', async (t) => {
    expect((await post(t, '/v3/maintenance/status', ''))[1]).toMatchObject({ dbSize: DIGITS, raftTerm: DIGITS });
    const [member] = (await post(t, '/v3/cluster/member/list', ''))[1].members;
    expect(member).toMatchObject({ ID: DIGITS, peerURLs: expect.any(Array), clientURLs: expect.any(Array) });
  });
  since('3.6').check('a 32-bit number stays a number', async (t) => {
    expect((await post(t, '/v3/maintenance/hashkv'))[1].hash).toBe((await t.call('HashKV')).hash);
  });
  check('what follows the first value of a unary request is ignored', async (t) => {
    expect((await post(t, '/v3/kv/range', `{"key":"${keyOf(t)}"} and more`))[0]).toBe(200);
  });
  check('/v3beta is /v3, and /v3alpha is gone', async (t) => {
    expect((await send(t, '/v3beta/maintenance/status', {})).status).toBe(200);
    expect((await send(t, '/v3alpha/maintenance/status', {})).status).toBe(404);
  });
  check('answers are JSON and allow every origin, and OPTIONS succeeds', async (t) => {
    expect(Object.fromEntries((await send(t, '/v3/maintenance/status', {})).headers)).toMatchObject({
      'content-type': 'application/json',
      'access-control-allow-origin': '*',
      'access-control-allow-methods': 'POST, GET, OPTIONS, PUT, DELETE',
      'access-control-allow-headers': 'accept, content-type, authorization',
    });
    expect((await fetch(`${t.url}/v3/kv/range`, { method: 'OPTIONS' })).status).toBe(200);
  });

  const ERRORS: [string, string, string, object | string, number, object][] = [
    ['a missing key', '3.4', 'kv/range', {}, 400, { code: 3, message: 'etcdserver: key is not provided' }],
    ['a future revision', '3.4', 'kv/range', { key: 'YQ==', revision: FAR }, 400, { code: 11 }],
    ['an unknown lease', '3.4', 'lease/revoke', { ID: FAR }, 404, { code: 5, message: 'etcdserver: requested lease not found' }],
    ['a failed precondition', '3.5', 'auth/authenticate', { name: 'nobody' }, 400, { code: 9 }],
    ['bad JSON', '3.4', 'kv/range', 'garbage', 400, { code: 3 }],
    ['bad base64', '3.4', 'kv/range', { key: '!' }, 400, { code: 3 }],
    ['an unknown path', '3.6', 'kv/unknown', {}, 404, { code: 5, message: 'Not Found' }],
  ];
  for (const [name, version, path, body, status, error] of ERRORS) {
    since(version).check(`${name} gives the status ${status} with gRPC's code`, async (t) => {
      expect(await post(t, `/v3/${path}`, body)).toMatchObject([status, error]);
    });
  }
  since('3.6').check('GET is not implemented', async (t) => {
    const response = await fetch(`${t.url}/v3/kv/range`);
    expect([response.status, await response.json()]).toMatchObject([501, { code: 12, message: 'Method Not Allowed' }]);
  });
}
