import { createRedactor } from '@reknit/base';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { secretValues, spellingsOf, withoutOpenAddresses, withoutSecrets } from '../../src/bundle/redact.js';

const redacted = (text: string): string => createRedactor([])(text);

test('a known secret is found wherever it stands, however it is escaped', async () => {
  const secret = fc.string({ minLength: 6, maxLength: 40 }).filter((text) => !'(left out)'.includes(text));
  await fc.assert(
    fc.property(secret, fc.string(), fc.string(), (known, before, after) => {
      const redact = createRedactor([known]);
      const escaped = JSON.stringify({ text: `${before}|${known}|${after}` });
      expect(redact(`${before}|${known}|${after}`)).not.toContain(`|${known}|`);
      expect(redact(escaped)).not.toContain(`|${JSON.stringify(known).slice(1, -1)}|`);
    }),
  );
});

test('keys are known in every way in which their bytes are written down', () => {
  const key = new Uint8Array([250, 1, 200, 3, 150, 5, 100, 7, 50, 9]);
  const redact = createRedactor(spellingsOf(key));
  for (const coding of ['hex', 'base64', 'base64url'] as const) {
    const text = Buffer.from(key).toString(coding);
    expect(redact(`key ${text}.`)).not.toContain(text);
  }
});

test.each([
  ['password=hunter22', 'hunter22'],
  ['DB_PASSWORD: unset, DB_PASSWORD=hunter22 node', 'hunter22'],
  ['postgres://app:hunter22@db:5432/shop', 'hunter22'],
  ['authorization: Basic aHVudGVyMjI=', 'aHVudGVyMjI='],
  ['"Authorization":"Bearer abc.def"', 'abc.def'],
  ['sent Bearer eyJhbGciOi.x-y_z to it', 'eyJhbGciOi.x-y_z'],
  ['{"apiKey": "hunter22", "name": "n1"}', 'hunter22'],
  [JSON.stringify({ line: JSON.stringify({ api_key: 'hunter22' }) }), 'hunter22'],
  [JSON.stringify(['run', '--client-secret', 'hunter22'], null, 2), 'hunter22'],
  ['--auth-token=hunter22 --port=1', 'hunter22'],
  ["{ user: 'app', password: 'hunter22' }", 'hunter22'],
  ['cannot log in with password: hunter22', 'hunter22'],
  ['fetching https://0123456789abcdef0123@example.org/x', '0123456789abcdef0123'],
  ['ExecStart=/usr/bin/shop --db-pass=hunter22 --port=1', 'hunter22'],
  ['shop --db-pass hunter22', 'hunter22'],
  ['DB_PASS=hunter22', 'hunter22'],
  ['MYSQL_PWD=hunter22', 'hunter22'],
  ['Server=db;Pwd=hunter22;', 'hunter22'],
  ['{"smtpPass":"hunter22"}', 'hunter22'],
  ['db_pass: hunter22', 'hunter22'],
  ['ENCRYPTION_KEY=hunter22', 'hunter22'],
  ['DB_PASS="open, hunter22"', 'hunter22'],
  ["--password='open; hunter22'", 'hunter22'],
  ['dial root:hunter22@tcp(db:3306)/shop', 'hunter22'],
  ['dial root:p@hunter22@unix(/run/db.sock)/shop', 'hunter22'],
  ['postgres://app:p@hunter22@db/shop', 'hunter22'],
  ['jdbc:oracle:thin:shop/hunter22@db:1521', 'hunter22'],
  ['GET /map?key=madeUpmadeUpmadeUp&zoom=1', 'madeUp'],
  // The tokens are put together, so that scanners of repositories do not take them for real ones.
  [`Invalid API Key provided sk_${'live'}_madeUpmadeUp`, 'madeUp'],
  [`POST https://hooks.slack.com/${'services'}/T0/B0/madeUpmadeUp failed`, 'madeUp'],
  [`Max retries exceeded with url: /${'services'}/T0/B0/madeUpmadeUp`, 'madeUp'],
  [`https://api.telegram.org/bot${123456}:madeUp-madeUp/sendMessage`, 'madeUp'],
  [`https://discord.com/api/webhooks/${123456}/madeUpmadeUpmadeUp`, 'madeUp'],
  ['refused: ghp_0123456789abcdefghij', 'ghp_0123456789abcdefghij'],
  ['-----BEGIN EC PRIVATE KEY-----\nMHcCAQEE\n-----END EC PRIVATE KEY-----\nnext', 'MHcCAQEE'],
])('what looks like a secret is taken out: %s', (text, secret) => {
  expect(redacted(text)).not.toContain(secret);
  expect(redacted(text)).toContain('(left out)');
});

test.each([
  '--secret-file=/srv/five/secret --name=n1',
  '{"secretFile": "/srv/five/secret"}',
  'the agent proves the cluster secret over a challenge',
  'passwords are never logged',
  '--- PASS: TestOrders, passed=3 bypass=true',
  'proxy_pass: http://127.0.0.1:3000',
  'PWD=/srv/shop OLDPWD=/root',
  'dial tcp(db:3306): connection refused',
  'http://127.0.0.1:2379/metrics',
])('what only speaks of secrets stays: %s', (text) => {
  expect(redacted(text)).toBe(text);
});

test('what JSON was stays JSON', () => {
  const text = JSON.stringify({ password: 'a "quoted" one', token: 'abcdef', args: ['--password', 'b c'] }, null, 2);
  expect(Object.keys(JSON.parse(redacted(text)))).toEqual(['password', 'token', 'args']);
});

test('of an environment the names stay, and every value counts as secret', () => {
  const config = {
    nodes: [{ name: 'n1', env: { A: 'first value' }, args: ['x'] }],
    components: { web: { environment: { B: 7 } } },
  };
  expect(secretValues(config)).toEqual(['first value', '7']);
  expect(withoutSecrets(config)).toEqual({
    nodes: [{ name: 'n1', env: { A: '(left out)' }, args: ['x'] }],
    components: { web: { environment: { B: '(left out)' } } },
  });
});

test('how a component is probed and where humans are paged is not told', () => {
  const config = {
    pages: [{ webhook: 'https://hooks.example/T0/B0' }, { command: ['/bin/page', 'on-call'] }],
    detect: [{ http: 'http://127.0.0.1:80/health?sig=abcdef', headers: { 'X-Auth': 'open sesame' } }],
  };
  expect(secretValues(config)).toEqual(['https://hooks.example/T0/B0', '/bin/page', 'on-call', 'sig=abcdef', 'open sesame']);
  expect(withoutSecrets(config)).toEqual({
    pages: '(left out)',
    detect: [{ http: 'http://127.0.0.1:80/health?(left out)', headers: { 'X-Auth': '(left out)' } }],
  });
});

test('commands stay whole when a known value is the name of the program', () => {
  const redact = createRedactor(['reknit', 'reknit-7f3a']);
  expect(redact('run reknit up with reknit-7f3a or password=reknit')).toBe(
    'run reknit up with (left out) or password=(left out)',
  );
});

test('the address of a declared probe is no secret, but any other value of a variable is', () => {
  const urls = [
    `http://127.0.0.1:\${port}/health?key=a.b.c.d`,
    'http://app:pass.word@10.0.0.1/',
    'http://10.0.0.2/hook/x7Kq92LmZ',
  ];
  const components = [{ ports: [3001], detect: urls.map((url) => ({ kind: 'probe', probe: { kind: 'http', url } })) }];
  const open = ['http://127.0.0.1:3001/', 'http://127.0.0.1:3001/health', '127.0.0.1:3001', '127.0.0.1', '/health'];
  const secret = [...urls.slice(1), 'pass.word', 'a.b.c.d', 'health', 'http://127.0.0.1:3001/other', 'https://private.example/'];
  expect(withoutOpenAddresses([...open, ...secret], components as never)).toEqual(secret);
});
