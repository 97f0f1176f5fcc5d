import { createAuthenticateResponse, encodeAuthenticateResponse } from '@reknit/etcd-api';
import { expect, onTestFinished, test } from 'vitest';
import { createClient } from '../src/index.js';
import { ok, ScriptedTransport, settled } from './scripted-transport.js';

async function loggedIn() {
  const transport = new ScriptedTransport();
  const client = createClient({ endpoints: 'a:1', auth: { user: 'u', password: 'p' }, timeoutMs: 2000, transport });
  onTestFinished(() => client.close());
  const logIns = () => transport.calls.filter(({ request }) => request.path.endsWith('/Authenticate'));
  const grant = async (token: string): Promise<void> => {
    await settled();
    logIns()
      .at(-1)
      .answer(ok(encodeAuthenticateResponse(createAuthenticateResponse({ token }))));
    await settled();
  };
  /** Returns the token that the read has carried. */
  const read = async (fate: 'answered' | 'silent'): Promise<string> => {
    client.kv.range({ key: 'k' }).catch(() => undefined);
    await settled();
    const call = transport.calls.at(-1);
    if (fate === 'answered') call.answer(ok(new Uint8Array(0)));
    await transport.pass(2000);
    return call.request.metadata.token;
  };
  client.kv.range({ key: 'k' }).catch(() => undefined);
  await grant('old');
  transport.calls.at(-1).answer(ok(new Uint8Array(0)));
  return { logIns, grant, read };
}

test('a token with which calls only time out is replaced', async () => {
  const { logIns, grant, read } = await loggedIn();
  for (let count = 0; count < 4; count++) expect(await read('silent')).toBe('old');
  expect(logIns()).toHaveLength(2);
  await grant('new');
  expect(await read('answered')).toBe('new');
});

test('the old token stays in use while nobody can log in', async () => {
  const { read } = await loggedIn();
  for (let count = 0; count < 10; count++) expect(await read('silent')).toBe('old');
});

test('time-outs between answers cause no log-in', async () => {
  const { logIns, read } = await loggedIn();
  for (let count = 0; count < 10; count++) await read(count % 2 === 0 ? 'silent' : 'answered');
  expect(logIns()).toHaveLength(1);
});
