import { expect, test } from 'vitest';
import { createRedactor, secretsInCommand } from '../src/index.js';

test.each([
  ['http://geo/code?lang=english&key=madeupword', '/code?lang=english&key=madeupword', '/code?lang=english&key=($X)'],
  ['https://chat/services/T1/madeUp0123456789abc', 'POST /services/T1/madeUp0123456789abc', 'POST /services/T1/($X)'],
  ['https://0123456789abcdef@errors/7', 'bad key 0123456789abcdef', 'bad key ($X)'],
  ['postgres://shop:p%40ss%2Fword@db/orders', 'tried p@ss/word on orders', 'tried ($X) on orders'],
  ['redis://:opensesame@cache', 'tried opensesame', 'tried ($X)'],
  ['shop:opensesame@tcp(db)/orders', 'tried opensesame', 'tried ($X)'],
  ['Server=db;Pwd=opensesame;', 'tried opensesame', 'tried ($X)'],
  ['madeUp4aaaa,madeUp5bbbb', 'bad key madeUp5bbbb', 'bad key ($X)'],
  ['{"user":"x","pw":"madeUp6cccc"}', 'tried madeUp6cccc', 'tried ($X)'],
  ['made\\up"one', `tried 'made\\\\up"one'`, "tried '($X)'"],
  ['a b/c!ü=', 'a%20b%2Fc!%C3%BC%3D a+b/c%21%c3%bc%3d', '($X) ($X)'],
  ['postgres://shop:ab1@db', 'tried ab1 on lab12', 'tried ($X) on lab12'],
  ['prod', 'prod is down', 'prod is down'],
  ['postgres://postgres:postgres@db', 'postgres is down', 'postgres is down'],
])('with X=%s, "%s" becomes "%s"', (value, text, expected) => {
  expect(createRedactor([['X', value]])(text)).toBe(expected);
});

test.each([
  ['DB_PASSWORD', 'tig3r', 'login with tig3r failed: "a\\ntig3r"', 'login with ($DB_PASSWORD) failed: "a\\n($DB_PASSWORD)"'],
  ['DB_PASS', 'a/b!', 'tried a%2Fb%21', 'tried ($DB_PASS)'],
  ['API_TOKEN', 'port', 'the report of port', 'the report of ($API_TOKEN)'],
  ['TOKEN_TTL', '3600', 'expires in 3600 s', 'expires in 3600 s'],
  ['USE_TOKEN', 'true', 'ready: true', 'ready: true'],
])('a short value is removed as a word if its name says that it is secret: %s=%s', (name, value, text, expected) => {
  expect(createRedactor([[name, value]])(text)).toBe(expected);
});

test('a password of the command line is removed where the program logs it alone', () => {
  const known = secretsInCommand(['shop', '--db-pass=hunter22', '--token-ttl=3600000', '--secret-dir', '/etc/shop']);
  expect(createRedactor(known)('hunter22 is wrong; see /etc/shop in 3600000 ms')).toBe(
    '($ARGUMENT) is wrong; see /etc/shop in 3600000 ms',
  );
});

test('a variable that holds only a local address hides nothing', () => {
  const redact = createRedactor(Object.entries({ PGHOST: '127.0.0.1', DB: '10.1.2.3' }));
  expect(redact('http://127.0.0.1:8000/health calls 10.1.2.3')).toBe('http://127.0.0.1:8000/health calls ($DB)');
});

test("MySQL's word on whether a password was sent is no secret", () => {
  const redact = createRedactor([]);
  for (const text of ['(using password: YES)', '(using password: NO)']) expect(redact(text)).toBe(text);
  expect(['password: NO)', '(using password: YESTERDAY)'].map(redact).join()).not.toMatch(/NO|YES/);
});
