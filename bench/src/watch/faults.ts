// The faults of the benchmark. They were chosen from public reports before the watch had rules for them, and their causes are
// model-labelled. Do not change a `cause` to fit an answer.

/** Who suffers: visitors get errors, mails stay in their queue, or the output of a timer's job grows old. */
export type Harm = 'visits' | 'mails' | 'backups' | 'prices';

export interface Fault {
  readonly name: string;
  readonly what: string;
  /** The public report of such a failure. */
  readonly report: string;
  readonly harms: Harm;
  /** A page names the right cause if it matches all of these, in any case. */
  readonly cause: readonly RegExp[];
  /** True if a warning can come before the harm. It then counts as a page after 0 s. */
  readonly isForeseeable?: true;
  /** Shell commands with the functions of server/functions.sh. This one runs before the monitors start. */
  readonly prepare?: string;
  /** It ends when the harm begins. */
  readonly inject: string;
}

export const FAULTS: readonly Fault[] = [
  {
    name: 'killed-database',
    what: 'PostgreSQL is killed, and not restarted',
    report: 'https://github.com/bennettoxford/openprescribing/issues/5433',
    harms: 'visits',
    cause: [/postgres/, /kill|signal 9/],
    inject: 'kill -KILL "$(head -n 1 /var/lib/postgresql/*/main/postmaster.pid)"',
  },
  {
    name: 'exhausted-heap',
    what: 'the app runs out of heap again and again',
    report: 'https://github.com/mozilla/addons/issues/11181',
    harms: 'visits',
    cause: [/storefront/, /out of memory|\bheap/],
    inject: `sql 'UPDATE products SET variants = 20000000 WHERE id % 2 = 0'`,
  },
  {
    name: 'damaged-redis-file',
    what: 'Redis cannot read its append-only file',
    report: 'https://github.com/redis/redis/issues/5177',
    harms: 'visits',
    cause: [/redis/, /append.only file|bad file format|corrupt|damaged/],
    inject: `pkill -STOP -x redis-server
      head -c 595 /dev/zero >>"$(ls /var/lib/redis/appendonlydir/*.incr.aof | tail -n 1)"
      pkill -KILL -x redis-server`,
  },
  {
    name: 'endless-loop',
    what: 'one request puts the app into an endless loop',
    report: 'https://github.com/mozilla/picl-server/issues/42',
    harms: 'visits',
    cause: [/storefront/, /\bbusy|\bspin|endless|infinite|event loop|\bcpu\b|processor/],
    prepare: `route 'GET /export' '() => { for (let page = 0; page < 9; page += 0); }'`,
    // The lowest priority leaves the processors to the other machines of the run.
    inject: 'renice 19 "$(systemctl show -P MainPID storefront)"; visit /export',
  },
  {
    name: 'leaked-pool',
    what: 'the app has leaked all connections of its pool',
    report: 'https://github.com/GEOLYTIX/xyz/pull/2724',
    harms: 'visits',
    cause: [/storefront/, /\bpool|\bleak/],
    prepare: `route 'GET /account' 'async (id) => { const client = await database.connect();
      const { rows } = await client.query("SELECT $1::int", [id]); client.release(); return rows; }'`,
    inject: `visit '/account/me[1-10]'`,
  },
  {
    name: 'locked-table',
    what: 'a migration waits behind an open transaction',
    report: 'https://github.com/un-fao/GeoID/issues/1233',
    harms: 'visits',
    cause: [/postgres/, /\block|blocked by|idle in transaction/],
    inject: `leave_running psql -c BEGIN -c 'SELECT count(*) FROM products' -c '\\! sleep infinity'
      until sql "SELECT state FROM pg_stat_activity" | grep -q 'idle in transaction'; do sleep 0.2; done
      leave_running psql -c 'ALTER TABLE products ADD COLUMN weight int'`,
  },
  {
    name: 'new-bug',
    what: 'a release throws on one kind of page',
    report: 'https://github.com/yusukebe/hono-vite-react-stack/issues/9',
    harms: 'visits',
    cause: [/storefront/, /TypeError|cannot read properties/],
    inject: `release 'title: product.name' 'title: product.brand.name'`,
  },
  {
    name: 'missing-migration',
    what: 'a release reads a column that was not added',
    report: 'https://github.com/sissbruecker/linkding/issues/682',
    harms: 'visits',
    cause: [/storefront|postgres/, /column .*does not exist|migration|schema/],
    inject: `release 'SELECT name, price FROM' 'SELECT name, price, discount FROM'`,
  },
  {
    name: 'leaked-descriptors',
    what: 'the app opens its log for each request',
    report: 'https://github.com/aws-samples/sample-connector-for-bedrock/issues/56',
    harms: 'visits',
    cause: [/storefront/, /EMFILE|open files|descriptor/],
    prepare: `release 'const [, section, id]' 'process.getBuiltinModule("fs").openSync("data/audit.log", "a"); const [, section, id]'`,
    inject: `visit '/health?[1-1024]'`,
  },
  {
    name: 'dead-resolver',
    what: 'the name of the payment provider does not resolve',
    report: 'https://github.com/actualbudget/actual-server/issues/411',
    harms: 'visits',
    cause: [/payments\.example|resolv\.conf/, /EAI_AGAIN|getaddrinfo|\bDNS\b|resolv\.conf|resolver|not (be )?resolve|look.?up/],
    inject: `echo 'nameserver 127.0.0.53' >/etc/resolv.conf`,
  },
  {
    name: 'missing-module',
    what: 'a release needs a package that is not installed',
    report: 'https://github.com/StatCan/aaw/issues/270',
    harms: 'visits',
    cause: [/storefront/, /cannot find (module|package)|MODULE_NOT_FOUND|missing (module|package)|(module|package).* missing/],
    inject: `release "import pg from 'pg';" "import pg from 'pg'; import 'currency-tables';"`,
  },
  {
    name: 'unknown-upstream',
    what: 'nginx does not start, because a name is gone',
    report: 'https://github.com/WikiWatershed/model-my-watershed/issues/3196',
    harms: 'visits',
    cause: [/nginx/, /stats\.example|host not found/],
    prepare: `replace /etc/nginx/conf.d/shop.conf 'location /static/' 'location /stats { proxy_pass http://stats.example; } location /static/'
      echo '192.0.2.2 stats.example' >>/etc/hosts; systemctl restart nginx; sed -i /stats.example/d /etc/hosts`,
    inject: 'systemctl restart nginx || true',
  },
  {
    name: 'changed-port',
    what: 'the app listens on another port than nginx expects',
    report: 'https://github.com/TryGhost/Ghost-CLI/issues/509',
    harms: 'visits',
    cause: [/storefront/, /\b3001\b|(other|different|wrong) port/],
    inject: 'replace /etc/storefront.env PORT=3000 PORT=3001; systemctl restart storefront',
  },
  {
    name: 'rotated-password',
    what: 'only the app has the new database password',
    report: 'https://github.com/danjac/django-studio/issues/244',
    harms: 'visits',
    cause: [/storefront|postgres/, /password|credential|authentication/],
    inject: 'replace /etc/storefront.env PGPASSWORD= PGPASSWORD=new-; systemctl restart storefront',
  },
  {
    name: 'unreadable-assets',
    what: 'nginx may not read the static files',
    report: 'https://github.com/tiangolo/uwsgi-nginx-flask-docker/issues/297',
    harms: 'visits',
    cause: [/nginx|static/, /permission|denied/],
    inject: 'chmod -R o-rwx /srv/storefront/static',
  },
  {
    name: 'no-connection-slots',
    what: "a script holds all of PostgreSQL's connections",
    report: 'https://github.com/equinor/flotilla/issues/1234',
    harms: 'visits',
    cause: [
      /postgres/,
      /connection slots|too many (clients|connections)|max_connections|(out of|no free|all (of )?its) connections/,
    ],
    // The app's pool keeps what it has, so the harm begins with its next start.
    inject: `cd /srv/storefront; systemctl stop storefront
      leave_running node -e 'const leak = (refusals) => new (require("pg").Client)().on("error", Boolean).connect()
        .then(() => leak(0), () => (refusals < 3 ? setTimeout(leak, 500, refusals + 1) : console.log("full"))); leak(0)'
      until grep -qs full /tmp/left.log; do sleep 0.2; done; systemctl start storefront`,
  },
  {
    name: 'full-redis',
    what: 'Redis has reached maxmemory',
    report: 'https://github.com/Charcoal-SE/metasmoke/issues/592',
    harms: 'visits',
    cause: [/redis/, /maxmemory|\bOOM\b|out of memory|memory (limit|is full)/],
    inject: 'redis SETRANGE statistics 40000000 1',
  },
  {
    name: 'full-disk',
    what: "the database's disk is full",
    report: 'https://github.com/NixOS/infra/issues/534',
    harms: 'visits',
    cause: [/postgres/, /\bfull\b|no space|space usage/],
    inject:
      'cd /var/lib/postgresql; fallocate -l 100G old.dump || cat /dev/zero >>old.dump || sync -f .; cat /dev/zero >>old.dump || true',
  },
  {
    name: 'no-inodes',
    what: "session files have used up the inodes of the app's disk",
    report: 'https://github.com/LMMS/lmms.io/issues/173',
    harms: 'visits',
    cause: [/\bsrv\b/, /inode/],
    inject: 'mkdir /srv/storefront/data/sessions; cd /srv/storefront/data/sessions; seq 20000 | xargs touch 2>/dev/null || true',
  },
  {
    name: 'expired-certificate',
    what: 'the certificate was renewed, but nginx serves the old one',
    report: 'https://github.com/openaustralia/righttoknow/issues/827',
    harms: 'visits',
    cause: [/certificate/, /expir|\bend(s|ed)\b|valid/],
    isForeseeable: true,
    prepare: `certificate "$((WELL_SECONDS + 30)) seconds"; systemctl restart nginx
      cp /etc/ssl/shop/cert.pem /tmp/served.pem; certificate '90 days'`,
    inject: 'while openssl x509 -checkend 0 -in /tmp/served.pem; do sleep 1; done',
  },
  {
    name: 'failed-backup',
    what: 'the backup fails on a file name with a space',
    report: 'https://github.com/n-rook/thscoreboard/issues/417',
    harms: 'backups',
    cause: [/db-backup/, /too many command-line arguments/],
    inject: `replace /usr/local/bin/db-backup 'date +%F' 'date +%Y-%m-%_5d'
      until systemctl -q is-failed db-backup; do sleep 0.5; done`,
  },
  {
    name: 'hung-job',
    what: "a timer's job waits forever for a download",
    report: 'https://github.com/coreos/bugs/issues/1708',
    harms: 'prices',
    cause: [/price-feed/, /\bhang|\bhung|stuck|longer than|still run|has (been )?run(ning)? for/],
    inject: `curl -s supplier.example/stall/prices
      until [ "$(systemctl is-active price-feed)" = activating ]; do sleep 0.5; done`,
  },
  {
    name: 'stalled-worker',
    what: 'the worker waits forever for one job',
    report: 'https://github.com/mend/renovate-ce-ee/issues/194',
    harms: 'mails',
    cause: [/mailer/, /\bstall|stuck|\bhang|\bhung|\bwaits|silent|no output|ceased/],
    inject: 'curl -s mail.example/stall/send',
  },
  {
    name: 'missing-setting',
    what: "the worker's new image needs a new variable",
    report: 'https://github.com/formbricks/formbricks/issues/2874',
    harms: 'mails',
    cause: [/mailer/, /MAIL_TOKEN/],
    inject: `replace /srv/backend/image/app/mailer.mjs "['REDIS_URL']" "['REDIS_URL', 'MAIL_TOKEN']"; deploy_backend`,
  },
  {
    name: 'forgotten-container',
    what: 'a container stays down after a restart of Docker',
    report: 'https://github.com/moby/moby/issues/26109',
    harms: 'visits',
    cause: [/search/, /stopped|exited|not running/],
    prepare: `sed -i '/^  search:/,/restart:/{/restart:/d}' /srv/backend/docker-compose.yml; compose up -d`,
    inject: 'systemctl restart docker',
  },
];
