import { withFields } from '@reknit/config/read';
import { parseReknitFile, type ReknitFile } from '@reknit/host/components';
import { expect, test } from 'vitest';
import { findMissingPrograms } from '../src/grow/checks.js';
import {
  admitsOnlyLoopback,
  declaredRulesOf,
  grownText,
  pinnedIn,
  readOrigin,
  whyDataLeft,
  whyUnreachable,
  withOriginFirst,
  withoutReplicas,
  withoutSoaks,
} from '../src/grow/declaration.js';
import type { RemoteHost } from '../src/install/remote-host.js';
import { reknitYaml } from '../src/machines/machine-files.js';
import { INIT_DEFAULTS, parseMachines } from '../src/machines/settings.js';

const FLEET = reknitYaml({ ...INIT_DEFAULTS, remoteCommands: true }, parseMachines('a=10.0.0.1,b=10.0.0.2,c=10.0.0.3'));
const SHOP = `x-app: &app { cwd: current, envFile: [app.env, /etc/shop.env] }
components:
  # The orders.
  db: { driver: postgres, data: "var/\${subject}", backup: backups, settings: { unix_socket_permissions: "0770" } }
  cache: { driver: redis, data: var/cache, ports: 5433, user: redis }
  web: { <<: *app, command: ./serve, ports: 8001, proxy: 8000, log: web.log }
  admin: { <<: *app, command: ./admin, ports: 9000 }
pages: [{ webhook: { file: pager } }]
`;

function parsed(text: string): ReknitFile {
  const read = parseReknitFile(text, '/etc/reknit');
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  return read.file;
}

const originOf = (text: string) => readOrigin({ host: 'b', path: '/srv/shop/reknit.yaml', text, user: 'shop' });
const ORIGIN = originOf(SHOP);
const TEXT = grownText(ORIGIN, FLEET, parsed(FLEET), ['web', 'admin']);
const GROWN = parsed(TEXT);
const component = (name: string) => GROWN.components.find((each) => each.name === name)!;

test('every path keeps its meaning in the folder of the fleet, also through an anchor', () => {
  const { components, pages } = GROWN;
  expect(JSON.stringify({ components, pages })).not.toContain('/etc/reknit');
  expect(component('web')).toMatchObject({ cwd: '/srv/shop/current', envFiles: ['/srv/shop/app.env', '/etc/shop.env'] });
  expect(component('db').backup?.to).toBe('/srv/shop/backups');
  expect(JSON.stringify(pages)).toContain('/srv/shop/pager');
  expect(TEXT).toContain('# The orders.');
});

test("a database's proxy takes its port, and the new ports are free", () => {
  expect(component('db')).toMatchObject({ ports: [5435], replication: { adopt: 'b', proxyPort: 5432, routePort: 5434 } });
  expect(component('cache')).toMatchObject({ ports: [5437], replication: { adopt: 'b', proxyPort: 5433, routePort: 5436 } });
});

test('the takeover starts the first instance of each program on the machine, wherever the draft puts it', () => {
  const moved = withFields(TEXT, { web: { hosts: ['c', 'b'] }, admin: { hosts: ['a'] } });
  const draft = moved.replace(/^components:\n/m, '$&  added: { command: ./added, hosts: [c] }\n');
  const { components } = parsed(withOriginFirst(ORIGIN, parsed(draft), draft));
  const placed = components.map(({ name, policy }) => `${name} ${policy.hosts}`);
  expect(placed).toEqual(['added c', 'db b,a,c', 'cache b,a,c', 'web b,c', 'admin b,a']);
});

test('components keep their user, and a program without a proxy stays on its host', () => {
  const placed = GROWN.components.map(({ name, user, policy }) => `${name} ${user} ${policy.hosts}`);
  expect(placed).toEqual(['db shop b,a,c', 'cache redis b,a,c', 'web shop b,a,c', 'admin shop b']);
});

test.each([
  ['another first host', (text: string) => text.replace('[ b, a, c ]', '[ a, b, c ]')],
  ['another directory', (text: string) => text.replace('var/$', 'data/$')],
  ['no adoption', (text: string) => text.replace('adopt: b, ', '')],
  ['another name', (text: string) => text.replace('  db:', '  orders:')],
])('an edit that gives a database %s is refused', (_, edit) => {
  expect(whyDataLeft(ORIGIN, GROWN, 'grow.yaml')).toEqual([]);
  expect(whyDataLeft(ORIGIN, parsed(edit(TEXT)), 'grow.yaml')).toEqual([expect.stringMatching(/^db .*\/srv\/shop\/var\/db-1/)]);
});

test('a program behind a proxy that listens only on the loopback is refused until its command changes', () => {
  const why = (text: string) => whyUnreachable(ORIGIN, parsed(text), [8001, 9000]);
  expect(why(TEXT)).toEqual([expect.stringMatching(/^web listens only on the loopback/)]);
  expect(why(TEXT.replace('./serve', './serve --bind 0.0.0.0'))).toEqual([]);
});

test.each([
  ['a store of its own', `cluster: { nodes: 1 }\n${SHOP}`, /reknit import/],
  ['replicas', SHOP.replace('driver: postgres,', 'driver: postgres, instances: 2, ports: 6000,'), /instances: 1/],
  ['a fleet', FLEET, /reknit host add/],
])('a file with %s is refused with its next step', (_, text, cure) => {
  expect(() => originOf(text)).toThrow(cure);
});

test('the takeover has one copy of each database in its directory, no soak, and all else as declared', () => {
  const edited = TEXT.replace('adopt: b, ', 'adopt: b, mode: strict, neverPromote: c, ').replace(
    'command: ./serve',
    'verify: [{ tcp: "127.0.0.1:1" }, { soak: 1m }], command: ./serve',
  );
  const first = parsed(withoutSoaks(parsed(edited), withoutReplicas(ORIGIN, edited)));
  const [db, cache, web] = first.components;
  expect([db, cache].map((each) => each!.replication!.peers.map(({ name }) => name))).toEqual([['b'], ['b']]);
  expect(whyDataLeft(ORIGIN, first, 'grow.yaml')).toEqual([]);
  expect(first.components.map(({ policy }) => policy.soakMs)).toEqual([0, 0, 0, 0]);
  expect(web).toMatchObject({ verify: { probes: [{}] }, policy: { hosts: ['b', 'a', 'c'] } });
  expect(first.pages).toEqual(GROWN.pages);
});

test('a unit and a container stay on their machine', () => {
  const origin = originOf(SHOP.replace('pages:', '  nginx: { unit: nginx }\n  mail: { container: mail }\npages:'));
  const grown = parsed(grownText(origin, FLEET, parsed(FLEET), ['web', 'admin']));
  expect(grown.components.slice(-2).map(({ policy }) => policy.hosts)).toEqual([['b'], ['b']]);
  expect(pinnedIn(grown)).toEqual([]);
});

test.each([
  ["Debian's rules", 'local all all peer\nhost all all 127.0.0.1/32 md5\nhost all all ::1/128 md5\n# host all all all md5', true],
  ['a network', 'host all all 127.0.0.1/32 md5\nhostssl app app 10.0.0.0/24 md5', false],
  ['another file', 'include more.conf', false],
])('a pg_hba.conf with %s is judged by its addresses', (_, rules, isClosed) => {
  expect(admitsOnlyLoopback(rules)).toBe(isClosed);
});

test('declared rules count too', () => {
  const grown = parsed(TEXT.replace('driver: postgres,', 'driver: postgres, hba: [host all all 10.0.0.0/24 md5],'));
  expect(declaredRulesOf('db', grown)).toEqual(['host all all 10.0.0.0/24 md5']);
});

test('a host that lacks the directory or the script of a program that may move there is named', async () => {
  const commands = SHOP.replace('./serve', 'node app.js --log web.log --plugin absent.js').replace('./admin', 'node admin.js');
  const grown = parsed(grownText(originOf(commands), FLEET, parsed(FLEET), ['web', 'admin']));
  const hostWith = (name: string, ...files: readonly string[]) =>
    ({ name, shell: { run: async () => files.map((file) => `/srv/shop/current${file}`).join('\n') } }) as unknown as RemoteHost;
  const first = hostWith('b', '', '/app.js', '/admin.js', '/web.log');
  const problemsOf = (...others: readonly RemoteHost[]) => findMissingPrograms({ grown, first, hosts: [first, ...others] });
  expect(await problemsOf(hostWith('a', '', '/app.js'))).toEqual([]);
  expect(await problemsOf(hostWith('a'), hostWith('c', ''))).toEqual([
    { host: 'a', text: 'it lacks /srv/shop/current, /srv/shop/current/app.js; copy the programs from b' },
    { host: 'c', text: 'it lacks /srv/shop/current/app.js; copy the programs from b' },
  ]);
});

test('a program stays on the machine with its jobs, unless it is known or declared to need no files there', () => {
  const origin = originOf(`components:
  migrate: { command: ./migrate, oneShot: true }
  warm: { command: ./warm, oneShot: true }
  shop: { command: ./shop, recover: { dependsOn: [migrate] } }
  web: { command: ./web, recover: { dependsOn: [warm] } }
  media: { command: ./media, files: shared }
  uploads: { command: ./uploads, files: local }
`);
  const grown = parsed(grownText(origin, FLEET, parsed(FLEET), ['web', 'uploads']));
  const staying = grown.components.filter(({ policy }) => policy.hosts?.join() === 'b');
  expect(staying.map(({ name }) => name)).toEqual(['migrate', 'shop', 'uploads']);
  expect(pinnedIn(grown)).toEqual(['shop']);
});
