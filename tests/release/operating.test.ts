// Follows docs/operating.md from its first command to its last, on machines that are namespaces. The commands are read from the page.
// This file adds only the faults, and the checks of what each section promises.
import { hash } from 'node:crypto';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { DAY, issueCertificate } from '@reknit/host/tls';
import { afterAll, expect, test } from 'vitest';
import { canHaveMachines, type MachineName, Site } from '../support/machines/site.js';
import { makeTarballs } from '../support/machines/tarballs.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const PAGE = readFileSync(join(ROOT, 'docs/operating.md'), 'utf8');
const BLOCKS = PAGE.split(/^## /m).flatMap((section) =>
  [...section.matchAll(/^```.*\n([\s\S]*?)^```$/gm)].map(([, script]) => ({ heading: section.split('\n')[0], script: script! })),
);
/** The page takes a few minutes, most of them in waiting, and a busy machine takes several times as long. */
const PAGE_WITHIN_MS = 2_400_000;

const site = new Site();
afterAll(() => site.close());
let typed = 0;

/** Types the page's next block, which must stand under this heading. */
function follow(heading: string, fill: (script: string) => string = (script) => script): Promise<string> {
  const block = BLOCKS[typed++];
  expect(block?.heading).toBe(heading);
  return type(fill(block!.script));
}

/** `set -e` overlooks a failure on the left of `&&`, so each line that has one is checked by itself. A quoted value stays as it is. */
const checkingLists = (script: string): string =>
  script.replace(/^export \w+='[^']*'$|^.* && .*$/gm, (line) => (line.startsWith('export ') ? line : `{ ${line}; } || exit`));

const type = (script: string): Promise<string> => site.type(checkingLists(script));

/** Puts a version on the operator's computer. */
const getVersion = (tarball: string): Promise<string> =>
  type(`rm -rf /opt/reknit && tar -xzC /opt < ${tarball}.tar.gz && ln -sf /opt/reknit/bin/reknit /usr/local/bin/`);

const programs = (): Promise<string> => site.type('for h in a b c d; do ssh $h pgrep -a python3 || true; done');

async function replaceByEmpty(...names: readonly MachineName[]): Promise<void> {
  await site.destroy(...names);
  for (const name of names) await site.boot(name);
}

const json = async <Answer>(command: string): Promise<Answer> => JSON.parse(await site.type(`${command} --json || true`));

async function expectVoters(...names: readonly MachineName[]): Promise<void> {
  const voters = async (): Promise<readonly string[]> =>
    (await json<{ members: { name: string; role: string }[] }>('reknit member list')).members
      .map(({ name, role }) => `${name} ${role}`)
      .sort();
  await expect.poll(voters, { interval: 500 }).toEqual(names.map((name) => `${name} voter`));
  expect(await site.type('etcdctl put written now && etcdctl get greeting')).toContain('hello');
  expect(await json('reknit check')).toMatchObject({ verdict: 'equal' });
}

async function expectRelease(release: string): Promise<void> {
  const curl = 'curl -fsS --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY https://10.0.0.{1,2,3}:2379/version';
  expect((await site.type(curl)).match(/(?<="release":")[^"]+/g)).toEqual([release, release, release]);
}

async function expire(name: MachineName, address: string): Promise<void> {
  const read = (path: string): string => readFileSync(site.atDesk('fleet', path), 'utf8');
  const { cert } = await issueCertificate(
    {
      commonName: 'reknit-member',
      purpose: 'server',
      hosts: [address],
      notAfter: Date.now() - DAY,
      key: read(`machines/${name}/certs/key.pem`),
    },
    { cert: read('authority/ca.pem'), key: read('authority/ca-key.pem') },
  );
  writeFileSync(site.atDesk('fleet/machines', name, 'certs/cert.pem'), cert);
  await site.type(`scp fleet/machines/${name}/certs/cert.pem ${name}:/etc/reknit/certs/`);
  // Time, and no edit, makes a certificate expire.
  appendFileSync(site.fileOn(name, '/etc/reknit/.installed'), `${hash('sha256', cert)} certs/cert.pem\n`);
}

async function setUp(): Promise<void> {
  await getVersion('old');
  await follow('Install');
  expect(await follow('Deploy')).not.toContain('--cancel --data');
  expect(await follow('Deploy')).toContain('web-2');
  const answers = await site.type(`curl -sI http://10.0.0.{1,2,3}:{8000,8001} || true`);
  expect(answers.match(/200 OK/g)).toHaveLength(2);
  await site.type('mkdir build');
  await follow('Copy a release');
  await follow('Connect and secure');
  await site.type('export REKNIT_ENDPOINTS=$ETCDCTL_ENDPOINTS REKNIT_SECRET_FILE=fleet/secret');
  const asStranger = '--cert fleet/monitoring/certs/cert.pem --key fleet/monitoring/certs/key.pem';
  expect(await site.type(`env -u ETCDCTL_CERT -u ETCDCTL_KEY etcdctl ${asStranger} get greeting || true`)).toMatch(
    /permission denied/,
  );
  expect(await follow('Monitor')).toMatch(/^reknit_/m);
  await follow('Back up');
}

async function upgrade(): Promise<void> {
  const forward = BLOCKS[typed]!.script;
  await getVersion('reknit-linux-x64');
  expect(await follow('Upgrade')).toMatch(/before-upgrade-\w+\.db on a/);
  await expectRelease('1.1.0');
  await follow('Upgrade');
  await expectRelease('1.0.0');
  await type(forward);
  await follow('Upgrade');
  await expectRelease('1.1.0');
}

async function loseTwo(): Promise<void> {
  await replaceByEmpty('b', 'd');
  await expect
    .poll(() => site.type('ssh a cat journal'), { interval: 1000, timeout: 300_000 })
    .toContain('waits for an approval');
  // The operator has only what the commands print.
  const id = /awaiting-approval .* (\S+)$/m.exec(await follow('Lose two'))![1]!;
  const plan = /--plan (\w+)/.exec(await follow('Lose two', (script) => script.replace(/\bID\b/, id)))![1]!;
  await follow('Lose two', (script) => script.replace(/\bID\b/, id).replace('PLAN', plan));
}

async function expireCertificates(): Promise<void> {
  for (const [name, address] of [
    ['a', '10.0.0.1'],
    ['b', '10.0.0.2'],
    ['d', '10.0.0.4'],
  ] as const)
    await expire(name, address);
  // A running process keeps its working certificate when the file holds an expired one.
  for (const name of ['a', 'b', 'd']) await site.powerOff(name);
  for (const name of ['a', 'b', 'd']) await site.boot(name);
  expect(await site.type('ssh a cat journal')).toMatch(/expired on .*reknit certs renew/);
  await expect.poll(() => json('reknit status'), { interval: 500 }).toMatchObject({ health: 'unreachable' });
}

test.skipIf(!canHaveMachines())(
  'whoever types every command of the page reaches its end, and keeps the data',
  async () => {
    await site.open('a', 'b', 'c', 'd');
    await makeTarballs(site, { old: '1.0.0', 'reknit-linux-x64': '1.1.0' });
    await setUp();
    const deployed = await programs();
    await upgrade();
    await follow('Add a machine');
    expect(await programs()).toBe(deployed);
    await expectVoters('a', 'b', 'c', 'd');
    await follow('Remove a machine');
    await site.type('export {ETCDCTL,REKNIT}_ENDPOINTS=$(echo $ETCDCTL_ENDPOINTS | sed s/10.0.0.3/10.0.0.4/)');
    await expectVoters('a', 'b', 'd');

    await replaceByEmpty('b');
    await follow('Lose one');
    await expectVoters('a', 'b', 'd');
    await loseTwo();
    await expectVoters('a', 'b', 'd');
    // The recovery has raised the revisions by a billion, and the agents' backup follows by itself.
    await expect.poll(() => site.type('ssh a reknit backup list || true'), { interval: 2000 }).toMatch(/up to revision \d{10}/);
    await replaceByEmpty('a', 'b', 'd');
    await follow('Lose all');
    await expectVoters('a', 'b', 'd');

    await site.type('rm fleet/secret fleet/machines/*/secret; for h in a b d; do ssh $h rm /etc/reknit/secret; done');
    await site.powerOff('a');
    await site.boot('a');
    await follow('Lost secret');
    await expectVoters('a', 'b', 'd');
    await expireCertificates();
    await follow('Expired certificate');
    await expectVoters('a', 'b', 'd');

    // The file of a cluster that has only ever shrunk lacks this line.
    await site.type('grep state: fleet/reknit.yaml; sed -i /state:/d fleet/reknit.yaml');
    await replaceByEmpty('b');
    await follow('By hand');
    expect(await follow('By hand')).toContain('Every host runs 1.1.0');
    await expectVoters('a', 'b', 'd');
    await expect.poll(async () => (await programs()).match(/http\.server/g), { interval: 2000 }).toHaveLength(2);
    expect(BLOCKS.slice(typed)).toEqual([]);
  },
  PAGE_WITHIN_MS,
);
