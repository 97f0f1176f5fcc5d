// Where the calls of units and containers lead, from services and tables of sockets that are written out.
import { describe, expect, test } from 'vitest';
import { machineId } from '../src/addresses.js';
import { newUnixCalls } from '../src/calls/brief-calls.js';
import { componentOf, ServiceMap } from '../src/calls/service-map.js';
import { connectionsIn, unixClientsIn } from '../src/calls/socket-tables.js';
import { trafficOf } from '../src/calls/traffic.js';
import { WatchPlan } from '../src/calls/watch-plan.js';
import { Habits } from '../src/habits.js';

const here = (address: string): string => `${address}@${machineId()}`;

function service(name: string, { listens = [], env = {}, requires = [], address, isDown, ports = [], ...container } = {}) {
  const habits = Object.assign(new Habits(), { listens: listens.map(here), ports });
  const kind = name.includes('/') ? 'container' : 'unit';
  const [project, alias] = name.split('/');
  const wiring = { kind, name, requires, networks: alias ? [project] : [], aliases: [alias], publishedPorts: [], ...container };
  const network = address && { pid: isDown ? undefined : 1, addresses: [address], publishedPorts: new Map() };
  const managed = { component: { name, command: [] }, instance: { subject: name, env, args: [] } };
  return { view: { managed, owned: { wiring, network } }, recorder: { habits } };
}

const app = service('app');
const web = service('shop/web', { address: '172.18.0.2', listens: ['172.18.0.2:80', '*:8080'] });
const ALL = [
  app,
  web,
  service('postgresql@15-main', { listens: ['*:5432', '/var/run/postgresql/.s.PGSQL.5432'] }),
  service('blog/db', { address: '172.19.0.3' }),
  service('shop/old', { address: '172.18.0.3', isDown: true }),
  service('shop/db', { address: '172.18.0.3' }),
  service('shop/cache', { publishedPorts: [6379] }),
];
const mapWith = (...more) => new ServiceMap([...ALL, ...more], [{ address: '172.18.0.1', isBridge: true }]);

describe('an address', () => {
  test.each([
    ['db:5432', web, 'shop/db'],
    ['db:5432', app, undefined],
    ['cache', web, 'shop/cache'],
    ['172.18.0.3:5432', web, 'shop/db'],
    ['172.18.0.1:5432', web, 'postgresql@15-main'],
    ['host.docker.internal:5432', web, 'postgresql@15-main'],
    ['127.0.0.1:5432', web, undefined],
    ['127.0.0.1:5432', app, 'postgresql@15-main'],
    ['127.0.0.1:8080', app, 'shop/web'],
    ['127.0.0.1:6379', app, 'shop/cache'],
    ['/run/postgresql/.s.PGSQL.5432', app, 'postgresql@15-main'],
    ['10.0.0.2:5432', app, undefined],
  ])('%s leads to the right service from caller %#', (address, from, name) => {
    const found = mapWith().serviceAt(address, from.view);
    expect(found && componentOf(found)).toBe(name);
  });

  test("that means something on this machine alone cannot match another host's", () => {
    const spelled = ['172.18.0.1:9000', 'db:5432', '10.0.0.2:5432'].map((each) => mapWith().find(each, web.view).address);
    expect(spelled).toEqual([here('*:9000'), here('172.18.0.3:5432'), '10.0.0.2:5432']);
  });
});

describe('the callees of a service', () => {
  const calleesOf = (caller) => trafficOf(caller.view, caller.recorder.habits, mapWith(caller)).callees;

  test('include what its environment names and its owner requires', () => {
    const worker = service('shop/worker', { address: '172.18.0.9', env: { DB_HOST: 'db' }, requires: ['shop/cache'] });
    expect(calleesOf(worker)).toEqual(['shop/db', 'shop/cache']);
    expect(calleesOf(service('api', { requires: ['postgresql'] }))).toEqual(['postgresql@15-main']);
  });

  test('leave out what the shared env file of a database names', () =>
    expect(calleesOf(service('shop/pg', { address: '172.18.0.9', ports: [5432], env: { CACHE_HOST: 'cache' } }))).toEqual([]));

  test('leave out what an env file names that another service has too', () => {
    const env = { PGHOST: 'db', REDIS_URL: 'redis://cache:6379' };
    const [worker, mailer] = ['shop/worker', 'shop/mailer'].map((name) => service(name, { address: '172.18.0.9', env }));
    worker.recorder.habits.callees.add('shop/cache');
    expect(trafficOf(worker.view, worker.recorder.habits, mapWith(worker, mailer)).callees).toEqual(['shop/cache']);
  });

  test('leave out the container that has got the address of an earlier peer', () => {
    const worker = service('shop/worker', { address: '172.18.0.9' });
    worker.recorder.habits.notePeers(['172.18.0.3:6379']);
    expect(trafficOf(worker.view, worker.recorder.habits, mapWith(worker))).toMatchObject({ calls: [], callees: [] });
  });
});

test('closed connections count once for each server and each client host', () => {
  const row = (local: string, remote: string, state: string, inode: number): string =>
    `   1: ${local} ${remote} ${state} 00000000:00000000 00:00000000 00000000     0        0 ${inode} 1 0`;
  const table = [
    row('00000000:0050', '00000000:0000', '0A', 7),
    ...['9C40', '9C41'].map((port) => row('020012AC:0050', `040012AC:${port}`, '06', 0)),
    ...['9C42', '9C43'].map((port) => row(`020012AC:${port}`, '030012AC:1538', '06', 0)),
    row('020012AC:9C44', '030012AC:18EB', '01', 9),
  ];
  expect(connectionsIn(table.join('\n'))).toMatchObject([
    { local: '172.18.0.2:80', remote: '172.18.0.4:40001', isIncoming: true, target: undefined },
    { remote: '172.18.0.3:5432', isIncoming: false, target: undefined },
    { remote: '172.18.0.3:6379', isIncoming: false, target: 'socket:[9]' },
  ]);
});

test('the client of a Unix socket is the peer of the end that has the path', () => {
  const output = 'u_str ESTAB 0 0 /run/php/fpm.sock 21 * 20\nu_str ESTAB 0 0 * 20 * 21\n';
  expect([...unixClientsIn(output)]).toEqual([['socket:[20]', '/run/php/fpm.sock']]);
});

test.each([
  ['one connection', [undefined, '/db'], [{ target: '0', path: '/db' }]],
  ['connections to two servers', [undefined, '/db', undefined, '/php'], []],
  ['a connection beside a pair of sockets', [undefined, '/db', undefined, undefined], []],
])('a brief Unix call is told only if its ends cannot be confused: %s', (_, paths, calls) => {
  const after = paths.map((path, at) => ({ target: `${at}`, isListening: false, path }));
  expect(newUnixCalls([], after)).toEqual(calls);
});

describe('the watch for brief calls', () => {
  function watchesInOneDay(explained: readonly string[], isCaught: boolean): readonly number[] {
    const plan = new WatchPlan();
    return Array.from({ length: 17_280 }, (_, at) => 5 * at).filter((second) => {
      const isDue = plan.take(['db'], new Set(explained), 1000 * second).length > 0;
      if (isDue && isCaught) plan.noteCaught('db', 1000 * second);
      return isDue;
    });
  }

  test('begins at once for an unknown caller, and ends up hourly if that is no service', () => {
    const seconds = watchesInOneDay([], false);
    expect(seconds.slice(0, 6)).toEqual([0, 15, 45, 105, 225, 465]);
    expect(seconds.length).toBeLessThan(35);
  });

  test('waits for minutes once a caller is known', () => {
    expect(watchesInOneDay([], true).slice(0, 2)).toEqual([0, 240]);
    expect(watchesInOneDay(['db'], false)[0]).toBe(240);
  });
});
