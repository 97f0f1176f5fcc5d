import { getEventListeners } from 'node:events';
import { createAuthenticateResponse, createPutResponse, encodeAuthenticateResponse, encodePutResponse } from '@reknit/etcd-api';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { type CallOutcome, type ClientOptions, Code, createClient, optionsFromEnvironment, prefixEnd } from '../src/index.js';
import { ok, ScriptedTransport, settled } from './scripted-transport.js';

afterEach(() => void vi.unstubAllEnvs());

const written = ok(encodePutResponse(createPutResponse()));
const token = (text: string): CallOutcome => ok(encodeAuthenticateResponse(createAuthenticateResponse({ token: text })));
const invalidToken: CallOutcome = { kind: 'status', code: Code.unauthenticated, message: 'etcdserver: invalid auth token' };

function scripted(options: ClientOptions = {}) {
  const transport = new ScriptedTransport();
  const client = createClient({ endpoints: 'a:1', transport, ...options });
  /** Answers all calls that wait, and returns the method and token of each. */
  const answer = async (outcome: CallOutcome): Promise<readonly string[]> => {
    await settled();
    const waiting = transport.calls.filter(({ pending }) => pending);
    for (const call of waiting) call.answer(outcome);
    return waiting.map(({ request }) => `${request.path.split('/')[2]} ${request.metadata.token ?? ''}`.trim());
  };
  return { transport, client, answer };
}

describe('options', () => {
  test.each([
    [{}, 'endpoints: name at least one'],
    ['a:1', 'the options must be an object'],
    [{ endpoint: 'a:1' }, 'there is no option endpoint; did you mean endpoints?'],
    [{ hosts: 'a:1' }, 'there is no option hosts; the options are endpoints, tls'],
    [{ endpoints: 2379 }, 'endpoints must be a string'],
    [{ endpoints: 'a:1', timeoutMs: '5s' }, "timeoutMs must be a number of milliseconds above 0, not '5s'"],
    [{ endpoints: 'a:1', retry: true }, "retry must be one of 'reads', 'none', not true"],
    [{ endpoints: 'a:1', auth: { username: 'u', password: 'p' } }, 'did you mean user?'],
    [{ endpoints: 'a:1', auth: { user: 'u', password: 1234 } }, /password must be a string$/],
    [{ endpoints: 'a:1', auth: 'u:secret' }, /auth must be an object$/],
    [{ endpoints: 'a:1', tls: { ca: '/no/such/ca.pem' } }, 'tls.ca: /no/such/ca.pem is neither PEM nor a readable file (ENOENT)'],
    [{ endpoints: 'a:1', tls: { ca: '-----BEGIN nothing' } }, 'tls.ca holds no certificate'],
    [{ endpoints: 'a:1', tls: { cert: 'cert.pem' } }, 'cert and key belong together'],
  ])('%j are refused with the cause', (options, message) => {
    vi.stubEnv('ETCDCTL_ENDPOINTS', '');
    expect(() => createClient(options as never)).toThrow(message);
  });

  test('endpoints come from a string with commas, or else from the environment together with its user', async () => {
    vi.stubEnv('ETCDCTL_ENDPOINTS', 'env:1');
    vi.stubEnv('ETCDCTL_USER', 'name:password');
    const given = scripted({ endpoints: 'a:1, b:1' });
    const inherited = scripted({ endpoints: undefined });
    for (const { client } of [given, given, inherited]) client.put('k', 'v').catch(() => undefined);
    expect([await given.answer(written), await inherited.answer(token('t'))]).toEqual([['Put', 'Put'], ['Authenticate']]);
    expect(given.transport.calls.map(({ request }) => request.endpoint)).toEqual(['a:1', 'b:1']);
    expect(inherited.transport.calls[0].request.endpoint).toBe('env:1');
  });

  test('the variables of etcdctl are read as etcdctl reads them', () => {
    expect(optionsFromEnvironment({ ETCDCTL_USER: 'u:p:q', ETCDCTL_CACERT: 'ca.pem', ETCDCTL_CERT: '' })).toEqual({
      auth: { user: 'u', password: 'p:q' },
      tls: { ca: 'ca.pem' },
    });
    expect(optionsFromEnvironment({ ETCDCTL_USER: 'u:v', ETCDCTL_PASSWORD: 'p' }).auth).toEqual({ user: 'u:v', password: 'p' });
    expect(() => optionsFromEnvironment({ ETCDCTL_USER: 'u' })).toThrow('set ETCDCTL_PASSWORD');
  });
});

describe('a token', () => {
  const auth = { user: 'u', password: 'p' };

  test('is fetched and renewed once for all calls', async () => {
    const { client, answer } = scripted({ auth });
    const puts = Promise.all([client.put('a', ''), client.put('b', '')]);
    const asked = [await answer(token('1')), await answer(invalidToken), await answer(token('2')), await answer(written)];
    expect(asked).toEqual([['Authenticate'], ['Put 1', 'Put 1'], ['Authenticate'], ['Put 2', 'Put 2']]);
    await puts;
  });

  test('is not renewed without end', async () => {
    const { client, answer } = scripted({ auth });
    const failed = expect(client.put('a', '')).rejects.toMatchObject({ code: Code.unauthenticated, outcome: 'refused' });
    for (const text of ['1', '2', '3']) {
      await answer(token(text));
      await answer(invalidToken);
    }
    await failed;
  });

  test('is awaited no longer than the call allows', async () => {
    const { client, transport } = scripted({ auth });
    const controller = new AbortController();
    const calls = [{ timeoutMs: 10 }, { signal: controller.signal }].map((options) =>
      client.put('k', '', options).catch(({ reason, outcome }) => `${reason} ${outcome}`),
    );
    controller.abort();
    await transport.pass(10);
    expect(await Promise.all(calls)).toEqual(['timeout refused', 'aborted refused']);
  });

  test('that cannot be renewed leaves the outcome of an earlier attempt unknown', async () => {
    const { client, answer } = scripted({ auth, endpoints: 'a:1,b:1' });
    const failed = expect(client.leases.grant({ ttl: 5 })).rejects.toMatchObject({
      message: 'wrong password',
      outcome: 'unknown',
    });
    await answer(token('1'));
    await answer({ kind: 'lost', cause: 'connection reset' });
    await answer(invalidToken);
    await answer({ kind: 'status', code: Code.invalidArgument, message: 'wrong password' });
    await failed;
  });

  test('is renewed for a stream that ends because of it', async () => {
    const { client, transport, answer } = scripted({ auth });
    client.watch({ key: 'k' });
    await transport.pass(0);
    await answer(token('1'));
    await settled();
    transport.streams[0].end(invalidToken as never);
    await answer(token('2'));
    await settled();
    expect(transport.streams.map(({ request }) => request.metadata.token)).toEqual(['1', '2']);
  });
});

describe('the metadata hook', () => {
  test('is asked for each attempt and each stream', async () => {
    const { client, transport, answer } = scripted({
      endpoints: 'a:1,b:1',
      metadata: ({ endpoint, path }) => ({ proof: endpoint + path }),
    });
    const put = client.put('k', 'v');
    await answer({ kind: 'unsent', cause: 'connection refused' });
    await answer(written);
    await put;
    client.watch({ key: 'k' });
    await transport.pass(0);
    expect([...transport.calls, ...transport.streams].map(({ request }) => request.metadata.proof)).toEqual([
      'a:1/etcdserverpb.KV/Put',
      'b:1/etcdserverpb.KV/Put',
      'b:1/etcdserverpb.Watch/Watch',
    ]);
  });

  test.each([{ Upper: 'v' }, { te: 'v' }, { name: 'two\nlines' }])(
    'that returns %j fails calls and watches',
    async (metadata) => {
      const { client, transport } = scripted({ metadata: () => metadata as never });
      await expect(client.put('k', 'v')).rejects.toThrow('the metadata hook failed');
      const watch = client.watch({ key: 'k' });
      await transport.pass(0);
      await expect(watch.next()).rejects.toThrow('the metadata hook failed');
      expect([transport.calls, transport.streams]).toEqual([[], []]);
    },
  );
});

test('hundreds of calls and watches share one listener of their signal, which goes with the last', async () => {
  const { client } = scripted();
  const controller = new AbortController();
  const { signal } = controller;
  const calls = Array.from({ length: 100 }, () => [client.get('k', { signal }), client.watch({ key: 'k' }, { signal }).next()]);
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  controller.abort();
  const reasons = await Promise.all(calls.flat().map((call) => call.catch(({ reason }) => reason)));
  expect([new Set(reasons), getEventListeners(signal, 'abort')]).toEqual([new Set(['aborted']), []]);
});

test('the end of a prefix leaves a Buffer as it was', () => {
  const prefix = Buffer.from('a/');
  expect([Buffer.from(prefixEnd(prefix)).toString(), prefix.toString()]).toEqual(['a0', 'a/']);
});

test('a string in place of an object is refused with the fields that the object takes', async () => {
  const { client } = scripted();
  expect(() => client.watch('config/' as never)).toThrow(/^watch got a string in place of an object with any of key, /);
  await expect(client.put('k', 'v', '5s' as never)).rejects.toThrow(/^put got a string in place of an object with any of ttl, /);
  client.close();
});
