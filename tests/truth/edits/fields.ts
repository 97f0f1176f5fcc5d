// The values that an edit may give each field of reknit.yaml. A test holds these tables against the schema.
import { HOSTS } from '../world.js';

type Values = Readonly<Record<string, readonly unknown[]>>;

const URL = `http://127.0.0.1:\${port}/`;
const ADDRESS = `127.0.0.1:\${port}`;
const COMMANDS = [['true'], { run: ['true'], timeout: '5s' }];
const HTTP = {
  http: URL,
  method: 'GET',
  headers: { accept: 'text/plain' },
  expect: 200,
  body: 'ok',
  name: 'page',
  timeout: '2s',
};
const UPSTREAM = { file: 'edited.upstream', format: 'nginx', reload: ['true'], settle: '100ms', options: 'max_fails=0' };

/** Every choice of hosts, in every order. */
const listsOf = (hosts: readonly string[]): string[][] =>
  hosts.flatMap((first) => [[first], ...listsOf(hosts.filter((each) => each !== first)).map((rest) => [first, ...rest])]);
export const HOST_LISTS = listsOf(HOSTS);

export const OF_FILE: Values = {
  data: ['elsewhere'],
  tls: [{ ca: 'ca.pem', cert: 'cert.pem', key: 'key.pem', crl: 'crl.pem' }],
  'fleet.name': ['other'],
  'fleet.hosts': [...HOST_LISTS, [...HOSTS, 'd']].map((hosts) => Object.fromEntries(hosts.map((host) => [host, `${host}:7400`]))),
  'fleet.listen': ['0.0.0.0'],
  'fleet.secret': ['other-secret'],
  'fleet.store': [{ endpoints: ['etcd-alias:2379'], prefix: 'other/' }],
  'fleet.insecure': [false],
  'fleet.tunnelPort': [7600],
  'fleet.remoteCommands': [false],
  pages: [
    [{ command: ['true'] }, { webhook: 'http://pager/', resolved: false, headers: { team: 'shop' } }],
    [{ webhook: 'http://pager/', format: 'dingtalk', secret: 'signed', quotes: false }],
  ],
  'cluster.nodes': [1, 3, 'per-host'],
  'cluster.protocol': ['raft', 'zab'],
  'cluster.clientPort': [3379],
  'cluster.portStep': [20],
  'cluster.dashboardPort': [7500],
  'cluster.state': ['new', 'existing'],
  'cluster.replaceAfter': ['10m'],
  'cluster.autoCompaction': ['1h'],
  'cluster.quota': ['1GB'],
  'cluster.placement': [{ a: { weight: 2, failureDomain: 'left' } }],
  'cluster.rebuildAfter': ['10m'],
  'cluster.copyRate': ['10MB'],
  nodes: [3],
  protocol: ['paxos'],
  clientPort: [3379],
  portStep: [20],
  dashboardPort: [7500],
  metrics: [9400],
};

const OF_ANY: Values = {
  driver: ['process', 'redis', 'postgres'],
  instances: [1, 2, 3],
  ports: [1111, 1112, 1131, { from: 1141, step: 2, spare: 1 }, [1113, 1112, 1111], [1121, 1122, 1123]],
  hosts: HOST_LISTS,
  cwd: ['/', '/usr', '/no-such-directory'],
  env: [{ VERSION: 'v2' }, { VERSION: 'v1', LEVEL: 'debug' }, { VERSION: 'crash' }].map((each) => ({
    ...each,
    REDIS_PASSWORD: '',
  })),
  user: ['no-such-user'],
  group: ['no-such-group'],
  envFile: ['no-such.env', 'edited.env'],
  expandEnv: [true, false],
  'hooks.afterStop': COMMANDS,
  'hooks.onIncident': COMMANDS,
  check: COMMANDS,
  'start.within': ['20s'],
  stop: ['SIGINT', { signal: 'SIGTERM', grace: '2s', target: 'group' }],
  log: [{ maxSize: '1MiB', keep: 1, output: 'file' }, { file: `logs/\${subject}.log` }],
  config: ['edited.env'],
  'recover.mode': ['active', 'passive'],
  'recover.ladder': [['restart', 'page']],
  'recover.budget': ['10 per 10m'],
  'recover.cooldown': ['1s'],
  'recover.maxConcurrent': [2],
  'rollout.failAfter': ['20s'],
  'rollout.pause': ['1s'],
  'rollout.compare': [false],
};

export const OF_PROGRAM: Values = {
  ...OF_ANY,
  command: [['true', 'again'], ['no-such-program']],
  'hooks.beforeStart': COMMANDS,
  reload: [...COMMANDS, { signal: 'SIGWINCH' }],
  restart: ['always', 'on-failure'],
  state: ['volatile'],
  files: ['shared', 'disposable'],
  whenCutOff: ['stop', 'run'],
  'recover.dependsOn': [['db'], ['web', 'store'], ['orders'], ['db-proxy']],
  detect: [
    [{ ...HTTP, every: '2s', slow: '1s', failures: 2 }, { tcp: ADDRESS }],
    [{ tcp: ADDRESS }, { log: 'FATAL', file: 'other.log', count: 2, within: '10s' }, { disk: '/', minFree: '1%' }],
    [{ tcp: '127.0.0.1:1' }],
  ],
  verify: [[HTTP, { soak: '1s' }], [{ tcp: ADDRESS }], [{ tcp: '127.0.0.1:1' }]],
  upstreams: [UPSTREAM, { ...UPSTREAM, reload: COMMANDS[1], hosts: ['b'] }],
  schedule: [{ cron: '@daily', timeZone: 'Europe/Berlin', timeout: '1m', catchUp: '1h', everyHost: true, safeToRepeat: true }],
  'rollout.drain': COMMANDS,
  'rollout.undrain': COMMANDS,
  'rollout.probe': [{ ...HTTP, http: 'http://127.0.0.1:1/' }, { tcp: '127.0.0.1:1' }],
};

export const OF_DATABASE: Values = {
  ...OF_ANY,
  settings: [{ maxmemory: '30mb', appendonly: 'no', save: '' }, { work_mem: '8MB' }],
  databases: [['shop'], { shop: { owner: 'postgres' } }],
  hba: [['host all all 127.0.0.1/32 scram-sha-256']],
  runJobs: [false, 'copy-0123abcd'],
  'replication.mode': ['sync', 'strict', 'async'],
  'replication.maxLag': ['2MB'],
  'replication.restartFor': ['1s'],
  'replication.lease': ['12s'],
  'replication.budget': [50],
  'replication.adopt': ['b', 'db-2'],
  'replication.neverPromote': [['c'], ['db-3']],
  'replication.proxy': [1151, 1153],
  'replication.sentinel': [1161],
  'replication.route': [1171],
};

const SCHEDULE = { every: '2m', keep: '1d', verifyEvery: '10m' };
const KEYS = { keyFile: 'key', oldKeyFiles: ['secret'] };
const S3 = { to: 's3://bucket/db', endpoint: 'http://127.0.0.1:1', region: 'here', envFile: 'edited.env' };
const LADDERS = [[{ run: ['true'], timeout: '5s' }, 'restart', 'page']];
/** A simulated program fails the last two, so they are edits that must be undone. */
const PROBES = [
  { http: `https://${ADDRESS}/`, tls: { ca: 'ca.pem', serverName: 'shop' } },
  { http: `https://${ADDRESS}/`, tls: { insecure: true } },
  { grpc: ADDRESS, service: 'shop' },
  { command: ['true'], cwd: '/', env: { LEVEL: 'debug' } },
];
const LIMITS = [{ memory: '512MB', cpu: 1.5 }, { files: 4096 }];
const PAGE_VALUES = [{ file: 'pager-url' }, { env: 'REKNIT_TRUTH_UNSET' }];

/** These name files, places and other programs. Among all fields they would rarely be drawn, so each seed ends with some of them. */
export const OUTWARD: Readonly<Record<'file' | 'program' | 'database', Values>> = {
  file: {
    backup: [
      undefined,
      'store-backup',
      { to: 'store-backup', ...SCHEDULE, ...KEYS },
      { to: 'store-backup', keyFile: 'no-such-key' },
      S3,
    ],
    'fleet.store': [
      { endpoints: ['https://etcd:2379'], tls: { ca: 'ca.pem', cert: 'cert.pem', key: 'key.pem' } },
      ...['pager-url', 'no-such-file'].map((passwordFile) => ({ endpoints: ['etcd-alias:2379'], user: 'shop', passwordFile })),
    ],
    'cluster.keyspaces': [{ carts: { shards: 2, replicas: 1 } }, { carts: { shards: 2, replicas: 5, clientPort: 2479 } }],
    pages: [
      ...PAGE_VALUES.map((from) => ({ ...from, prefix: 'http://' })).map((value) => [
        { webhook: value, format: 'dingtalk', secret: value, headers: { team: value } },
        { email: 'ops@example.org', smtp: 'smtps://mail', from: 'shop@example.org', user: 'shop', password: value },
        { heartbeat: value, every: '1m' },
      ]),
      [
        { email: 'ops@example.org', smtp: 'smtp://relay', insecure: true },
        { webhook: 'http://pager/', format: 'telegram', chat: 7, severities: ['critical'], components: ['db'] },
      ],
    ],
    'components.migrate': [{ driver: 'process', command: ['true'], cwd: '/', oneShot: true, oncePerFleet: true }],
  },
  program: {
    'recover.ladder': LADDERS,
    detect: [...PROBES.map((probe) => [probe]), [{ tcp: ADDRESS }, { metric: 'queue_length > 9', url: URL }]],
    limits: LIMITS,
    proxy: [1191, { port: 1192, listen: '0.0.0.0', hold: '5s' }],
    upstreams: [
      { ...UPSTREAM, pidFile: 'no-such.pid' },
      { ...UPSTREAM, reload: undefined, proxy: 'orders' },
    ],
    verify: PROBES.map((probe) => [probe]),
    'rollout.probe': PROBES,
  },
  database: {
    data: [`moved/\${subject}`, `./data/\${subject}`, `data/\${port}`, 'data/db-2'],
    bin: ['/opt/db/bin'],
    limits: LIMITS,
    backup: [
      undefined,
      '/mnt/db',
      { to: '/mnt/other', scratch: '/scratch', ...SCHEDULE, ...KEYS },
      { to: '/mnt/db', pgbackrest: { 'process-max': 2 }, verifyQuery: 'select 1' },
      { to: '/mnt/db', keyFile: 'no-such-key' },
      { ...S3, caFile: 'edited.env' },
    ],
  },
};
