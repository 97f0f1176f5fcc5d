// MariaDB blocks a host after 100 connections that end before a login. It makes an exception for the loopback, so it runs in a network
// namespace here. MYSQL_BIN names the folder of another server's programs.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { COMMAND_PACE, LAUNCHER, useBench } from '../support/reknit-command.js';

const CLIENT = fileURLToPath(new URL('../support/mysql-client.mjs', import.meta.url));
const { MYSQL_BIN } = process.env;
const SERVER = MYSQL_BIN === undefined ? '/usr/sbin/mariadbd' : `${MYSQL_BIN}/mysqld`;
const [HOST, PORT] = ['10.43.0.1', '3307'];
const ADDRESS = `${HOST}:${PORT}`;

describe.runIf(process.geteuid?.() === 0 && existsSync(SERVER))('a real MariaDB', () => {
  const bench = useBench();
  const options = ['--no-defaults', '--user=root', `--datadir=${bench.path('data')}`];
  const client = MYSQL_BIN === undefined ? 'mariadb' : `${MYSQL_BIN}/mysql`;
  let pid = 0;
  const inside = (...words) => bench.startProgram('nsenter', `--net=/proc/${pid}/ns/net`, ...words).ended();
  const sql = (text) => bench.startProgram(client, '--no-defaults', '-S', bench.path('socket'), '-uroot', '-Ne', text).ended();
  const ask = async (way, times) => JSON.parse((await inside(process.execPath, CLIENT, way, ADDRESS, `${times}`)).output);
  const logIn = () => inside(client, '--no-defaults', '-h', HOST, '-P', PORT, '-uapp', '-psecret', '-Ne', 'select 1');

  beforeAll(async () => {
    if (MYSQL_BIN === undefined) execFileSync('mariadb-install-db', [...options, '--skip-test-db'], { stdio: 'ignore' });
    else execFileSync(SERVER, [...options, '--initialize-insecure'], { stdio: 'ignore' });
    bench.write('hosts', `127.0.0.1 localhost\n${HOST} app.test\n`);
    const script = `ip link set lo up && ip address add ${HOST}/32 dev lo && mount --bind hosts /etc/hosts && echo $$ > pid && exec "$@"`;
    const listen = [`--bind-address=${HOST}`, `--port=${PORT}`, `--socket=${bench.path('socket')}`];
    bench.startProgram('unshare', '--net', '--mount', 'sh', '-c', script, 'sh', SERVER, ...options, ...listen);
    await vi.waitUntil(async () => (await sql("create user app identified by 'secret'")).code === 0, {
      timeout: 120_000,
      interval: 500,
    });
    pid = Number(bench.read('pid'));
  }, 300_000);

  test('blocks a host for bare connections, and a tcp probe then fails', async () => {
    await ask('bare', 110);
    expect((await logIn()).errors).toMatch(/blocked/);
    expect(await ask('tcp', 10)).toMatchObject({ outcome: 'bad', code: 'probe.host-blocked' });
    await sql(MYSQL_BIN === undefined ? 'flush hosts' : 'truncate performance_schema.host_cache');
    expect(await logIn()).toMatchObject({ code: 0 });
  });

  test.each([
    ['tcp', { outcome: 'good' }],
    ['http', { outcome: 'bad', code: 'probe.speaks-mysql' }],
    ['grpc', { outcome: 'bad', code: 'probe.speaks-mysql' }],
    ['login', { outcome: 'good', code: 'login.no-password' }],
    ['login with TLS', { outcome: 'good', code: 'login.incompatible' }],
    ['login of PostgreSQL', { outcome: 'good', code: 'login.incompatible' }],
    ['login of Redis', { outcome: 'good', code: 'login.incompatible' }],
    ['examiner', [{ reach: 'accepted' }]],
  ])('admits its clients after 150 questions by %s', async (way, answer) => {
    expect(await ask(way, 150)).toMatchObject(answer);
    expect(await logIn()).toMatchObject({ code: 0 });
  });

  test('admits its clients after an agent has watched it', async () => {
    const connections = async () => Number((await sql("show global status like 'Connections'")).output.split('\t')[1]);
    const before = await connections();
    const words = ['run', '--name', 'db', '--observe', `${pid}`, '--probe', `tcp://${ADDRESS}`, '--every', '50ms'];
    const watch = bench.startProgram('nsenter', `--net=/proc/${pid}/ns/net`, process.execPath, LAUNCHER, ...words);
    await watch.said(/Ctrl-C/);
    await expect.poll(connections, COMMAND_PACE).toBeGreaterThan(before + 200);
    expect([await logIn(), await bench.command('status')]).toMatchObject([{ code: 0 }, { code: 0 }]);
  });
});
