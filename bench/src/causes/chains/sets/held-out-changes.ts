// Failures after a release, an edited setting or a migration. They were written without sight of the rules, and are model-labelled.
import type { Program } from '../../fault.js';
import { go, node } from '../../programs.js';
import type { Scenario, Service } from '../scenario.js';
import { flask, haproxy, nginx, redis } from '../servers.js';

const onAllAddresses = (program: Program): Program => ({
  ...program,
  files: Object.fromEntries(
    Object.entries(program.files ?? {}).map(([name, text]) => [name, text.replace('127.0.0.1', '0.0.0.0')]),
  ),
});

const onA = (program: Service['program'], rest: Partial<Service> = {}): Service => ({ on: ['a'], program, ...rest });

const DATABASE = 'host=%db.host% port=%db.port% dbname=postgres';
const CONNECT = `psycopg2.connect('${DATABASE} user=shop password=shop-secret')`;
const CACHE = "import redis\ncache = redis.Redis('%cache.host%', %cache.port%)";

const migration: Service = onA(
  {
    command: ['psql', `${DATABASE} user=postgres password=admin-secret`, '-1', '-vON_ERROR_STOP=1', '-f', 'up.sql'],
    files: {
      'up.sql': `CREATE ROLE shop LOGIN PASSWORD 'shop-secret';
CREATE TABLE invoices (id serial PRIMARY KEY, total integer, paid boolean);
INSERT INTO invoices (total, paid) VALUES (120, false), (80, true);
CREATE VIEW open_invoices AS SELECT id, total FROM invoices WHERE NOT paid;
GRANT SELECT ON open_invoices TO shop;
`,
    },
  },
  { isJob: true, dependsOn: ['db'] },
);

const migrate = (statements: string): string => `release migrate migrate-2; echo '${statements}' > migrate-2/up.sql; apply`;

/** Like Django by default, it connects for each request. */
const billing: Service = onA(
  flask({
    top: 'import psycopg2\nfrom contextlib import closing',
    work: `with closing(${CONNECT}) as db: db.cursor().execute('SELECT sum(total) FROM open_invoices')`,
  }),
  { dependsOn: ['db', 'migrate'] },
);

const FAULTS: readonly Scenario[] = [
  {
    // The new release sends a security policy that does not fit into the buffer of nginx.
    name: 'long-policy',
    report: 'https://github.com/magento/magento2/issues/28102',
    services: {
      edge: onA(nginx('%shop%')),
      shop: onA(
        onAllAddresses(
          node({
            top: 'const origins = [];',
            work: `response.setHeader('content-security-policy', "default-src 'self' " + origins.join(' '));`,
          }),
        ),
      ),
    },
    change: 'guilty',
    root: 'shop',
    expected: ['limit-reached'],
    inject: `release shop shop-2
sed -i "s/origins = \\[/&$(seq -s, -f "'cdn-%g.partners.example'" 250)/" shop-2/app.cjs; apply`,
  },
  {
    // A new variable adds an audience to the tokens, which a caller on another host does not expect.
    name: 'token-audience',
    report: 'https://github.com/jpadilla/pyjwt/issues/120',
    services: {
      portal: onA(
        flask({
          top: 'import jwt',
          work: "jwt.decode(urlopen('http://%login%/token', timeout=2).read(), 'signing-key', algorithms=['HS256'])",
        }),
      ),
      login: {
        on: ['b'],
        program: flask({
          top: `import jwt
claims = {'sub': 'portal'}
if 'TOKEN_AUDIENCE' in os.environ: claims['aud'] = os.environ['TOKEN_AUDIENCE']
@app.get('/token')
def token(): return jwt.encode(claims, 'signing-key')`,
        }),
      },
    },
    change: 'guilty',
    root: 'login',
    expected: ['credentials-rejected', 'bad-configuration'],
    inject: `redeclare login '{"env": {"TOKEN_AUDIENCE": "accounts"}}'; apply`,
  },
  {
    // Two services share a key and never call each other. The writer's release turns the set into a sorted set.
    name: 'sorted-offers',
    report: 'https://github.com/sidekiq-scheduler/sidekiq-scheduler/issues/216',
    services: {
      shop: onA(flask({ top: CACHE, work: "cache.smembers('offers')" }), { dependsOn: ['cache'] }),
      ranker: onA(flask({ top: CACHE, work: "cache.pipeline().delete('offers').sadd('offers', 'tea').execute()" }), {
        dependsOn: ['cache'],
      }),
      cache: onA(redis(), { probe: 'tcp' }),
    },
    change: 'guilty',
    root: 'ranker',
    expected: ['schema-mismatch'],
    inject: `release ranker ranker-2; sed -i "s/sadd('offers', 'tea')/zadd('offers', {'tea': 1})/" ranker-2/app.py; apply`,
  },
  {
    // To widen a column, the migration creates a view again, which loses its grants.
    name: 'recreated-view',
    report: 'https://github.com/supabase/supabase/issues/12475',
    services: { edge: onA(haproxy('%billing%')), billing, migrate: migration, db: onA('postgres') },
    change: 'guilty',
    root: 'migrate',
    expected: ['permission-denied', 'schema-mismatch'],
    inject: migrate(`DROP VIEW open_invoices; ALTER TABLE invoices ALTER total TYPE numeric;
CREATE VIEW open_invoices AS SELECT id, total FROM invoices WHERE NOT paid;`),
  },
  {
    // An edit makes the balancer speak the PROXY protocol to a server that does not.
    name: 'proxy-protocol',
    services: {
      checkout: onA(
        onAllAddresses(
          go({
            imports: ['fmt'],
            work: `reply, err := http.Get("http://%balancer%/work")
    if err != nil { return err }
    reply.Body.Close()
    if reply.StatusCode != 200 { return fmt.Errorf("failed to fetch prices: %s", reply.Status) }`,
          }),
        ),
      ),
      balancer: onA(haproxy('%prices%'), { probe: 'tcp' }),
      prices: onA(flask({})),
    },
    change: 'guilty',
    root: 'balancer',
    expected: ['bad-configuration'],
    inject: `sed -i 's/server one .*/& send-proxy/' balancer/haproxy.cfg; reknit restart $SCENARIO-balancer`,
  },
  {
    // A setting enlarges the pool of one client, which then takes every connection of the shared database.
    name: 'larger-pool',
    services: {
      billing,
      reports: onA(
        flask({
          top: `import psycopg2, threading
pool = []
def fill():
    while len(pool) < int(os.environ.get('POOL_SIZE', 5)):
        try: pool.append(${CONNECT})
        except psycopg2.OperationalError: time.sleep(1)
threading.Thread(target=fill, daemon=True).start()`,
        }),
        { dependsOn: ['db', 'migrate'] },
      ),
      migrate: migration,
      db: onA('postgres'),
    },
    change: 'guilty',
    root: 'reports',
    expected: ['database-connections'],
    warm: `sql %db% -c 'ALTER DATABASE postgres CONNECTION LIMIT 30'`,
    inject: `redeclare reports '{"env": {"POOL_SIZE": "50"}}'; apply`,
  },
];

const DECOYS: readonly Scenario[] = [
  {
    name: 'open-console',
    decoy: 'the migration that has just altered the table that an operator now locks',
    services: { billing, migrate: migration, db: onA('postgres') },
    change: 'harmless',
    root: 'db',
    expected: ['database-lock'],
    links: ['pool-exhausted', 'threads-exhausted'],
    inject: `${migrate('ALTER TABLE invoices ADD note text;')}; sleep 5
( (echo 'BEGIN; LOCK invoices;'; sleep 120) | sql %db% ) > console.out 2>&1 &`,
  },
  {
    name: 'bulk-import',
    decoy: 'the release that has just changed the line that fails',
    services: {
      shop: onA(flask({ top: CACHE, work: "cache.set('session', 'guest', ex=600)" }), { dependsOn: ['cache'] }),
      cache: onA(redis('maxmemory 8mb'), { probe: 'tcp' }),
    },
    change: 'harmless',
    root: 'cache',
    expected: ['writes-refused', 'out-of-memory', 'limit-reached'],
    inject: `release shop shop-2; sed -i s/ex=600/ex=1800/ shop-2/app.py; apply; sleep 5
redis-cli -h %cache.host% -p %cache.port% setbit imported 100000000 1`,
  },
  {
    name: 'cleaned-spool',
    decoy: 'the edit of nginx.conf, before a cleanup removes an empty directory of the service behind it',
    services: {
      edge: onA(nginx('%uploads%')),
      uploads: onA(
        onAllAddresses(node({ work: "fs.writeFileSync('%DIR%/spool/part', 'data'); fs.rmSync('%DIR%/spool/part');" })),
      ),
    },
    change: 'harmless',
    root: 'uploads',
    expected: ['missing-file'],
    prepare: 'mkdir -m 777 spool',
    inject: `sed -i 's/access_log/client_max_body_size 20m; &/' edge/nginx.conf; reknit restart $SCENARIO-edge; sleep 5
rm -r spool`,
  },
];

export const SCENARIOS: readonly Scenario[] = [...FAULTS, ...DECOYS];
