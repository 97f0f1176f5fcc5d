// One watch without a file, beside disks and certificates that go wrong at the same time, and beside some that only look so.
import { readFileSync } from 'node:fs';
import type { HealthCondition } from '@reknit/health';
import type { HumanPage, Incident } from '@reknit/model';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { afterAll, beforeAll, expect, it, onTestFailed, vi } from 'vitest';
import { DAY_MS, datedCertificate } from '../support/dated-certificate.js';
import { Machine } from './machine.js';

const SOON = { timeout: 120_000, interval: 1000 };
const DISKS = {
  full: '8m',
  inodes: '8m,nr_inodes=300',
  turned: '8m',
  log: '30m',
  backup: '40m',
  orders: '4m',
  unused: '1m',
  archive: '1m',
};

const LISTENS = `require('net').createServer((socket) => (console.log('connected'), socket.destroy())).listen(process.argv[2])`;
const WRITES = `${LISTENS}; const fs = require('fs'), file = fs.openSync('/srv/orders/journal', 'a');
  setInterval(() => fs.writeSync(file, Buffer.alloc(4096)), 500); fs.writeSync(file, Buffer.alloc(4096));`;
const SPEAKS_TLS = `const pem = require('fs').readFileSync('/tls/api.pem');
  require('https').createServer({ cert: pem, key: pem }, (_, answer) => answer.end()).listen(443)`;
const site = (listen: string, name: string, file: string = name): string =>
  `server { listen ${listen}; server_name ${name}; ssl_certificate /tls/${file}.pem; ssl_certificate_key /tls/${file}.pem; return 200; }`;

let machine: Machine;
const issue = async (name: string, leftMs: number, lifeMs?: number): Promise<void> =>
  machine.write(`/tls/${name}.pem`, await datedCertificate(name, { leftMs, ...(lifeMs && { lifeMs }) }));
const look = async (flags = '') => {
  const { code, stdout } = await machine.try(`reknit watch --once --json ${flags}`);
  return { code, ...JSON.parse(stdout) };
};
const statesOf = (conditions: readonly HealthCondition[]): Record<string, string | undefined> =>
  Object.fromEntries(
    conditions.filter(({ kind }) => ['disk', 'tls', 'memory'].includes(kind)).map(({ name, code }) => [name, code]),
  );
const pages = async (): Promise<readonly HumanPage[]> =>
  (await machine.run('cat /root/pages'))
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line))
    .filter(({ test }) => !test);
const paged = (pattern: RegExp): Promise<HumanPage> =>
  vi.waitFor(async () => {
    const all = await pages();
    const page = all.find(({ text }) => pattern.test(text));
    if (page === undefined) throw new Error(`no page matches ${pattern}:\n${all.map(({ text }) => text).join('\n\n')}`);
    return page;
  }, SOON);

beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker'], images: ['app'] });
  const mounts = Object.entries(DISKS).map(
    ([name, size]) => `mkdir -p /srv/${name}; mount -t tmpfs -o size=${size} tmpfs /srv/${name}`,
  );
  await Promise.all([
    machine.write('/srv/listens.js', LISTENS),
    machine.write('/srv/writes.js', WRITES),
    machine.write('/etc/systemd/system/orders.service', '[Service]\nExecStart=node /srv/writes.js 7002\nRestart=always'),
    machine.write('/tls/server.js', SPEAKS_TLS),
    machine.write('/root/page', '#!/bin/sh\n{ cat; echo; } >>/root/pages'),
    machine.write(
      '/etc/nginx/sites-enabled/default',
      [site('443 ssl default_server', '_', 'dummy'), site('443', 'shop.test'), site('8443 ssl', 'short.test')].join('\n'),
    ),
    ...[
      issue('shop.test', 9 * DAY_MS),
      issue('dummy', -DAY_MS),
      issue('short.test', 2 * DAY_MS, 6 * DAY_MS),
      issue('api', 60 * DAY_MS),
    ],
  ]);
  await machine.run(`${mounts.join('\n')}
    ! cat /dev/zero >/srv/archive/old; mount -o remount,ro /srv/archive; chmod +x /root/page
    # Nobody answers this mount, like a file server that is gone.
    mkdir /srv/remote; mknod /dev/fuse c 10 229
    systemd-run --scope --slice=init.slice sh -c 'exec 3<>/dev/fuse; mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 gone /srv/remote; exec sleep infinity' >/dev/null 2>&1 &
    until grep -q /srv/remote /proc/self/mountinfo; do sleep 0.1; done
    systemd-run --unit files -p ProtectSystem=strict node /srv/listens.js 7001 /srv/{full,inodes,turned,log,backup,archive,remote/files}
    systemctl start orders
    docker run -d --name api --restart always --tmpfs /cache:size=2m -v /tls:/tls:ro app node /tls/server.js
    systemctl start nginx
    for port in 7001 7002; do until ss -ltn | grep -q :$port; do sleep 0.1; done; done
    until curl -ks "https://$(docker inspect -f '{{.NetworkSettings.IPAddress}}' api)"; do sleep 0.1; done`);
}, 600_000);
afterAll(() => machine.stop());

it('warns in one look of the certificate that ends soon, and of no default site, short life or read-only archive', async () => {
  const [found, text, unasked] = await Promise.all([look(), machine.try('reknit watch --once'), look('--no-handshakes')]);
  expect(statesOf(found.machine)).toEqual({ 'shop.test': 'tls.expiring', 'short.test': 'tls.valid', api: 'tls.valid' });
  const schema = JSON.parse(readFileSync(new URL('../../packages/cli/schemas/watch.schema.json', import.meta.url), 'utf8'));
  const { code, ...document } = found;
  expect(new Ajv2020().validate(schema, document)).toBe(true);
  expect([code, text.code, unasked.code, unasked.machine]).toEqual([1, 1, 0, []]);
  expect(text.stdout).toContain('the certificate of shop.test is about to expire: it ends in 9 days');
}, 120_000);

it('says that a renewed file is not loaded, and no longer warns after the reload', async () => {
  await issue('shop.test', 89 * DAY_MS);
  expect((await look()).machine[1]).toMatchObject({
    reason: expect.stringContaining('/tls/shop.test.pem holds a newer certificate, which nginx has not loaded'),
    next: 'systemctl reload-or-restart nginx',
  });
  await machine.run('reknit watch -d --page command:/root/page');
  expect(await paged(/shop.test.*\n[\s\S]*reload nginx/)).toMatchObject({ severity: 'warning' });
  await machine.run('systemctl reload nginx');
  await vi.waitFor(() => machine.run('reknit status'), SOON);
}, 300_000);

it('pages each fault once, and an outage together with its disk or certificate', async () => {
  onTestFailed(async () => console.log((await machine.try('reknit status; reknit logs agent | tail -30')).stdout));
  const before = (await pages()).length;
  await issue('api', -DAY_MS);
  await machine.run(`for disk in full unused orders; do ! cat /dev/zero >/srv/$disk/dump 2>/dev/null; done
    mkdir /srv/inodes/sessions; ! touch /srv/inodes/sessions/{1..300} 2>/dev/null; mount -o remount,ro /srv/turned
    grow() { for step in $(seq $2); do head -c 250k /dev/zero; sleep 0.5; done >$1; }
    grow /srv/log/debug.log 112 >/dev/null 2>&1 &
    { grow /srv/backup/dump 100; rm /srv/backup/dump; } >/dev/null 2>&1 &
    docker restart -t 0 api; ! docker exec api sh -c 'cat /dev/zero >/cache/blob'`);
  const [api, orders, ...warnings] = await Promise.all([
    paged(/^api is down: its TLS certificate for api has expired/),
    paged(/^orders is down: the disk of \/srv\/orders is full/),
    paged(/^the disk of \/srv\/log is filling up: about \d+ s are left[\s\S]*\/srv\/log\/debug.log is growing/),
    paged(/^the disk of \/srv\/inodes is out of inodes[\s\S]*\/srv\/inodes\/sessions/),
    paged(/^the disk of \/srv\/turned is read-only/),
    paged(/the disk of \/srv\/full/),
    paged(/the disk of api:\/cache/),
  ]);
  expect([api, orders, ...warnings].map((page) => page!.severity)).toEqual([
    'critical',
    'critical',
    ...warnings.map(() => 'warning'),
  ]);
  const { conditions } = JSON.parse((await machine.try('reknit status --json')).stdout);
  expect(statesOf(conditions)).toEqual({
    ...{ '/srv/full': 'disk.full', '/srv/orders': 'disk.full', 'api:/cache': 'disk.full', '/srv/inodes': 'disk.no-inodes' },
    ...{ '/srv/turned': 'disk.read-only', '/srv/log': expect.any(String) },
    ...{ api: 'tls.expired', 'shop.test': 'tls.valid', 'short.test': 'tls.valid' },
  });
  const sent = (await pages()).slice(before).filter(({ resolved }) => !resolved);
  expect(sent.filter(({ subject }) => /^(?:tls\/api|disk\/\/srv\/(?:orders|backup|unused|archive))$/.test(subject))).toEqual([]);
  expect((await machine.try('reknit why files')).stdout).toContain('the disk of /srv/full is full');
  expect((await look()).services.find(({ name }: { name: string }) => name === 'api')).toMatchObject({
    state: 'failing',
    rootCause: { name: 'certificate-expired' },
  });
}, 300_000);

it('ends the pages once all is mended or ignored, and has connected to no other listener', async () => {
  await issue('api', 60 * DAY_MS);
  await machine.run(`rm -r /srv/{full,orders}/dump /srv/inodes/sessions; mount -o remount,rw /srv/turned; docker restart -t 0 api
    systemctl reset-failed orders; systemctl start orders; reknit watch --ignore /srv/log`);
  await paged(/^resolved: api /);
  await vi.waitFor(async () => {
    const { incidents }: { incidents: Incident[] } = JSON.parse(await machine.run('reknit incidents --json'));
    const ofMachine = incidents.filter(({ subject }) => /^(?:disk|tls)\//.test(subject));
    expect(new Set(ofMachine.map(({ phase }) => phase.kind))).toEqual(new Set(['resolved']));
  }, SOON);
  await vi.waitFor(() => machine.run('reknit status'), SOON);
  expect(await machine.run('journalctl -u files -u orders -o cat')).not.toContain('connected');
  expect(await machine.run('cat /var/log/nginx/access.log; grep -v notice /var/log/nginx/error.log || true')).toBe('');
}, 300_000);
