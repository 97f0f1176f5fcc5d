// Twelve faults and four decoys, written without sight of the rules. Each reproduces the mechanism of its report, not its software.
import type { Program } from '../../fault.js';
import { java, node } from '../../programs.js';
import type { Scenario, Service } from '../scenario.js';
import { flask, haproxy, nginx, redis } from '../servers.js';

const onAllAddresses = (program: Program): Program => ({
  ...program,
  files: Object.fromEntries(
    Object.entries(program.files ?? {}).map(([name, text]) => [name, text.replace('127.0.0.1', '0.0.0.0')]),
  ),
});

const NGINX: Service = { on: ['a'], program: nginx('%api%') };
const HAPROXY: Service = { on: ['a'], program: haproxy('%api%') };
const POSTGRES: Service = { on: ['c'], program: 'postgres' };
const cache = (settings = ''): Service => ({ on: ['c'], program: redis(settings), probe: 'tcp' });

const REDIS_CLI = 'redis-cli -h %cache.host% -p %cache.port%';
const REDIS_CLIENT = `import redis
def connect(): return redis.Redis('%cache.host%', %cache.port%, socket_timeout=2)
cache = connect()`;

/** Defines `query`, which has a connection for each thread, and does nothing until the tables exist. */
const sqlClient = (server = 'db', login = 'user=postgres password=admin-secret'): string => `import psycopg2, threading
local = threading.local()
def query(text):
    if not exists('../migrated'): return
    if not hasattr(local, 'db') or local.db.closed:
        local.db = psycopg2.connect('host=%${server}.host% port=%${server}.port% dbname=postgres connect_timeout=3 ${login}')
        local.db.autocommit = True
    local.db.cursor().execute(text)`;

const migrate = (more = ''): string =>
  `sql %db% -c "create table orders (id serial primary key, total int); ${more}" && touch migrated`;

/** A service that stays healthy, and runs `job` in the background once its directory has the file `start`. */
const worker = (top: string, job: string, threads = 1): Service => ({
  on: ['b'],
  program: flask({
    top: `import threading
${top}
def job():
    while not exists('start'): time.sleep(0.5)
    ${job.replaceAll('\n', '\n    ')}
for _ in range(${threads}): threading.Thread(target=job, daemon=True).start()`,
  }),
});

const PGBOUNCER: Program = {
  command: 'pgbouncer -u nobody pgbouncer.ini',
  files: {
    'pgbouncer.ini': `[databases]
postgres = host=%db.host% port=%db.port% user=shop password=first-secret
[pgbouncer]
listen_addr = 0.0.0.0
listen_port = %PORT%
unix_socket_dir =
auth_type = any
pool_mode = transaction
server_lifetime = 5
`,
  },
};

const TLS_NGINX: Program = {
  command: 'nginx -p . -c nginx.conf -e stderr',
  files: {
    'nginx.conf': `daemon off; pid nginx.pid; error_log error.log; events {}
http {
  access_log access.log;
  server { listen %PORT% ssl; ssl_certificate %DIR%/server.pem; ssl_certificate_key %DIR%/server.key; return 200; }
}`,
  },
};

const FAULTS: readonly Scenario[] = [
  {
    // A quick migration waits for a long report, and every query waits for the migration.
    name: 'lock-queue',
    report: 'https://gocardless.com/blog/zero-downtime-postgres-migrations-the-hard-parts/',
    services: {
      edge: NGINX,
      api: { on: ['b'], program: flask({ top: sqlClient(), work: "query('select * from orders')" }) },
      db: POSTGRES,
      analytics: worker(sqlClient(), "query('select count(*), pg_sleep(600) from orders')"),
    },
    root: 'db',
    expected: ['database-lock'],
    warm: `${migrate()} && touch analytics/start`,
    inject: "sleep 2; sql %db% -c 'alter table orders add column note text' > migration.out 2>&1 &",
  },
  {
    name: 'costly-regex',
    report: 'http://stackstatus.net/post/147710624694/outage-postmortem-july-20-2016',
    services: {
      edge: HAPROXY,
      api: {
        on: ['b'],
        program: onAllAddresses(node({ work: "fs.readFileSync('post.txt', 'utf8').replace(/^\\s+|\\s+$/g, '');" })),
      },
    },
    root: 'api',
    expected: ['busy-loop'],
    prepare: 'echo hello > api/post.txt',
    inject: "printf 'a%900000sb' '' > api/post.txt",
  },
  {
    name: 'large-header',
    report: 'https://github.com/sveltejs/svelte/issues/14141',
    services: {
      edge: NGINX,
      api: {
        on: ['c'],
        program: onAllAddresses(
          node({ work: "response.setHeader('link', '</chunk.js>; rel=modulepreload, '.repeat(on ? 200 : 2));" }),
        ),
      },
    },
    root: 'edge',
    expected: ['limit-reached', 'bad-configuration', 'new-error'],
    mentions: ['too big header'],
    inject: 'curl -s --noproxy "*" http://%api%/on',
  },
  {
    // Redis has become a replica of itself.
    name: 'own-replica',
    report: 'http://www.twilio.com/blog/2013/07/billing-incident-post-mortem.html',
    services: {
      edge: HAPROXY,
      api: { on: ['b'], program: flask({ top: REDIS_CLIENT, work: "cache.incr('balance')" }), probe: '/ping' },
      cache: cache(),
    },
    root: 'cache',
    expected: ['writes-refused', 'bad-configuration'],
    inject: `${REDIS_CLI} replicaof %cache.host% %cache.port%`,
  },
  {
    name: 'ids-used-up',
    report: 'https://blog.vonng.com/en/pg/sequence-overflow',
    services: {
      edge: HAPROXY,
      api: {
        on: ['b'],
        program: flask({ top: sqlClient(), work: "query('insert into orders (total) values (1)')" }),
        dependsOn: ['db'],
      },
      db: POSTGRES,
    },
    root: 'db',
    expected: ['limit-reached', 'writes-refused', 'new-error'],
    mentions: ['orders_id_seq'],
    warm: migrate(),
    inject: `sql %db% -c "select setval('orders_id_seq', 2147483647)"`,
  },
  {
    // The log of a neighbour fills the disk, so Redis cannot save and refuses writes.
    name: 'runaway-log',
    report: 'https://github.com/openware/peatio/issues/754',
    services: {
      web: { on: ['a'], program: flask({ top: REDIS_CLIENT, work: "cache.incr('visits')" }) },
      cache: cache('dir %DIR%/volume\nsave 2 1'),
      daemons: {
        ...worker(
          "log = open('../volume/daemons.log', 'ab', 0)",
          "while True:\n    try: log.write(b'polling the queue\\n' * 20000)\n    except OSError: pass\n    time.sleep(0.1)",
        ),
        on: ['c'],
      },
    },
    root: 'cache',
    expected: ['disk-full'],
    mentions: ['daemons'],
    links: ['writes-refused'],
    prepare: 'mkdir -p volume; disk volume size=8m',
    inject: 'touch daemons/start',
  },
  {
    name: 'inner-cert',
    report: 'https://certcontrol.pro/blog/certificate-outage-postmortem.html',
    services: {
      edge: NGINX,
      api: {
        on: ['b'],
        program: flask({
          top: "import ssl\ntrust = ssl.create_default_context(cafile='../ca.pem')\ntrust.check_hostname = False",
          work: "urlopen('https://%auth%/', timeout=2, context=trust).close()",
        }),
        dependsOn: ['auth'],
      },
      auth: { on: ['c'], program: TLS_NGINX, probe: 'tcp' },
    },
    root: 'auth',
    expected: ['certificate-expired'],
    links: ['certificate-expired', 'tls-failure'],
    prepare: 'certificate auth 30',
    inject: 'certificate auth -1; kill -HUP $(cat auth/nginx.pid)',
  },
  {
    // The rule is on the caller's host.
    name: 'egress-rule',
    report: 'http://stackstatus.net/post/96025967369/outage-post-mortem-august-25th-2014',
    services: { edge: HAPROXY, api: { on: ['b'], program: flask({}) } },
    root: 'edge',
    expected: ['network-fault'],
    links: ['network-fault'],
    inject: 'at a iptables-legacy -w -A OUTPUT -p tcp -d %api.host% --dport %api.port% -j DROP',
  },
  {
    // A rotation of the password has left out the pooler.
    name: 'stale-pooler',
    report: 'https://www.traviscistatus.com/incidents/khzk8bg4p9sy',
    services: {
      web: { on: ['a'], program: flask({ top: sqlClient('pooler', 'user=shop'), work: "query('select 1')" }) },
      pooler: { on: ['b'], program: PGBOUNCER, probe: 'tcp' },
      db: POSTGRES,
    },
    root: 'pooler',
    expected: ['credentials-rejected'],
    links: ['credentials-rejected'],
    warm: migrate("create role shop login password 'first-secret'"),
    inject: `sql %db% -c "alter role shop password 'second-secret'"`,
  },
  {
    name: 'client-leak',
    report: 'https://github.com/apecloud/ApeRAG/issues/584',
    services: {
      web: {
        on: ['a'],
        program: flask({
          top: REDIS_CLIENT,
          work: "client = connect()\nclient.get('session')\nclient.connection_pool.disconnect()",
        }),
        dependsOn: ['cache'],
      },
      cache: cache('maxclients 50'),
      indexer: worker(
        `${REDIS_CLIENT}\nclients = []`,
        'while True:\n    try: client = connect(); client.ping(); clients.append(client)\n    except redis.RedisError: time.sleep(0.3)',
      ),
    },
    root: 'cache',
    expected: ['database-connections', 'limit-reached'],
    mentions: ['indexer'],
    inject: 'touch indexer/start',
  },
  {
    name: 'heap-leak',
    report: 'https://blog.skyliner.io/post-mortem-outages-on-1-19-17-and-1-23-17-3f65cc6f693e',
    services: {
      edge: NGINX,
      api: { on: ['b'], program: flask({ work: "urlopen('http://%search%/work', timeout=2).close()" }), probe: '/ping' },
      search: {
        on: ['c'],
        program: onAllAddresses(
          java({ top: 'var kept = new Vector<byte[]>();', work: 'if (on) kept.add(new byte[6 << 20]);', flags: '-Xmx48m' }),
        ),
        probe: 'tcp',
      },
    },
    root: 'search',
    expected: ['out-of-memory'],
    inject: 'curl -s --noproxy "*" http://%search%/on',
  },
  {
    // New code is deployed without its migration.
    name: 'no-migration',
    report: 'https://veeraannapu.vercel.app/blog/db-migration-production-incident',
    services: {
      edge: NGINX,
      api: {
        on: ['b'],
        program: flask({ top: sqlClient(), work: "query('select total from orders')", flags: '--threads 8 -p app.pid' }),
        probe: '/ping',
      },
      db: POSTGRES,
    },
    root: 'api',
    expected: ['schema-mismatch'],
    links: ['schema-mismatch'],
    warm: migrate(),
    inject: "sed -i 's/select total/select total, shipped_at/' api/app.py; kill -HUP $(cat api/app.pid)",
  },
];

const DECOYS: readonly Scenario[] = [
  {
    // The optional cache has rejected the application since before the upgrade of a library.
    name: 'noisy-cache',
    decoy: 'credentials-rejected',
    report: 'https://github.com/hsggj002/prometheus-flask/issues/5',
    services: {
      edge: NGINX,
      api: {
        on: ['b'],
        program: flask({
          top: `from urls import url_quote\n${REDIS_CLIENT}`,
          work: "try: cache.get('page')\nexcept redis.RedisError as error: app.logger.warning('cache: %r', error)",
          flags: '--threads 8 -p app.pid',
        }),
      },
      cache: cache('requirepass other-secret'),
    },
    root: 'api',
    expected: ['missing-module', 'new-error'],
    mentions: ['url_quote'],
    prepare: "echo 'from urllib.parse import quote as url_quote' > api/urls.py",
    inject: "echo 'from urllib.parse import quote' > api/urls.py; kill -HUP $(cat api/app.pid)",
  },
  {
    // The cache is at its limit and evicts, as it should. A generated file of another service lacks a field.
    name: 'evicting-cache',
    decoy: 'out-of-memory',
    report: 'http://googleblog.blogspot.com/2014/01/todays-outage-for-several-google.html',
    services: {
      web: {
        on: ['a'],
        program: flask({
          top: REDIS_CLIENT,
          work: "cache.set(os.urandom(8), bytes(9000))\nurlopen('http://%quota%/work', timeout=2).close()",
        }),
        dependsOn: ['cache'],
      },
      cache: cache('maxmemory 3mb\nmaxmemory-policy allkeys-lru'),
      quota: {
        on: ['b'],
        program: flask({ top: 'import json', work: "with open('plans.json') as file: json.load(file)['default_plan']" }),
        probe: '/ping',
      },
    },
    root: 'quota',
    expected: ['bad-configuration', 'new-error'],
    links: ['recent-change'],
    mentions: ['default_plan'],
    prepare: `echo '{"default_plan": 1}' > quota/plans.json`,
    warm: `seq 600 | sed 's/.*/setrange page& 9000 x/' | ${REDIS_CLI} > /dev/null`,
    inject: "echo '{}' > quota/next.json; mv quota/next.json quota/plans.json",
  },
  {
    // Two sessions contend for a table that the application does not use, while a client retries without back-off.
    name: 'other-table',
    decoy: 'database-lock',
    report: 'https://labs.spotify.com/2013/06/04/incident-management-at-spotify/',
    services: {
      edge: HAPROXY,
      api: {
        on: ['c'],
        program: flask({ top: sqlClient(), work: "query('select * from orders')\ntime.sleep(0.15)", flags: '-w 2' }),
        dependsOn: ['db'],
        probe: 'tcp',
      },
      db: POSTGRES,
      playlists: worker(
        '',
        "while True:\n    try: urlopen('http://%api%/work', timeout=2).close()\n    except OSError: time.sleep(0.1)",
        60,
      ),
    },
    root: 'api',
    expected: ['overloaded'],
    warm: `${migrate('create table archive (id int)')}
for session in 1 2; do sql %db% -c 'begin; lock archive; select pg_sleep(600)' > archive.out 2>&1 & done`,
    inject: 'touch playlists/start',
  },
  {
    // The optional cache is killed and comes back just as a clean-up job deletes a file that is in use.
    name: 'bystander-kill',
    decoy: 'signalled',
    report: 'https://blog.travis-ci.com/2016-09-30-the-day-we-deleted-our-vm-images/',
    services: {
      edge: NGINX,
      api: {
        on: ['b'],
        program: flask({
          top: REDIS_CLIENT,
          work: `try: cache.incr('builds')
except redis.RedisError as error: app.logger.warning('cache: %r', error)
urlopen('http://%images%/work', timeout=2).close()`,
        }),
      },
      cache: cache('pidfile redis.pid'),
      images: { on: ['c'], program: onAllAddresses(node({ work: "fs.readFileSync('stable.img');" })), probe: 'tcp' },
    },
    root: 'images',
    expected: ['missing-file'],
    prepare: 'touch images/stable.img',
    inject: 'kill -KILL $(cat cache/redis.pid); rm images/stable.img',
  },
];

export const SCENARIOS: readonly Scenario[] = [...FAULTS, ...DECOYS];
