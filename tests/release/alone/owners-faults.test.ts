// The same faults in Debian's servers and in an app, under Reknit itself and under each owner. Each must get the same root cause.
// A kill for lack of memory needs a kernel with memory limits, so it is in tests/systemd/out-of-memory.test.ts.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Incident, RootCause } from '@reknit/model';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { CHECKOUT, Machine } from '../../owners/machine.js';
import { RUNNERS, type Service, SITE } from '../../owners/runners.js';

const PACE = { interval: 5000, timeout: 180_000 };

interface Reading {
  readonly conditions: readonly { readonly name: string; readonly rootCause?: RootCause }[];
  readonly incidents: readonly Incident[];
}

interface Fault {
  readonly title: string;
  readonly cause: string;
  readonly service: Service;
  /** It runs in /srv. */
  readonly inject: string;
  /** It takes effect at the next start. */
  readonly needsRestart?: true;
}

const app = (name: string, port: number, work: string, more: Partial<Service> = {}): Service => ({
  name,
  command: ['/usr/local/bin/node', '--max-old-space-size=48', `${CHECKOUT}/tests/owners/faulty-app.mjs`, work],
  port,
  probe: 'http',
  ...more,
});

const NGINX: Service = {
  name: 'front',
  unit: 'nginx',
  port: 80,
  probe: 'http',
  folders: ['/etc/nginx'],
  command: ['/usr/sbin/nginx', '-g', 'daemon off;'],
};
const REDIS: Service = {
  name: 'cache',
  unit: 'redis-server',
  user: 'redis',
  port: 6379,
  probe: 'tcp',
  folders: ['/var/lib/redis'],
  command: ['/usr/bin/redis-server', '/etc/redis/redis.conf', '--daemonize', 'no', '--logfile', ''],
};
const MARIADB: Service = {
  name: 'maria',
  unit: 'mariadb',
  user: 'mysql',
  port: 3306,
  probe: 'tcp',
  folders: ['/var/lib/mysql', '/run/mysqld'],
  command: ['/usr/sbin/mariadbd'],
};
const POSTGRES: Service = {
  name: 'db',
  unit: 'postgresql@15-main',
  user: 'postgres',
  port: 5432,
  probe: 'tcp',
  folders: ['/var/lib/postgresql', '/run/postgresql'],
  command: ['/usr/lib/postgresql/15/bin/postgres', '--config-file=/etc/postgresql/15/main/postgresql.conf', '--ssl=off'],
};
const REPORTS = app('reports', 8007, 'query', { callsServer: true });

const FAULTS: readonly Fault[] = [
  { title: 'a hang', cause: 'busy-loop', service: app('search', 8001, 'spin'), inject: 'touch search/on' },
  {
    title: 'a crash loop',
    cause: 'missing-module',
    service: app('mailer', 8002, 'nothing'),
    inject: 'echo no-such-plugin >mailer/plugins',
    needsRestart: true,
  },
  {
    title: 'a full disk',
    cause: 'disk-full',
    service: app('shop', 8003, 'write'),
    inject: 'cat /dev/zero >shop/files/filler || true',
  },
  {
    title: 'an edited password',
    cause: 'credentials-rejected',
    service: app('billing', 8004, 'query', { callsServer: true }),
    inject: 'sed -i s/right-password/wrong-password/ billing/env',
    needsRestart: true,
  },
  {
    title: 'exhausted descriptors',
    cause: 'descriptors-exhausted',
    service: app('uploads', 8005, 'open', { openFiles: 64 }),
    inject: 'touch uploads/on',
  },
  { title: 'a full heap', cause: 'out-of-memory', service: app('images', 8006, 'allocate'), inject: 'touch images/on' },
  {
    title: "a typo in nginx's configuration",
    cause: 'bad-configuration',
    service: NGINX,
    inject: 'sed -i s/sendfile/sendfiel/ /etc/nginx/nginx.conf',
    needsRestart: true,
  },
  {
    title: 'a damaged dump of Redis',
    cause: 'corrupt-data',
    service: REDIS,
    inject: 'redis-cli config set save ""; redis-cli set a b; redis-cli save; truncate -s -12 /var/lib/redis/dump.rdb',
    needsRestart: true,
  },
  {
    title: 'a file that MariaDB may not open',
    cause: 'permission-denied',
    service: MARIADB,
    inject: 'chown root: /var/lib/mysql/aria_log_control',
    needsRestart: true,
  },
];

const SERVICES = [POSTGRES, REPORTS, ...FAULTS.map(({ service }) => service)];

const PREPARE = `
  mkdir -p /srv/shop/files; mount -t tmpfs -o size=16m tmpfs /srv/shop/files
  echo "CREATE ROLE app LOGIN PASSWORD 'right-password'" |
    runuser -u postgres -- /usr/lib/postgresql/15/bin/postgres --single --config-file=/etc/postgresql/15/main/postgresql.conf postgres`;

describe.each(Object.entries(RUNNERS))('under %s', (_, runner) => {
  let machine: Machine;
  const reknit = async (words: string): Promise<string> => (await machine.try(`cd ${SITE}; reknit ${words}`)).stdout;

  /** The faults wait side by side, and share each reading. */
  let reading: Promise<Reading> | undefined;

  async function read(): Promise<Reading> {
    await sleep(PACE.interval);
    const [status, incidents] = await Promise.all([reknit('status --json'), reknit('incidents --last 200 --json')]);
    return { ...JSON.parse(status), incidents: JSON.parse(incidents).incidents };
  }

  /** What `status` says, or for a fault that a restart has cured, its last incident. */
  async function causeOf({ name }: Service): Promise<RootCause | undefined> {
    const { conditions, incidents } = await (reading ??= read().finally(() => (reading = undefined)));
    const present = conditions.find((each) => each.name === name && each.rootCause !== undefined);
    return (present ?? incidents.findLast(({ subject }) => subject === `${name}-1`))?.rootCause;
  }

  async function expectCause(service: Service, cause: string, inject: string): Promise<RootCause> {
    await machine.run(inject);
    const isNamed = async (): Promise<RootCause> => {
      const found = await causeOf(service);
      expect(found?.name, found?.summary).toBe(cause);
      return found!;
    };
    return await vi.waitFor(isNamed, { timeout: PACE.timeout }).catch(async (error) => {
      for (const words of ['status', 'incidents', `why ${service.name}`]) console.error(await reknit(words));
      throw error;
    });
  }

  beforeAll(async () => {
    machine = await Machine.boot(runner.needs);
    await machine.run(PREPARE);
    const components: Record<string, object> = {};
    for (const service of SERVICES) {
      const { name, port, probe, callsServer } = service;
      const database = callsServer ? 'DATABASE_URL=postgres://app:right-password@127.0.0.1:5432/postgres\n' : '';
      await machine.write(`/srv/${name}/env`, `PORT=${port}\n${database}`);
      const detect = [probe === 'http' ? { http: `http://127.0.0.1:${port}/` } : { tcp: `127.0.0.1:${port}` }];
      components[name] = { detect, ...(await runner.prepare(machine, service)) };
    }
    await machine.write(`${SITE}/reknit.yaml`, JSON.stringify({ components }));
    await machine.run(`cd ${SITE}; reknit up -f reknit.yaml --detach`);
    await vi.waitFor(async () => expect(await reknit('status')).toMatch(/^\s*healthy/), PACE);
  });
  afterAll(() => machine?.stop());

  test.concurrent.each(FAULTS)('$title is $cause', async ({ service, cause, inject, needsRestart }) => {
    // The command of the operator may fail, or wait for a start that never succeeds.
    const restart = needsRestart ? `(${runner.restart(service)}) >/dev/null 2>&1 &` : '';
    const found = await expectCause(service, cause, `cd /srv; ${inject}\n${restart}`).finally(() =>
      machine.run(`rm -f /srv/${service.name}/on`),
    );
    // A file that a unit writes at each start is no change.
    expect(found.summary).not.toContain('/run/');
  });

  test('a stopped PostgreSQL is dependency-down', async () => {
    await expectCause(REPORTS, 'dependency-down', runner.stop(POSTGRES));
  });
});
