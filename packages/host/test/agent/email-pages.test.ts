// Pages through a real SMTP server.
import { readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import tls from 'node:tls';
import { SMTPServer } from 'smtp-server';
import { expect, onTestFinished, test } from 'vitest';
import { testAuthority } from '../../../../tests/support/certificates.js';
import { listenOnLoopback } from '../../../../tests/support/listen.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { findPageProblems, pageSecrets, pageVariables } from '../../src/agent/channels/values.js';
import { channelOf } from '../../src/agent/pages.js';

const page = { key: 'web-x/1', at: 5, incident: 'web-x', subject: 'web', text: 'it is down', outage: true } as const;
const LOGIN = { user: 'pager@example.org', password: { env: 'PASSWORD' } };
const PASSWORD = 'p@ss: w/rd#';
/** Linux leads this address to the loopback, but Reknit does not know it as one. */
const REMOTE = '0.0.0.0';

const authority = await testAuthority(scratchDirectory());
const { certFile, keyFile } = await authority.issue('mail', { hosts: [REMOTE] });

const refusal = (responseCode: number) => Object.assign(new Error(`no, ${PASSWORD}`), { responseCode });

async function mailServer(options: object = {}) {
  const mails: { from: string; to: string[]; user: unknown; isSecure: boolean; data: string }[] = [];
  const server = new SMTPServer({
    cert: readFileSync(certFile),
    key: readFileSync(keyFile),
    authOptional: true,
    disableReverseLookup: true,
    onAuth: ({ username, password }, _, done) => (password === PASSWORD ? done(null, { user: username }) : done(refusal(535))),
    onMailFrom: ({ address }, _, done) => done(address.startsWith('stranger') ? refusal(553) : null),
    onRcptTo: ({ address }, _, done) => done(address.startsWith('gone') ? refusal(550) : null),
    async onData(stream, { envelope, user, secure }, done) {
      const to = envelope.rcptTo.map(({ address }) => address);
      mails.push({ from: envelope.mailFrom.address, to, user, isSecure: secure, data: await text(stream) });
      done();
    },
    ...options,
  }).on('error', () => undefined);
  return { port: await listenOnLoopback(server.server), mails };
}

function trustAuthority(): void {
  const before = tls.getCACertificates();
  tls.setDefaultCACertificates([readFileSync(authority.caFile, 'utf8')]);
  onTestFinished(() => tls.setDefaultCACertificates(before));
}

const headerOf = ({ data }: { data: string }, name: string) =>
  new RegExp(`^${name}: (.*)\r`, 'm').exec(data.slice(0, data.indexOf('\r\n\r\n') + 1))?.[1];

test('the mail server of this machine gets a page without a login, and the pages of an incident form a thread', async () => {
  const { port, mails } = await mailServer();
  const { send } = channelOf({ email: ['a@example.org', 'b@example.org'], smtp: `smtp://127.0.0.1:${port}` });
  for (const each of [page, page, { ...page, key: 'web-x/resolved', text: 'resolved: it is up', resolved: true } as const])
    await send(each);
  expect(mails[0]).toMatchObject({ to: ['a@example.org', 'b@example.org'], data: expect.stringContaining('it is down') });
  expect(mails.map((each) => headerOf(each, 'Subject'))).toEqual([
    'Reknit: it is down',
    'Reknit: it is down',
    'Reknit: resolved: it is up',
  ]);
  const [first, repeated, end] = mails.map((each) => headerOf(each, 'Message-ID'));
  expect([repeated === first, end === first]).toEqual([true, false]);
  expect(new Set(mails.map((each) => headerOf(each, 'References')!.trim())).size).toBe(1);
});

test.each(['smtp', 'smtps'])('a login goes encrypted to a server at %s://', async (scheme) => {
  trustAuthority();
  const { port, mails } = await mailServer({ secure: scheme === 'smtps' });
  await channelOf({ email: ['a@example.org'], smtp: `${scheme}://${REMOTE}:${port}`, ...LOGIN }, { PASSWORD }).send(page);
  expect(mails).toMatchObject([{ from: LOGIN.user, user: LOGIN.user, isSecure: true }]);
});

test('a server of this machine that demands TLS for a login gets it, although its certificate is unknown', async () => {
  const { port, mails } = await mailServer();
  await channelOf({ email: ['a@example.org'], smtp: `smtp://127.0.0.1:${port}`, ...LOGIN }, { PASSWORD }).send(page);
  expect(mails).toMatchObject([{ user: LOGIN.user, isSecure: true }]);
});

test('another machine gets nothing without encryption or with an unknown certificate, unless  insecure  allows that', async () => {
  const [plain, unknown] = [await mailServer({ disabledCommands: ['STARTTLS'] }), await mailServer()];
  const send = ({ port }: { port: number }, fields: object = {}) =>
    channelOf({ email: ['a@example.org'], smtp: `smtp://${REMOTE}:${port}`, ...fields }).send(page);
  await expect(send(plain)).rejects.toThrow('offers no encryption');
  await expect(send(unknown)).rejects.toThrow('certificate is not trusted');
  await expect(send(plain, { smtp: `smtps://${REMOTE}:${plain.port}` })).rejects.toThrow('does not begin with TLS');
  expect([plain.mails, unknown.mails]).toEqual([[], []]);
  for (const relay of [plain, unknown]) await send(relay, { insecure: true });
  expect([...plain.mails, ...unknown.mails]).toHaveLength(2);
});

test.each([
  [{ ...LOGIN, password: 'wrong' }, /refused the login with 535; check {2}user:/],
  [{ from: 'stranger@example.org' }, /refused the sender .* {2}from:/],
  [{ email: ['gone@example.org'] }, /refused all recipients with 550/],
])('a refusal of %j names its cure, and does not quote the server', async (fields, reason) => {
  const { port } = await mailServer();
  const sending = channelOf({ email: ['a@example.org'], smtp: `smtp://localhost:${port}`, ...fields }).send(page);
  await expect(sending).rejects.toThrow(reason);
  await expect(sending).rejects.not.toThrow(PASSWORD);
});

test('a page that some recipients have got is accepted, with a warning about the others', async () => {
  const { port } = await mailServer();
  const channel = channelOf({ email: ['a@example.org', 'gone@example.org'], smtp: `smtp://127.0.0.1:${port}` });
  await channel.send(page);
  expect(channel.warning!()).toContain('gone@example.org');
});

test('text from a log adds no header and does not end the mail', async () => {
  const { port, mails } = await mailServer();
  const log = 'x\r\nBcc: thief@example.org\r\n.\r\nQUIT';
  await channelOf({ email: ['a@example.org'], smtp: `smtp://127.0.0.1:${port}` }).send({
    ...page,
    subject: log,
    text: `${log}\nmore     end`,
  });
  expect(mails).toMatchObject([{ to: ['a@example.org'], data: expect.stringContaining('more     end') }]);
  expect(headerOf(mails[0]!, 'Bcc')).toBeUndefined();
});

test('the password is checked beforehand, hidden from programs, and known to the redaction of bundles', async () => {
  const specs = [{ email: ['a@example.org'], smtp: 'smtp://localhost', ...LOGIN }];
  expect(await findPageProblems(specs, {})).toEqual([expect.stringContaining('PASSWORD is not set')]);
  expect([pageVariables(specs), await pageSecrets(specs, { PASSWORD })]).toEqual([['PASSWORD'], [PASSWORD]]);
});
