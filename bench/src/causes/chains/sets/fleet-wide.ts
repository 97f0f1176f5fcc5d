// Causes that several programs share, lost and older hosts, and the consumers of a resource. They were written with sight of the rules.
import type { Scenario, Service } from '../scenario.js';
import { flask, nginx } from '../servers.js';

const EDGE: Service = { on: ['a'], program: nginx('%api%') };
const DB: Service = { on: ['c'], program: 'postgres' };
const WRITER: Service = {
  on: ['b'],
  program: flask({ top: "journal = open('../volume/%PORT%', 'ab', 0)", work: 'journal.write(bytes(4096))' }),
};

const querying = (statement: string): Service => ({
  on: ['b'],
  fields: { env: { DATABASE_URL: 'postgres://postgres:admin-secret@%db%/postgres' } },
  program: flask({
    top: 'import psycopg2, contextlib',
    work: `if not exists('../ready'): return 'ok'
with contextlib.closing(psycopg2.connect(os.environ['DATABASE_URL'])) as db: db.cursor().execute("${statement}")`,
  }),
});

export const SCENARIOS: readonly Scenario[] = [
  {
    name: 'shared-disk',
    services: { edge: EDGE, api: WRITER, mailer: WRITER },
    root: 'api',
    expected: ['disk-full'],
    prepare: 'disk volume size=8m',
    inject: 'cat /dev/zero > volume/export.csv || true',
  },
  {
    name: 'slow-report',
    services: { edge: EDGE, api: querying('select pg_sleep(seconds) from costs'), db: DB },
    root: 'db',
    expected: ['slow-query'],
    warm: "sql %db% -c 'create table costs as select 0 as seconds'; touch ready",
    inject: "sql %db% -c 'update costs set seconds = 20'",
  },
  {
    name: 'forgotten-slot',
    services: { api: querying('create temporary table draft as select generate_series(1, 2000)'), db: DB },
    root: 'db',
    expected: ['disk-full'],
    mentions: ['slot reports'],
    prepare: 'disk db/var size=300m',
    warm: `sql %db% -c "select pg_create_physical_replication_slot('reports', true)"
for at in {1..6}; do sql %db% -c "create table t$at ()" -c 'select pg_switch_wal()'; done; touch ready`,
    inject: 'cat /dev/zero > db/var/rest || true',
  },
  {
    // It is meant for `--older` too. The first errors of the proxy name an address that an older agent does not report.
    name: 'declared-call',
    services: {
      edge: { ...EDGE, dependsOn: ['api'] },
      api: { on: ['c'], program: flask({ work: "open('./page.html').close()" }) },
    },
    root: 'api',
    expected: ['missing-file'],
    links: ['signalled'],
    prepare: 'touch api/page.html',
    inject: 'rm api/page.html; crash %api.port%',
  },
  {
    name: 'lost-host',
    isAlone: true,
    services: { edge: EDGE, api: { on: ['b'], program: flask({}) }, search: { on: ['b'], program: flask({}) } },
    root: 'api',
    expected: ['dependency-down'],
    inject: 'lose b',
  },
];
