import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { capture } from '../../../../tests/support/output.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { runProgram } from '../../src/program.js';

const fitsSchema = new Ajv2020().compile(
  JSON.parse(readFileSync(new URL('../../schemas/certs.schema.json', import.meta.url), 'utf8')),
);
let dir: string;
beforeEach(() => {
  dir = scratchDirectory();
});
afterEach(() => {
  vi.useRealTimers();
});

async function certs(verb: string, ...words: string[]) {
  let output = '';
  capture('stdout', (text) => (output += text));
  const code = await runProgram(['certs', verb, dir, ...words, '--json']);
  const answer = JSON.parse(output);
  expect(fitsSchema(answer)).toBe(true);
  return { code, ...answer };
}

const contents = (): Record<string, string> =>
  Object.fromEntries(
    readdirSync(dir, { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.pem'))
      .map((name) => [name, readFileSync(join(dir, name), 'utf8')]),
  );
const certificate = (name: string): X509Certificate => new X509Certificate(contents()[name]!);

test("init signs members and clients, and keeps the authority's key out of their folders", async () => {
  const { certificates } = await certs('init', '--hosts', 'a.example,10.0.0.1,fd00::1', '--clients', 'root');
  expect(certificates).toMatchObject([
    { isAuthority: true },
    { commonName: 'root', hosts: [] },
    { hosts: ['a.example', '10.0.0.1', 'fd00::1', 'localhost', '127.0.0.1', '::1'], daysLeft: 364 },
  ]);
  for (const folder of ['member', 'clients/root'])
    expect(certificate(`${folder}/cert.pem`).verify(certificate(`${folder}/ca.pem`).publicKey)).toBe(true);
  expect(certificate('clients/root/cert.pem').keyUsage).toEqual(['1.3.6.1.5.5.7.3.2']);
  const files = contents();
  expect(Object.keys(files).filter((name) => files[name] === files['authority/ca-key.pem'])).toHaveLength(1);
  for (const name of ['authority', 'authority/ca-key.pem', 'member/key.pem', 'clients/root/key.pem'])
    expect(statSync(join(dir, name)).mode & 0o077, name).toBe(0);
});

test('init adds what is missing and replaces nothing', async () => {
  await certs('init', '--hosts', 'a');
  const before = contents();
  expect((await certs('init', '--hosts', 'a')).written).toEqual([]);
  await expect(certs('init', '--hosts', 'a,b')).rejects.toThrow(/not valid for b; .*reknit certs renew/);
  expect((await certs('init', '--clients', 'client,app')).written).toHaveLength(3);
  expect(contents()).toMatchObject(before);
  rmSync(join(dir, 'authority'), { recursive: true });
  await expect(certs('init', '--clients', 'other')).rejects.toThrow(/authority's key .* is not here/);
});

test('renew changes only the certificates, and extends the authority before it ends', async () => {
  await certs('init', '--hosts', 'a', '--days', '1');
  const before = contents();
  const renewed = await certs('renew', '--hosts', 'a,b');
  expect(renewed.written).toEqual([join(dir, 'member/cert.pem'), join(dir, 'clients/client/cert.pem')]);
  expect(renewed.certificates[2]).toMatchObject({ daysLeft: 364, hosts: expect.arrayContaining(['a', 'b', 'localhost']) });
  // A certificate ends on a whole second. A clock that stood still on one would leave it a full day more.
  vi.setSystemTime(new Date(Date.now() + 9 * 365 * 86_400_000).setMilliseconds(500));
  expect((await certs('show')).code).toBe(1);
  await certs('renew');
  expect(await certs('show')).toMatchObject({
    code: 0,
    certificates: [{ daysLeft: 3649 }, {}, { hosts: renewed.certificates[2].hosts }],
  });
  expect(certificate('member/cert.pem').checkIssued(new X509Certificate(before['member/ca.pem']!))).toBe(true);
  expect(contents()['member/key.pem']).toBe(before['member/key.pem']);
});

test('renew writes nothing when a file is damaged', async () => {
  await certs('init');
  writeFileSync(join(dir, 'clients/client/key.pem'), 'damaged');
  const before = contents();
  await expect(certs('renew')).rejects.toThrow(/damaged or do not belong together/);
  expect(contents()).toEqual(before);
});

test.each([
  { missing: ['member', 'clients'], words: [], message: /holds no certificate to renew; .*reknit certs init/ },
  { missing: ['member'], words: ['--hosts', 'a'], message: /--hosts changes .*member, which does not exist/ },
])('renew $words without $missing claims no renewal', async ({ missing, words, message }) => {
  await certs('init');
  for (const folder of missing) rmSync(join(dir, folder), { recursive: true });
  const before = contents();
  await expect(certs('renew', ...words)).rejects.toMatchObject({ exitCode: 2, message: expect.stringMatching(message) });
  expect(contents()).toEqual(before);
});

test.each([
  ['--hosts', 'https://a:2379'],
  ['--hosts', 'a,,b'],
  ['--clients', '../member'],
  ['--days', '0'],
])('init refuses %s %s', async (flag, value) => {
  await expect(certs('init', flag, value)).rejects.toMatchObject({ exitCode: 2 });
  expect(contents()).toEqual({});
});
