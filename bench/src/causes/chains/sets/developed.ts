// The scenarios with which the rules were developed.
import type { Scenario, Service } from '../scenario.js';
import { flask, haproxy, nginx, redis } from '../servers.js';

const POST_MORTEMS = 'https://github.com/danluu/post-mortems';
const EDGE: Service = { on: ['a'], program: nginx('%api%') };
const BALANCER: Service = { on: ['a'], program: haproxy('%api%') };
const DB: Service = { on: ['c'], program: 'postgres' };
const CACHE: Service = { on: ['c'], program: redis('dir data\nsave 1 1'), probe: 'tcp' };
const SCHEMA = `sql %db% -c "create role app login password 'first-one'; create table orders (id serial); grant all on orders, orders_id_seq to app"; touch ready`;
const LOGIN = { env: { DATABASE_URL: 'postgres://app:first-one@%db%/postgres' } };
const CONNECT = "import psycopg2, contextlib\nconnect = lambda: psycopg2.connect(os.environ['DATABASE_URL'])";
const INSERT = "with contextlib.closing(connect()) as db: db.cursor().execute('insert into orders default values')";
const WHEN_READY = "if not exists('../ready'): return 'ok'";
const ORDERS: Service = { on: ['b'], program: flask({ top: CONNECT, work: `${WHEN_READY}\n${INSERT}` }), fields: LOGIN };
/** It swallows the error, so only the database's log has it. */
const QUIET_ORDERS: Service = {
  ...ORDERS,
  program: flask({ top: CONNECT, work: `${WHEN_READY}\ntry:\n  ${INSERT}\nexcept Exception: return '', 500` }),
};
const REDIS_CLIENT = "import redis\ncache = redis.Redis('%cache.host%', %cache.port%, socket_timeout=1)";
const SESSIONS: Service = { on: ['b'], program: flask({ top: REDIS_CLIENT, work: "cache.incr('seen')" }) };
const FILL = 'cat /dev/zero >> cache/data/old-backup.tar || true';
const CALLS_BACKEND = { env: { BACKEND: 'http://%backend%/work' } };
const GATEWAY: Service = {
  on: ['b'],
  program: flask({ work: "urlopen(os.environ['BACKEND'], timeout=1).read()" }),
  fields: CALLS_BACKEND,
};

const ISSUER: Service['program'] = {
  command: 'node issuer.cjs',
  files: {
    'issuer.cjs': `const part = (value) => Buffer.from(JSON.stringify(value)).toString('base64url');
require('node:http').createServer((_, response) => {
  const body = part({ alg: 'HS256' }) + '.' + part({ nbf: Math.floor(Date.now() / 1000) });
  response.end(body + '.' + require('node:crypto').createHmac('sha256', 'key').update(body).digest('base64url'));
}).listen(process.env.PORT);`,
  },
};

/** A worker that does something once the file `go` exists. */
const job = (code: string): Service => ({
  on: ['a'],
  program: {
    command: '/usr/bin/python3 job.py',
    files: {
      'job.py': `import os, time\n${CONNECT}\nwhile not os.path.exists('../go'): time.sleep(0.5)\n${code}\ntime.sleep(600)`,
    },
  },
  fields: { detect: [] },
});
const databaseJob = (code: string): Service => ({ ...job(code), fields: { detect: [], ...LOGIN } });

export const SCENARIOS: readonly Scenario[] = [
  {
    name: 'cache-disk',
    report: 'https://github.com/coollabsio/coolify/issues/1368',
    services: { edge: EDGE, api: SESSIONS, cache: CACHE },
    root: 'cache',
    expected: ['disk-full'],
    mentions: ['old-backup.tar'],
    prepare: 'disk cache/data size=4m',
    inject: `for _ in 1 2 3; do ${FILL}; sleep 0.3; done`,
  },
  {
    name: 'migration',
    report: 'https://www.postmortems.app/output/50a576ca-3171-417a-b001-50093be2d910.json',
    services: {
      edge: EDGE,
      api: ORDERS,
      db: DB,
      reports: databaseJob("db = connect(); db.cursor().execute('select * from orders')"),
    },
    root: 'db',
    expected: ['database-lock'],
    mentions: ['migration-reports-1'],
    warm: SCHEMA,
    inject: "touch go; (sleep 2; sql %db% -c 'alter table orders add note text') &",
  },
  {
    name: 'worker-memory',
    report: 'https://github.com/benoitc/gunicorn/issues/2215',
    services: {
      edge: EDGE,
      api: {
        on: ['b'],
        probe: 'tcp',
        program: flask({ flags: '--preload', work: "if exists('../go'): b'x' * 200_000_000" }),
        fields: { limits: { memory: '64MiB' } },
      },
    },
    root: 'api',
    expected: ['out-of-memory'],
    inject: 'touch go',
  },
  {
    name: 'firewall',
    report: `${POST_MORTEMS} (Stack Overflow)`,
    services: { edge: BALANCER, api: GATEWAY, backend: { on: ['c'], program: flask({}) } },
    root: 'backend',
    expected: ['network-fault'],
    inject: 'at c iptables-legacy -w -A INPUT -i eth0 -p tcp --dport %backend.port% -j DROP',
  },
  {
    name: 'greedy-job',
    report: 'https://github.com/openego/eGon-data/issues/799',
    services: {
      edge: BALANCER,
      api: ORDERS,
      db: DB,
      batch: databaseJob('held = []\nwhile True:\n  try: held.append(connect())\n  except Exception: time.sleep(0.5)'),
    },
    root: 'db',
    expected: ['database-connections'],
    mentions: ['greedy-job-batch-1'],
    warm: SCHEMA,
    inject: 'touch go',
  },
  {
    name: 'loopback',
    report: 'https://github.com/hestiacp/hestiacp/issues/5358',
    services: { edge: EDGE, api: { on: ['b'], program: flask({}) } },
    root: 'api',
    expected: ['not-listening'],
    // The edit is the fault, so a first page that names only that is true.
    links: ['recent-change'],
    inject: 'sed -i s/0.0.0.0/127.0.0.1/ api/settings.py; crash %api.port%',
  },
  {
    name: 'herd',
    report: `${POST_MORTEMS} (Discord)`,
    services: {
      edge: EDGE,
      api: { on: ['b'], probe: 'tcp', program: flask({ flags: '', work: 'time.sleep(0.1)' }) },
      mailer: {
        ...job(
          "import threading, urllib.request\ndef ask():\n  while True: urllib.request.urlopen('http://%api%/work').read()\nfor _ in range(60): threading.Thread(target=ask).start()",
        ),
        on: ['c'],
      },
    },
    root: 'api',
    expected: ['overloaded'],
    mentions: ['herd-mailer-1'],
    inject: 'touch go',
  },
  {
    name: 'old-flag',
    report: `${POST_MORTEMS} (Knight Capital)`,
    services: {
      api: {
        on: ['a', 'b', 'c'],
        program: flask({ top: REDIS_CLIENT, work: "cache.ping()\nif os.environ['ROUTER'] != 'new': return '', 503" }),
        fields: { envFile: '%DIR%/api.env' },
      },
      cache: CACHE,
    },
    root: 'api',
    expected: ['instance-differs'],
    mentions: ['$ROUTER'],
    prepare: 'mkdir cache/data; umask 77; echo ROUTER=new > api.env',
    inject: 'echo ROUTER=old > api.env; crash %api.port%',
  },
  {
    name: 'id-overflow',
    report: `${POST_MORTEMS} (Etsy)`,
    services: { edge: EDGE, api: { ...QUIET_ORDERS, probe: '/ping' }, db: DB },
    root: 'db',
    expected: ['new-error'],
    mentions: ['maximum value of sequence'],
    warm: SCHEMA,
    inject: `sql %db% -c "select setval('orders_id_seq', 2147483647)"`,
  },
  {
    name: 'rotation',
    report: `${POST_MORTEMS} (Travis CI)`,
    services: { edge: BALANCER, api: QUIET_ORDERS, db: DB },
    root: 'db',
    expected: ['credentials-rejected'],
    warm: SCHEMA,
    inject: `sql %db% -c "alter role app password 'second-one'"`,
  },
  {
    name: 'mtu',
    report: 'https://github.com/SREGym/SREGym/issues/921',
    services: { edge: EDGE, api: GATEWAY, backend: { on: ['c'], program: flask({ work: "return 'x' * 3000" }) } },
    root: 'backend',
    expected: ['network-fault'],
    inject: 'at b iptables-legacy -w -A INPUT -p tcp --sport %backend.port% -m length --length 1400: -j DROP',
  },
  {
    name: 'token-time',
    report: 'https://github.com/jpadilla/pyjwt/issues/190',
    clockOf: 'c',
    services: {
      edge: EDGE,
      api: {
        ...GATEWAY,
        program: flask({
          top: 'import jwt',
          work: "jwt.decode(urlopen(os.environ['BACKEND']).read(), 'key', ['HS256'], leeway=5)",
        }),
      },
      backend: { on: ['c'], program: ISSUER },
    },
    root: 'backend',
    expected: ['clock-skew'],
    mentions: ['host c'],
    inject: 'clock +300',
  },
  {
    name: 'bug-and-disk',
    decoy: 'the full disk of a cache from which it only reads',
    services: {
      edge: EDGE,
      api: { on: ['b'], program: flask({ top: REDIS_CLIENT, work: "cache.get('price')\nif exists('../go'): None.total" }) },
      cache: CACHE,
    },
    root: 'api',
    expected: ['new-error'],
    prepare: 'disk cache/data size=4m',
    inject: `${FILL}; redis-cli -h %cache.host% -p %cache.port% set a 1; touch go`,
  },
  {
    name: 'optional',
    decoy: 'an optional service that failed earlier',
    services: {
      edge: EDGE,
      api: {
        ...GATEWAY,
        program: flask({
          work: "try: urlopen(os.environ['BACKEND'], timeout=1)\nexcept Exception: pass\nif exists('../go'): return '', 503",
        }),
      },
      backend: { on: ['c'], program: flask({ work: "open('./model.bin').close()" }) },
    },
    root: 'api',
    expected: ['dependency-down'],
    prepare: 'touch backend/model.bin',
    inject: 'rm backend/model.bin; (sleep 20; touch go) &',
  },
  {
    name: 'other-lock',
    decoy: 'a lock on a table that it does not use',
    services: {
      edge: EDGE,
      api: {
        ...ORDERS,
        program: flask({
          top: `${CONNECT}\nimport functools\npool = functools.cache(connect)`,
          work: `${WHEN_READY}\npool().cursor().execute('commit')\nif exists('../go'): open('../pipe').read()`,
        }),
      },
      db: DB,
    },
    root: 'api',
    expected: ['blocked-call'],
    warm: `${SCHEMA}; mkfifo pipe`,
    inject: "for _ in 1 2; do sql %db% -c 'begin; lock orders; select pg_sleep(600)' & done; touch go",
  },
  {
    name: 'noisy',
    decoy: 'an error that a dependency has always logged',
    services: {
      edge: EDGE,
      api: {
        ...GATEWAY,
        program: flask({
          work: "urlopen(os.environ['BACKEND'])\nif exists('../go'): raise RuntimeError('the price list is inconsistent')",
        }),
      },
      backend: { on: ['c'], program: flask({ work: "app.logger.error('thumbnail skipped: Cannot allocate memory')" }) },
    },
    root: 'api',
    expected: ['new-error'],
    inject: 'touch go',
  },
];
