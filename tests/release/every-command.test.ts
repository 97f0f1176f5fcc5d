// Types every command against the deployment of docs/operating.md, on machines that are namespaces. It also has all that Reknit
// generates: the proxies of two databases, sentinels and an upstream file. A new command fails here until it is typed or excused.
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { canHaveMachines, Site } from '../support/machines/site.js';
import { makeTarballs } from '../support/machines/tarballs.js';
import { LAUNCHER } from '../support/reknit-command.js';

const page = (name: string): string => readFileSync(new URL(`../../docs/${name}.md`, import.meta.url), 'utf8');
const blockOf = (heading: string): string => /```sh\n(.*?)```/s.exec(page('operating').split(`\n## ${heading}\n`)[1]!)![1]!;

/** The first lines continue the guide's `web`. */
const GENERATING = `    user: www-data
    reload: { run: "test -r /etc/reknit/web.conf" }
    upstreams: { file: /srv/web.json, format: prometheus }
    verify: [{ soak: 200ms }]
    recover: { dependsOn: [migrate, db-proxy] }
  migrate: { driver: process, command: "true", cwd: /srv/web/current, oneShot: true, oncePerFleet: true }
  report: { command: "true", cwd: /srv/web/current, schedule: "@yearly" }
  db: { driver: postgres, user: postgres, data: /srv/db, envFile: db.env, settings: { shared_buffers: 16MB }, replication: { proxy: 6432 }, verify: [{ soak: 200ms }] }
  cache: { driver: redis, user: root, data: /srv/cache, envFile: db.env, replication: { proxy: 6390, sentinel: 26379 }, backup: { to: /mnt/cache }, verify: [{ soak: 200ms }] }
backup: /mnt/reknit
pages: [{ command: ["true"] }]
`;

/** A command that is typed on host a must succeed, or be refused with these words. */
type Typed = string | readonly [command: string, refusal: RegExp];
const YAML = '/etc/reknit/reknit.yaml';
const FRONTS = ['db-proxy', 'cache-sentinel'];

const GROUPS: Readonly<Record<string, readonly Typed[]>> = {
  reading: [
    ...[
      'status',
      'status --host b',
      'why',
      'logs',
      'history',
      'incidents',
      'bundle',
      'dashboard',
      'check',
      'member list',
      'pages test',
      'exec web -- true',
    ],
    ...['web', 'migrate', 'db', ...FRONTS, 'db-proxy-2'].flatMap((name) => [`why ${name}`, `logs ${name}`]),
    ...[`config check ${YAML}`, 'ports', `unit -f ${YAML}`, 'certs show /etc/reknit/certs'],
    ...['incident', 'ack', 'approve', 'reject --reason none'].map((name): Typed => [`${name} db-proxy-none`, /no incident/]),
  ],
  deploying: [
    ...['scale web 3 --fleet', 'rollback --fleet', 'scale web 3 --dry-run', `apply -f ${YAML} --fleet`, `apply -f ${YAML}`],
    ...['restart web', 'restart migrate', ...FRONTS.map((name) => `restart ${name}`), 'restart db-proxy-2', 'reload web-1'],
    ...['db', ...FRONTS].map((name): Typed => [`scale ${name} 2 --fleet`, /hosts|each host/]),
    ['scale migrate 2 --fleet', /once/],
    ...['job run report', 'restart report', 'job runs report', 'job runs migrate'],
    ['job stop report', /no run under way/],
    ...['reload', 'repair', 'recreate'].map((name): Typed => [`${name} db-proxy-1`, /no \w+ of db-proxy-1/]),
  ],
  restraining: ['web', 'db-proxy', 'cache-sentinel-2 --host b'].flatMap((name) =>
    ['pause --for 1m', 'resume', 'mode passive', 'mode declared', 'stop', 'start'].map((command) => `${command} ${name}`),
  ),
  moving: [
    ...[
      'switchover db',
      'switchover cache',
      'copies db',
      'passwords db',
      'host drain b',
      'host undrain b',
      'rebalance',
      'down --fleet --dry-run',
    ],
    ...['host add d=10.0.0.4', 'host replace c d=10.0.0.4', 'host remove c'].map((command) => `${command} --dry-run -f ${YAML}`),
  ],
  storing: [
    ...['now', 'list', 'verify'].flatMap((name) => [`backup ${name}`, `backup ${name} --component cache`]),
    ...[
      'backup prune',
      'backup extract /srv/snapshot.db',
      'restore --component cache --into /srv/cache-before',
      'protocol switch paxos',
    ],
    ...[
      'keyspace create orders --shards 2',
      'keyspace list',
      'keyspace describe orders',
      'keyspace delete orders --confirm orders',
    ],
    ...['alarm list', 'alarm disarm'],
    ...['auth role shop --read shop/', 'auth user app --grant shop', 'auth enable', 'auth list'],
    ...['upgrade', 'upgrade finish', 'auth reset --disable', 'secret rotate --step add'],
  ],
};

const EXCUSED: Readonly<Record<string, RegExp>> = {
  'they have set the deployment up': /^(init|install|grow|up|agent|node)$/,
  'they use no deployment': /^(run|watch|demo|lab|drill|simulate|ring|completion|help|certs)\b/,
  'they need a damaged store, another cluster or another member': /^(import|export|member|keyspace (restore|disarm|recover))\b/,
};

const wordsOf = (typed: Typed): string => (typeof typed === 'string' ? typed : typed[0]);

test('each command is typed or excused', () => {
  const typed = Object.values(GROUPS).flat().map(wordsOf);
  const commands = [...page('reference/commands').matchAll(/^Usage: reknit ([a-z ]*[a-z])/gm)].map(([, name]) => name!);
  const isCovered = (name: string): boolean =>
    typed.some((words) => `${words} `.startsWith(`${name} `)) || Object.values(EXCUSED).some((names) => names.test(name));
  expect(commands.filter((name) => !isCovered(name))).toEqual([]);
});

describe.skipIf(!canHaveMachines())("the guide's deployment", { timeout: 900_000 }, () => {
  const site = new Site();
  afterAll(() => site.close());
  const onA = (words: string) => site.start('ssh', 'a', `reknit ${words} 2>&1`).ended();
  const untilHealthy = () => expect.poll(() => onA('status'), { interval: 2000 }).toMatchObject({ code: 0 });
  const build = (text: string): string => `(umask 077; mkdir -p build; echo ${text} > build/index.html)`;
  const served = () => site.type('curl -s http://10.0.0.{1,2,3}:{8000,8001} || true');

  beforeAll(async () => {
    await site.open('a', 'b', 'c');
    const version = await site.type(`ln -s ${LAUNCHER} /usr/local/bin/reknit; reknit --version`);
    await makeTarballs(site, { light: version.match(/\d\S+/)![0] });
    const files = `for h in fleet/machines/*; do echo > $h/web.conf; printf '%s_PASSWORD=a-long-password\\n' POSTGRES REPLICATION REDIS > $h/db.env; done`;
    // A first installation starts what is declared on all hosts at once, which is quicker than a rollout.
    const before = (command: string, heading: string): string => blockOf(heading).replace(`reknit ${command}\n`, '');
    await site.type(`${before('install', 'Install')}${files}`);
    await site.type(before('apply --fleet', 'Deploy').replace('/usr/share/doc', '/srv/web/current'));
    appendFileSync(site.atDesk('fleet/reknit.yaml'), GENERATING);
    await site.type(
      `${build('first')}\n${before('apply --fleet', 'Copy a release')}reknit install --tarball light.tar.gz --timeout 5m`,
    );
  }, 900_000);

  test("takes releases by rsync, and asks at the operator's terminal before a withdrawn one returns", async () => {
    await site.type('export REKNIT_BY=deployer');
    expect(await site.type(`${build('second')}\n${blockOf('Copy a release')}`)).toMatch(
      /release .*web.*: [\d-]+ replaces [\d-]+/,
    );
    expect(await served()).toBe('second\nsecond\n');
    await site.type('reknit rollback --fleet');
    writeFileSync(site.atDesk('answer'), 'n\n');
    expect(await site.type(`script -qec 'reknit apply --fleet' /dev/null < answer || true`)).toMatch(
      /deployer@a\s+rolled.*\[y\/N\].*nothing was changed/s,
    );
    expect(await served()).toBe('first\nfirst\n');
    await site.type(`script -qec 'reknit apply --fleet --yes' /dev/null`);
    expect(await served()).toBe('second\nsecond\n');
  });

  test.each(Object.keys(GROUPS))('passes the commands for %s', async (group) => {
    for (const typed of GROUPS[group]!) {
      const { code, output } = await onA(wordsOf(typed));
      const isRight = typeof typed === 'string' ? code === 0 : code !== 0 && typed[1].test(output);
      expect.soft(isRight, `reknit ${wordsOf(typed)} exits with ${code}:\n${output}`).toBe(true);
    }
    await untilHealthy();
  });
});
