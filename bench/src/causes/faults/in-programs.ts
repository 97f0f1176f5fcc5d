// Faults in programs of four languages.
import type { Fault } from '../fault.js';
import { go, java, node, python, tlsServer } from '../programs.js';

const GO_GET = 'answer, err := http.Get(os.Getenv("PEER_URL")); if err != nil { return err }; answer.Body.Close()';

export const IN_PROGRAMS: readonly Fault[] = [
  {
    name: 'go-descriptors',
    expected: ['descriptors-exhausted'],
    report: 'https://github.com/NebulousLabs/Sia/issues/269',
    program: go({
      imports: ['time'],
      top: 'var kept []*os.File; go func() { for range time.Tick(20 * time.Millisecond) { if on { file, _ := os.Open("app.go"); kept = append(kept, file) } } }()',
      fields: { limits: { files: 40 } },
    }),
    inject: 'on',
  },
  {
    name: 'go-nil-map',
    expected: ['new-error'],
    program: go({ top: 'var seen map[string]int', work: 'if on { go func() { seen[path]++ }() }' }),
    inject: 'on',
  },
  {
    name: 'go-mutex',
    expected: ['deadlock'],
    program: go({ imports: ['sync'], top: 'var lock sync.Mutex', work: 'lock.Lock(); if on { return nil }; lock.Unlock()' }),
    inject: 'on',
  },
  {
    name: 'go-expired',
    expected: ['certificate-expired'],
    program: go({ work: GO_GET, fields: { env: { PEER_URL: 'https://localhost:%PEER%', SSL_CERT_FILE: 'ca.pem' } } }),
    outside: tlsServer,
    prepare: 'certificate localhost 2',
    inject: 'certificate localhost 0',
  },
  {
    name: 'go-peer-gone',
    expected: ['dependency-down'],
    program: go({ work: GO_GET, fields: { env: { PEER_URL: 'http://127.0.0.1:%PEER%' } } }),
    outside: python({}, 'peer'),
    inject: 'crash $PEER',
  },
  {
    name: 'go-inodes',
    expected: ['inodes-exhausted'],
    report: 'https://github.com/Extra-Chill/homeboy/issues/10603',
    program: go({
      imports: ['log/slog'],
      top: 'slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stderr, nil)))',
      work: 'if _, err := os.MkdirTemp("runs", ""); err != nil { return err }',
    }),
    prepare: 'disk runs nr_inodes=900',
    inject: 'touch runs/x{1..900} || true',
  },
  {
    name: 'java-heap',
    expected: ['out-of-memory'],
    program: java({
      flags: '-Xmx32m',
      top: 'var cache = new Vector<byte[]>();',
      work: 'if (on) cache.add(new byte[9_000_000]);',
    }),
    inject: 'on',
  },
  {
    name: 'java-threads',
    expected: ['threads-exhausted'],
    report: 'https://github.com/liveontologies/elk-reasoner/issues/37',
    program: {
      ...java({
        work: 'for (int i = 0; on && i < 20; i++) new Timer().schedule(new TimerTask() { public void run() {} }, 999999);',
        fields: { user: '54321', group: '54321' },
      }),
      command: 'prlimit --nproc=60 java -XX:-UsePerfData App',
    },
    inject: 'on',
  },
  {
    name: 'java-deadlock',
    expected: ['deadlock'],
    program: java({
      top: 'Object a = new Object(), b = new Object();',
      work: 'boolean swap = on && path.equals("/work"); synchronized (swap ? b : a) { if (swap) Thread.sleep(1500); synchronized (swap ? a : b) {} }',
    }),
    inject: 'on',
  },
  {
    name: 'java-untrusted',
    expected: ['tls-failure'],
    program: java({
      flags: '-Djavax.net.ssl.trustStore=trust.p12 -Djavax.net.ssl.trustStorePassword=changeit',
      work: 'new URL("https://localhost:%PEER%").openStream().close();',
    }),
    outside: tlsServer,
    prepare: 'certificate localhost 2; keytool -importcert -noprompt -file ca.pem -keystore trust.p12 -storepass changeit',
    inject: 'rm ca.pem; certificate localhost 2',
  },
  {
    name: 'java-class',
    expected: ['missing-module'],
    program: java({ top: 'class Prices {} new Prices();' }),
    inject: 'rm App*Prices.class; crash',
  },
  {
    name: 'java-unmounted',
    expected: ['mount-lost'],
    program: java({ work: 'Files.writeString(Path.of("volume/uploads/last"), path);' }),
    prepare: 'disk volume size=1m; mkdir volume/uploads',
    inject: 'umount -l volume',
  },
  {
    name: 'py-deleted-file',
    expected: ['disk-full'],
    report: 'https://github.com/fleetdm/fleet/issues/42741',
    program: python({ work: "with open('data/events', 'ab') as file: file.write(bytes(5000))" }),
    prepare: 'disk data size=8m',
    inject: 'exec 3>data/old; rm data/old; cat /dev/zero >&3 || true; sleep 600 &',
  },
  {
    name: 'py-sqlite-lock',
    expected: ['lock-held'],
    report: 'https://github.com/packet-guardian/packet-guardian/issues/19',
    program: python({
      top: "import sqlite3\ndb = sqlite3.connect('app.db', timeout=0.2, check_same_thread=False)\ndb.execute('create table if not exists t (a)')",
      work: "db.execute('select * from t').fetchall()",
    }),
    inject: `python3 -c "import sqlite3, time; db = sqlite3.connect('app.db'); db.execute('begin exclusive'); time.sleep(600)" &`,
  },
  {
    name: 'py-flock',
    expected: ['lock-held'],
    program: python({ top: 'import fcntl', work: "with open('state', 'a') as file: fcntl.flock(file, fcntl.LOCK_EX)" }),
    inject: 'flock state sleep 600 &',
  },
  {
    name: 'py-variable',
    expected: ['missing-variable'],
    program: python({ top: "url = os.environ['QUEUE_URL']", fields: { envFile: '%DIR%/app.env' } }),
    prepare: 'umask 77; echo QUEUE_URL=q > app.env',
    inject: 'echo OTHER=1 > app.env; crash',
  },
  {
    name: 'py-interpreter',
    expected: ['missing-program'],
    program: { ...python({}), command: './app.py' },
    prepare: "ln -s /usr/bin/python3 python; sed -i '1i #!%DIR%/python' app.py; chmod +x app.py",
    inject: 'rm python; crash',
  },
  {
    name: 'py-library',
    expected: ['missing-library'],
    program: python({ top: "import ctypes; ctypes.CDLL('./libcodec.so.1')" }),
    prepare: 'cp /usr/lib/*-linux-gnu/libz.so.1 libcodec.so.1',
    inject: 'rm libcodec.so.1; crash',
  },
  {
    name: 'py-full-pipe',
    expected: ['blocked-call'],
    program: python({
      top: 'import subprocess',
      work: "if on: subprocess.Popen(['seq', '999999'], stdout=subprocess.PIPE).wait()",
    }),
    inject: 'on',
  },
  {
    name: 'py-peer-frozen',
    expected: ['dependency-slow'],
    program: python({ top: 'from urllib.request import urlopen', work: "urlopen('http://127.0.0.1:%PEER%').close()" }),
    outside: node({}, 'peer'),
    inject: 'kill -STOP $(pids $PEER)',
  },
  {
    name: 'py-token',
    expected: ['credentials-rejected'],
    program: python({ top: 'from urllib.request import urlopen', work: "urlopen('http://127.0.0.1:%PEER%/work').close()" }),
    outside: node({ work: 'if (on) response.statusCode = 401;' }, 'peer'),
    inject: 'PORT=$PEER on',
  },
  {
    name: 'node-stale-socket',
    expected: ['stale-lock-file'],
    program: node({ top: "require('node:net').createServer().listen('%DIR%/control.sock');" }),
    inject: 'crash',
  },
  {
    name: 'node-health-body',
    expected: ['dns-failure'],
    program: node({
      work: "await require('node:dns/promises').lookup(on ? 'cache.test' : 'localhost').catch((error) => response.writeHead(503).write(JSON.stringify({ cache: error.message })));",
    }),
    inject: 'on',
  },
  {
    name: 'node-flood',
    expected: ['permission-denied'],
    program: node({
      top: "const noise = Buffer.concat([require('node:crypto').randomBytes(9000), Buffer.from('\\nitem stored'.repeat(9000) + '\\n')]); setInterval(() => fs.writeSync(1, noise), 100);",
      work: "fs.readFileSync('key');",
      fields: { user: 'nobody' },
    }),
    prepare: 'touch key',
    inject: 'chmod 600 key',
  },
  {
    name: 'node-new-code',
    expected: ['new-error'],
    program: node({ top: "const { price } = require('./orders.cjs');", work: 'price();' }),
    prepare: "echo 'exports.price = () => 1' > orders.cjs",
    inject: "echo 'exports.price = (item) => item.net' > orders.cjs; crash",
  },
  {
    name: 'node-memory-growth',
    expected: ['memory-growth'],
    program: node({ top: 'const kept = [];', work: 'if (on) kept.push(Buffer.alloc(2e6, 1));' }),
    inject: 'on',
  },
  {
    name: 'py-disk-filling',
    expected: ['disk-filling'],
    program: python({ work: "with open('data/trace', 'ab') as file: file.write(bytes(100000 * on * (file.tell() < 3500000)))" }),
    prepare: 'disk data size=4m',
    inject: 'on',
  },
  {
    name: 'node-consumer-stops',
    expected: ['output-stalled'],
    program: node({ top: "let offset = 0; setInterval(() => on || console.log('committed offset', offset++), 500);" }),
    inject: 'on',
  },
  {
    // The file is open only for each write, and the error names no path.
    name: 'node-other-volume',
    expected: ['disk-full'],
    program: node({ work: "fs.appendFileSync('%DIR%-volume/orders', 'x'.repeat(4096));" }),
    prepare: 'disk %DIR%-volume size=8m',
    inject: 'cat /dev/zero > %DIR%-volume/export || true',
  },
];
