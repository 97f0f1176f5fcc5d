// Faults and decoys that were written after the rules and without sight of them. Their expected causes were fixed before the first score.
import type { Fault, Program } from '../fault.js';
import { go, java, nginx, node, python, redis, tlsServer } from '../programs.js';

const asUser = (user: string): string => `setpriv --reuid ${user} --regid ${user} --clear-groups`;
const under = (wrapper: string, program: Program): Program => ({ ...program, command: `${wrapper} ${program.command}` });
const setByte = (file: string, offset: number, hex: string): string =>
  `printf '\\x${hex}' | dd of=${file} bs=1 seek=${offset} conv=notrunc`;

const haproxy = (backend: string): Program => ({
  command: 'haproxy -db -f haproxy.cfg',
  files: {
    'haproxy.cfg': `global
  maxconn 100
  log stdout format raw local0
defaults
  mode http
  log global
  option httplog
  timeout connect 1s
  timeout client 10s
  timeout server 10s
frontend web
  bind 127.0.0.1:%PORT%
  default_backend shop
backend shop
  ${backend}
`,
  },
});

/** PostgreSQL as an ordinary program, without Reknit's driver. */
const postgres: Program = {
  build: `ln -s "$(ls -d /usr/lib/postgresql/*/bin | tail -1)" bin; install -d -o postgres -m 700 data
${asUser('postgres')} bin/initdb --no-sync --wal-segsize 1 -A trust data`,
  command: `${asUser('postgres')} bin/postgres -D data -h 127.0.0.1 -p %PORT% -k %DIR%/data -c shared_buffers=8MB -c fsync=off`,
  fields: { detect: [{ command: '%DIR%/bin/pg_isready -h 127.0.0.1 -p %PORT% -U postgres', every: '1s' }] },
};

const IN_NODE: readonly Fault[] = [
  {
    name: 'node-pool-leak',
    expected: ['pool-exhausted'],
    report: 'https://github.com/brianc/node-postgres/issues/1777',
    dependency: 'postgres',
    program: node({
      top: `const pool = new (require('pg').Pool)({ host: '127.0.0.1', port: %PEER%, user: 'postgres', password: 'admin-secret', max: 4, connectionTimeoutMillis: 800 });
pool.on('error', console.error);`,
      work: "const client = await pool.connect(); await client.query('select 1'); if (!on) client.release();",
    }),
    inject: 'on',
  },
  {
    name: 'node-other-certificate',
    expected: ['tls-failure'],
    report: 'https://github.com/jspm/project/issues/311',
    outside: tlsServer,
    program: under('env NODE_EXTRA_CA_CERTS=ca.pem', node({ work: "await (await fetch('https://localhost:%PEER%/')).text();" })),
    prepare: 'certificate localhost 30',
    inject: 'certificate cdn.example 30',
  },
  {
    name: 'node-backtracking',
    expected: ['busy-loop'],
    report: 'https://github.com/colinhacks/zod/issues/2580',
    program: node({ work: "/^([a-z]+[.-]?)+@[a-z.]+$/.test(on ? 'newsletter'.repeat(6) : 'sales@shop.example');" }),
    inject: 'on',
  },
  {
    name: 'node-empty-state',
    expected: ['corrupt-data'],
    report: 'https://github.com/numbereself/caracAL/issues/4',
    program: node({ top: "const carts = JSON.parse(fs.readFileSync('data/storage.json', 'utf8'));" }),
    prepare: `mkdir data; echo '{"carts":[]}' > data/storage.json`,
    inject: ': > data/storage.json; crash',
  },
];

const IN_PYTHON: readonly Fault[] = [
  {
    name: 'py-renamed-column',
    expected: ['schema-mismatch'],
    report: 'https://github.com/sissbruecker/linkding/issues/682',
    dependency: 'postgres',
    program: python({
      top: `import psycopg2
db = psycopg2.connect('host=127.0.0.1 port=%PEER% user=postgres password=admin-secret')
db.autocommit = True
db.cursor().execute('create table if not exists profiles (id int, theme text)')
cache = {}`,
      work: "try: return cache['profile']\nexcept KeyError: db.cursor().execute('select profiles.theme from profiles')",
    }),
    inject: "sql -c 'alter table profiles rename theme to colours'",
  },
  {
    name: 'py-yaml-indent',
    expected: ['bad-configuration'],
    report: 'https://github.com/swar/Swar-Chia-Plot-Manager/issues/250',
    program: python({ top: "import yaml\nwith open('shop.yml') as file: options = yaml.safe_load(file)" }),
    prepare: "echo 'workers: 4' > shop.yml",
    inject: "echo '  currency: EUR' >> shop.yml; crash",
  },
  {
    name: 'py-sqlite-full',
    expected: ['disk-full'],
    report: 'https://github.com/pymedusa/Medusa/issues/3115',
    program: python({
      top: 'import contextlib, sqlite3',
      work: `with contextlib.closing(sqlite3.connect('data/visits.db')) as db:
    db.executescript('create table if not exists visits (at); insert into visits values (datetime())')`,
    }),
    prepare: 'disk data size=4m',
    inject: 'for _ in 1 2 3; do cat /dev/zero >> data/export.csv || sleep 0.2; done',
  },
  {
    name: 'py-redis-password',
    expected: ['credentials-rejected'],
    report: 'https://github.com/netbox-community/netbox-chart/issues/127',
    outside: { command: 'redis-server --bind 127.0.0.1 --port %PEER% --requirepass spring' },
    program: python({
      top: "import redis\ncache = redis.Redis('127.0.0.1', %PEER%, password='spring')",
      work: "cache.incr('visits')",
    }),
    inject: "printf 'config set requirepass autumn\\nclient kill type normal\\n' | redis-cli -p $PEER -a spring",
  },
  {
    name: 'py-tool-removed',
    expected: ['missing-program'],
    report: 'https://github.com/kkroening/ffmpeg-python/issues/874',
    program: under(
      'env PATH=%DIR%/bin',
      python({ top: 'import subprocess', work: "subprocess.run(['ffprobe', '-version'], check=True)" }),
    ),
    prepare: 'mkdir bin; cp /bin/true bin/ffprobe',
    inject: 'rm bin/ffprobe',
  },
];

const IN_JAVA: readonly Fault[] = [
  {
    name: 'java-newer-class',
    expected: ['wrong-runtime'],
    report: 'https://github.com/Red5/red5-server/issues/297',
    program: java({}),
    inject: `${setByte('App.class', 7, '50')}; crash`,
  },
  {
    name: 'java-unresolved',
    expected: ['dns-failure'],
    report: 'https://github.com/Giovds/outdated-maven-plugin/issues/119',
    outside: python({}, 'rates'),
    program: java({
      flags: '-Dsun.net.inetaddr.ttl=1',
      top: 'var client = java.net.http.HttpClient.newHttpClient();',
      work: `client.send(java.net.http.HttpRequest.newBuilder(URI.create("http://rates.test:%PEER%/")).build(),
        java.net.http.HttpResponse.BodyHandlers.discarding());`,
    }),
    prepare: "echo '127.0.0.1 rates.test' >> /etc/hosts",
    inject: 'others=$(grep -v rates.test /etc/hosts); echo "$others" > /etc/hosts',
  },
  {
    name: 'java-direct-buffers',
    expected: ['out-of-memory'],
    report: 'https://github.com/diennea/carapaceproxy/issues/422',
    program: java({
      flags: '-XX:MaxDirectMemorySize=16m',
      top: 'var cache = new Vector<Object>();',
      work: 'if (on) cache.add(java.nio.ByteBuffer.allocateDirect(4 << 20));',
    }),
    inject: 'on',
  },
  {
    name: 'java-unclosed-listing',
    expected: ['descriptors-exhausted'],
    report: 'https://github.com/saalfeldlab/n5/pull/4',
    program: under(
      'prlimit --nofile=256',
      java({ work: 'if (on) for (int i = 0; i < 20; i++) Files.list(Path.of("inbox")).count();' }),
    ),
    prepare: 'mkdir inbox',
    inject: 'on',
  },
];

const IN_GO: readonly Fault[] = [
  {
    name: 'go-client-timeout',
    expected: ['dependency-slow'],
    report: 'https://github.com/Mongey/terraform-provider-kafka-connect/issues/153',
    outside: python({ work: 'if on: time.sleep(20)' }, 'stock'),
    program: go({
      imports: ['time', 'log/slog'],
      top: 'slog.SetLogLoggerLevel(slog.LevelError); slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stdout, nil))); client := http.Client{Timeout: 800 * time.Millisecond}',
      work: 'answer, err := client.Get("http://127.0.0.1:%PEER%/work"); if err != nil { return err }; answer.Body.Close()',
    }),
    inject: 'PORT=$PEER on',
  },
  {
    name: 'go-other-processor',
    expected: ['wrong-runtime'],
    report: 'https://github.com/micromdm/micromdm/issues/969',
    program: go({}),
    // The ELF header then names s390.
    inject: `cp app next; ${setByte('next', 18, '16')}; mv next app; crash`,
  },
  {
    name: 'go-remounted',
    expected: ['read-only-mount'],
    report: 'https://github.com/sourcegraph/sourcegraph-public-snapshot/issues/33396',
    program: go({
      work: 'file, err := os.CreateTemp("data", "chunk"); if err != nil { return err }; file.Close(); os.Remove(file.Name())',
    }),
    prepare: 'disk data size=8m',
    inject: 'mount -o remount,ro data || mount -o remount,ro data',
  },
];

const IN_DEBIAN_SERVERS: readonly Fault[] = [
  {
    name: 'nginx-long-polls',
    expected: ['limit-reached', 'pool-exhausted'],
    report: 'https://github.com/centrifugal/centrifugo/issues/455',
    outside: {
      command: 'node events.cjs',
      files: {
        'events.cjs': `require('node:http').createServer(({ url }, response) => url === '/events' || response.end()).listen(process.env.PORT, '127.0.0.1');`,
        'clients.cjs': `const poll = () => require('node:http').get('http://127.0.0.1:%PORT%/events', { agent: false }, (answer) => answer.resume())
  .on('error', () => {}).on('close', () => setTimeout(poll, 1000));
for (let i = 0; i < 40; i++) setTimeout(poll, 30 * i);`,
      },
    },
    program: nginx('location / { proxy_pass http://127.0.0.1:%PEER%; proxy_read_timeout 1h; }'),
    inject: 'node clients.cjs &',
  },
  {
    name: 'nginx-lost-certificate',
    expected: ['missing-file'],
    report: 'https://github.com/engintron/engintron/issues/1511',
    program: nginx('listen 127.0.0.1:%PEER% ssl; ssl_certificate server.pem; ssl_certificate_key server.key; return 200;'),
    prepare: 'certificate localhost 30',
    inject: 'rm server.pem; crash',
  },
  {
    name: 'haproxy-no-server',
    expected: ['dependency-down'],
    report: 'https://github.com/easzlab/kubeasz/issues/919',
    outside: python({}, 'shop'),
    program: haproxy('server shop1 127.0.0.1:%PEER% check inter 1s'),
    inject: 'kill $(pids $PEER)',
  },
  {
    name: 'haproxy-old-directive',
    expected: ['bad-configuration'],
    report: 'https://github.com/guysoft/OctoPi/pull/742',
    program: haproxy('http-request return status 200'),
    inject: "echo '  reqadd X-Scheme:https' >> haproxy.cfg; crash",
  },
  {
    name: 'redis-directory-owner',
    expected: ['permission-denied'],
    report: 'https://github.com/rommapp/romm/issues/1198',
    program: under(asUser('redis'), redis('dir %DIR%/data\nsave 2 1')),
    prepare: 'install -d -o redis data',
    inject: 'chown -R root data',
  },
  {
    name: 'pg-directory-mode',
    expected: ['permission-denied'],
    report: 'https://github.com/zalando/postgres-operator/issues/834',
    program: postgres,
    inject: 'chmod g+rwx data; crash',
  },
  {
    name: 'pg-lost-checkpoint',
    expected: ['corrupt-data'],
    report: 'https://github.com/CrunchyData/postgres-operator/issues/3096',
    program: postgres,
    inject: 'shred -n 0 -z data/pg_wal/0*; crash',
  },
];

const MISLEADING: readonly Fault[] = [
  {
    // Each start complains of an optional module, and traces have never reached their collector.
    name: 'telemetry-noise',
    expected: ['missing-file'],
    decoy: 'dependency-down',
    program: node({
      top: `try { require('fast-price-parser'); } catch (error) { console.warn(error.message); }
setInterval(() => fetch('http://127.0.0.1:%PEER%/v1/traces').catch((error) => console.error('export failed', error)), 700);`,
      work: "fs.readFileSync('prices.csv');",
    }),
    prepare: 'touch prices.csv',
    inject: 'rm prices.csv',
  },
  {
    // Visitors search a help site for their own errors, while its upstream goes away.
    name: 'searched-errors',
    expected: ['dependency-down'],
    decoy: 'certificate-expired',
    outside: python({}, 'help'),
    program: nginx('location / { proxy_pass http://127.0.0.1:%PEER%; }'),
    inject: `kill $(pids $PEER)
for _ in {1..40}; do
  curl -s -e 'https://search.example/?q=x509: certificate has expired' "http://127.0.0.1:$PORT/search?q=ENOSPC+CERT_HAS_EXPIRED" || true
  sleep 0.5
done &`,
  },
  {
    // A cache fills its own volume by design, and the program holds it open.
    name: 'full-cache-volume',
    expected: ['deadlock'],
    decoy: 'disk-full',
    program: python({
      top: "cache = open('cache/slab', 'r+b')\nlock = threading.Lock()",
      work: 'with lock:\n    if on: lock.acquire()',
    }),
    prepare: 'disk cache size=2m; fallocate -l 2M cache/slab',
    inject: 'on',
  },
  {
    // Visitors mistype their passwords just as a bug appears.
    name: 'visitors-logins',
    expected: ['new-error', 'unknown'],
    decoy: 'credentials-rejected',
    program: python({
      top: "import logging\nlogging.basicConfig(format='%(asctime)s %(levelname)s %(message)s')",
      work: `if on and path == '/work': return logging.warning('Authentication failed for user guest%d: invalid password', time.time() % 100)
return 100 / (0 if on else 4)`,
    }),
    inject: 'on',
  },
  {
    // The program's own message guesses wrongly.
    name: 'wrong-hint',
    expected: ['port-in-use'],
    decoy: 'permission-denied',
    program: go({
      imports: ['net'],
      top: `port, _ := os.ReadFile("metrics-port"); metrics, err := net.Listen("tcp", "127.0.0.1:"+string(port))
  if err != nil { log.Print(err); log.Fatal("cannot serve metrics (permission denied? try running as root)") }; defer metrics.Close()`,
    }),
    outside: python({}, 'exporter'),
    prepare: 'printf $((PORT + 1)) > metrics-port',
    inject: 'printf $PEER > metrics-port; crash',
  },
  {
    // Its log file still holds an outage of long ago.
    name: 'old-log-file',
    expected: ['signalled'],
    decoy: 'disk-full',
    program: redis('logfile %DIR%/redis.log'),
    prepare:
      'for i in {10..40}; do echo "8$i:C 03 Mar 2025 04:$i:07.112 # Write error saving DB on disk: No space left on device"; done > redis.log',
    inject: 'kill -9 $(pids $PORT)',
  },
];

export const HELD_OUT: readonly Fault[] = [...IN_NODE, ...IN_PYTHON, ...IN_JAVA, ...IN_GO, ...IN_DEBIAN_SERVERS, ...MISLEADING];
