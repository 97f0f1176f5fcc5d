// Faults in Debian's servers, and in managed databases as their clients meet them.
import type { Fault, Program } from '../fault.js';
import { nginx, node, python, redis } from '../programs.js';

const PROXY = 'location / { proxy_pass http://127.0.0.1:%PEER%; proxy_read_timeout 1s; }';
const SCHEMA = `sql -c "create role app login password 'first'; create table stock (id int); grant all on stock to app"; touch migrated`;

const postgresClient: Program = node({
  top: "const pool = new (require('pg').Pool)({ host: '127.0.0.1', port: %PEER%, user: 'app', password: 'first', database: 'postgres', max: 3, maxUses: 1 });",
  work: "if (fs.existsSync('migrated')) await pool.query('select id from stock');",
});

export const IN_SERVERS: readonly Fault[] = [
  {
    name: 'nginx-directive',
    expected: ['bad-configuration'],
    report: 'https://github.com/yaoweibin/nginx_upstream_check_module/issues/216',
    program: nginx('return 200;'),
    inject: "echo 'check interval=3000;' >> nginx.conf; crash",
  },
  {
    name: 'nginx-upstream-name',
    expected: ['dns-failure'],
    report: 'https://github.com/cym1102/nginxWebUI/issues/53',
    program: nginx('return 200;'),
    inject: "sed -i 's|return 200;|location / { proxy_pass http://chat.test; }|' nginx.conf; crash",
  },
  {
    name: 'nginx-closed-root',
    expected: ['permission-denied'],
    report: 'https://github.com/voxpupuli/puppet-nginx/pull/1400',
    program: nginx('root www;'),
    prepare: 'mkdir www; touch www/{health,work}',
    inject: 'chmod 750 www',
  },
  {
    name: 'nginx-upstream-gone',
    expected: ['dependency-down'],
    program: nginx(PROXY),
    outside: python({}),
    inject: 'crash $PEER',
  },
  {
    name: 'nginx-upstream-slow',
    expected: ['dependency-slow'],
    program: nginx(PROXY),
    dependency: python({ work: 'time.sleep(2 * on)' }),
    inject: 'PORT=$PEER on',
  },
  {
    name: 'nginx-port',
    expected: ['port-in-use'],
    program: nginx('return 200;'),
    outside: python({}),
    inject: "sed -i 's|return|listen 127.0.0.1:%PEER%; return|' nginx.conf; crash",
  },
  {
    name: 'redis-damaged-log',
    expected: ['corrupt-data'],
    report: 'https://github.com/chirpstack/chirpstack-gateway-os/issues/32',
    program: redis('appendonly yes'),
    inject: 'echo garbage >> appendonlydir/*incr.aof; crash',
  },
  {
    name: 'redis-read-only',
    expected: ['read-only-mount'],
    report: 'https://github.com/oncokb/oncokb/issues/2216',
    program: redis('dir data\nsave 3600 1'),
    prepare: 'disk data size=4m',
    inject: 'mount -o remount,ro data; redis-cli -p $PORT bgsave',
  },
  {
    name: 'redis-directive',
    expected: ['bad-configuration'],
    program: redis(''),
    inject: 'echo maxmemory plenty >> redis.conf; crash',
  },
  {
    name: 'redis-maxmemory',
    expected: ['writes-refused'],
    dependency: 'redis',
    program: node({
      top: "const cache = new (require('ioredis'))({ host: '127.0.0.1', port: %PEER%, password: 'admin-secret' });",
      work: "await cache.set('seen', 1);",
    }),
    inject: 'redis-cli -p $PEER -a admin-secret config set maxmemory 100kb',
  },
  {
    name: 'pg-lock',
    expected: ['database-lock'],
    program: postgresClient,
    dependency: 'postgres',
    warm: SCHEMA,
    inject: "sql -c 'begin; lock stock; select pg_sleep(600)' &",
  },
  {
    name: 'pg-connections',
    expected: ['database-connections'],
    program: postgresClient,
    dependency: 'postgres',
    warm: SCHEMA,
    inject: "for _ in {1..13}; do sql -c 'select pg_sleep(600)' & done",
  },
  {
    name: 'pg-password',
    expected: ['credentials-rejected'],
    program: postgresClient,
    dependency: 'postgres',
    warm: SCHEMA,
    inject: `sql -c "alter role app valid until '2001-01-01'"`,
  },
];
