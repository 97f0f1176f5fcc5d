import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import https from 'node:https';
import { join } from 'node:path';
import { createClient } from '@reknit/client';
import { httpGet } from '@reknit/members';
import { askProbe } from '@reknit/programs';
import { createNodeNetwork, createTls, type TlsSettings } from '@reknit/runtime/node';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type CompanyCertificate, companyRoot } from '../../../../tests/support/company-certificates.js';
import { listenOnLoopback } from '../../../../tests/support/listen.js';
import { freePorts } from '../../../../tests/support/ports.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { openClusterTls } from '../../src/agent/agent-tls.js';
import { startEmbeddedMember } from '../../src/embedded/start-member.js';
import { memoryStorage } from '../../src/embedded/storage.js';
import { judgeCertificateFiles } from '../../src/tls/judge-files.js';

const directory = scratchDirectory();
const root = await companyRoot(directory);
const team = await root.issue('team', { isAuthority: true });
const sibling = await root.issue('sibling', { isAuthority: true });
const lapsed = await root.issue('lapsed', { isAuthority: true, days: -1 });
const alice = await team.issue('alice');
const server = await team.issue('server');
const stranger = await sibling.issue('stranger');
const late = await lapsed.issue('late');

const SILENT = { log: () => undefined };
const TIMEOUT = 60_000;
const filesOf = (own: CompanyCertificate, trusted = team) => ({ ca: trusted.aloneFile, cert: own.certFile, key: own.keyFile });
const settingsOf = ({ certFile, keyFile }: CompanyCertificate, trusted = team): TlsSettings => ({
  certFile,
  keyFile,
  trustedCaFile: trusted.aloneFile,
});

/** Resolves to `echo` if a frame comes back over a session between two peers, and otherwise to the log of the one that dials. */
async function echo(listening: TlsSettings, dialling: TlsSettings): Promise<string> {
  const address = `tls:127.0.0.1:${(await freePorts(1))[0]}`;
  const lines: string[] = [];
  const log = { log: (...line: unknown[]) => void lines.push(JSON.stringify(line)) };
  const acceptor = createNodeNetwork({ log: SILENT, tls: createTls(listening, { log: SILENT, endpoint: 'peer' }) });
  const dialler = createNodeNetwork({ log, tls: createTls(dialling, { log, endpoint: 'peer' }) });
  await new Promise((ready) => {
    const listener = acceptor.listen(address, (session) => ({ onFrame: (frame) => session.send([frame]), onClose() {} }), ready);
    onTestFinished(() => listener.close());
  });
  return new Promise((resolve) => {
    const session = dialler.connect(address, { onFrame: () => resolve('echo'), onClose: () => resolve(lines.at(-1) ?? '') });
    session.send([Buffer.from('echo')]);
    onTestFinished(() => session.close());
  });
}

describe('an intermediate authority alone', () => {
  test.each([
    ['accept its certificates', settingsOf(server), settingsOf(alice), /^echo$/],
    ['accept them without a chain', settingsOf(server), { ...settingsOf(alice), certFile: alice.aloneFile }, /^echo$/],
    ["refuse a sibling's client", settingsOf(server), settingsOf(stranger), /client certificate.*stranger.*unknown authority/],
    ["refuse a sibling's server", settingsOf(stranger), settingsOf(alice), /server certificate.*stranger.*unknown authority/],
    ['refuse all once it has expired', settingsOf(server, lapsed), settingsOf(late), /late.*has an expired authority/],
  ])('makes peers %s', async (_what, listening, dialling, outcome) => {
    expect(await echo(listening, dialling)).toMatch(outcome);
  });

  test('serves a member and the client library, and neither accepts a sibling', async () => {
    const [peer, client] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const options = {
      name: 'a',
      cluster: { a: peer! },
      clientAddress: client!,
      storage: memoryStorage(),
      secret: 'a secret of the test cluster',
    };
    await using member = await startEmbeddedMember({ ...options, tls: filesOf(server) });
    await member.ready;
    const put = async (tls: ReturnType<typeof filesOf>): Promise<unknown> => {
      await using connected = createClient({ endpoints: member.endpoint, tls, retry: 'none', timeoutMs: TIMEOUT });
      return await connected.put('key', 'value');
    };
    await put(filesOf(alice));
    await expect(put(filesOf(stranger))).rejects.toThrow(/unknown authority/);
    await expect(put(filesOf(alice, sibling))).rejects.toThrow(/set tls.ca/);
  });

  test('is enough for probes and for the requests of agents and commands', async () => {
    const web = https.createServer({ cert: readFileSync(server.certFile), key: readFileSync(server.keyFile) }, (_, response) =>
      response.end(),
    );
    const port = await listenOnLoopback(web);
    const url = `https://127.0.0.1:${port}/`;
    const probe = { kind: 'http', name: 'web', url, method: 'GET', headers: {}, expectStatus: [[200, 200]] } as const;
    expect((await askProbe({ ...probe, tls: { ca: team.aloneFile } }, TIMEOUT)).detail).toBe('200 OK');
    expect((await askProbe({ ...probe, tls: { ca: sibling.aloneFile } }, TIMEOUT)).detail).toContain('is not accepted');
    expect(await httpGet(url, TIMEOUT, openClusterTls(filesOf(alice), SILENT))).toMatchObject({ status: 200 });
    expect(await httpGet(url, TIMEOUT, openClusterTls(filesOf(alice, sibling), SILENT))).toMatchObject({ kind: 'silent' });
  });

  test.each([
    ['its certificate', filesOf(alice), []],
    ['a certificate that is itself in the authority file', filesOf(alice, alice), []],
    ["a sibling's certificate", filesOf(stranger), ['untrusted']],
    ['a certificate of an expired one', filesOf(late, lapsed), ['expired']],
  ])('lets the check of the files judge %s as a handshake does', async (_what, files, kinds) => {
    expect(judgeCertificateFiles(files, ['127.0.0.1'], Date.now()).problems.map(({ kind }) => kind)).toEqual(kinds);
    const settings = { trustedCaFile: files.ca, certFile: files.cert, keyFile: files.key };
    expect((await echo(settings, settings)) === 'echo').toBe(kinds.length === 0);
  });

  test('may replace the root in a running process', () => {
    const trustedCaFile = join(directory, 'changing.pem');
    copyFileSync(root.aloneFile, trustedCaFile);
    const endpoint = createTls({ ...settingsOf(server), trustedCaFile }, { log: SILENT, endpoint: 'peer' });
    const first = endpoint.dialContext();
    copyFileSync(sibling.aloneFile, trustedCaFile);
    expect(endpoint.dialContext()).toBe(first);
    copyFileSync(team.aloneFile, trustedCaFile);
    expect(endpoint.dialContext()).not.toBe(first);
  });
});

describe('a revocation list', () => {
  // The certificates team, alice and stranger all have the serial number 0x1000.
  const outcomesWith = async (list: string): Promise<readonly string[]> => {
    const crlFile = join(directory, 'revoked.pem');
    writeFileSync(crlFile, list);
    const outcomes: string[] = [];
    for (const own of [alice, server, stranger]) {
      const outcome = await echo({ ...settingsOf(server, root), crlFile }, settingsOf(own, root));
      outcomes.push(/has .*revoked/.exec(outcome)?.[0] ?? outcome);
    }
    return outcomes;
  };
  const [REVOKED, AUTHORITY_REVOKED] = ['has been revoked', 'has an authority that has been revoked'];

  test.each([
    ['a leaf', () => team.revocationList([alice]), [REVOKED, 'echo', 'echo']],
    ["a sibling's leaf", () => sibling.revocationList([stranger]), ['echo', 'echo', REVOKED]],
    ['an intermediate', () => root.revocationList([team]), [AUTHORITY_REVOKED, AUTHORITY_REVOKED, 'echo']],
    [
      'a leaf of an issuer that is spelled differently',
      () => team.revocationList([alice], 'O=COMPANY, CN=Team'),
      [REVOKED, 'echo', 'echo'],
    ],
    ['a leaf of another issuer', () => root.revocationList([stranger]), ['echo', 'echo', REVOKED]],
    [
      'leaves of two issuers',
      async () => (await team.revocationList([server])) + (await sibling.revocationList([stranger])),
      ['echo', REVOKED, REVOKED],
    ],
  ])('that names %s spares equal serial numbers of other issuers', async (_what, list, outcomes) => {
    expect(await outcomesWith(await list())).toEqual(outcomes);
  });
});
