// Measures the backup and the restore of PostgreSQL under Reknit, in turns with pgBackRest by hand on the same server and repository.
import { execFile, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { findPostgresBinaries } from '@reknit/drivers';
import { exitWithUsage, readFlags } from './flags.mjs';

const USAGE = `npm run bench:backup -- [--megabytes A,B] [--rounds N] [--seconds S] [--port P]

  --megabytes A,B  the sizes of the database (default 200,2000)
  --rounds N       backups and restores of each side, of which the median counts (default 3)
  --seconds S      how long pgbench runs before the backup that it runs through (default 10)
  --port P         the first of ten free ports on the loopback (default 23100)

It needs PostgreSQL and pgBackRest, and three times the largest size in TMPDIR.
The exit code is 1 if Reknit takes more than 1.2 times as long as pgBackRest by hand, plus 5 s.`;

const values = readFlags(USAGE, { megabytes: '200,2000', rounds: '3', seconds: '10', port: '23100' });
const sizes = values.megabytes.split(',').map(Number);
const [rounds, seconds, port] = [values.rounds, values.seconds, values.port].map(Number);
if (![...sizes, rounds, seconds, port].every((each) => each >= 1)) exitWithUsage(USAGE);

const REKNIT = join(import.meta.dirname, '../node_modules/.bin/reknit');
const BINARIES = findPostgresBinaries(undefined);
const MEGABYTES_PER_SCALE = 15;
const PASSWORD = randomBytes(16).toString('hex');
const idOf = (flag) => Number(execFileSync('id', [flag, 'postgres']));
const SERVER = process.geteuid() === 0 ? { uid: idOf('-u'), gid: idOf('-g') } : undefined;
const CLIENT = { PATH: process.env.PATH, PGHOST: '127.0.0.1', PGPORT: `${port}`, PGUSER: 'postgres', PGPASSWORD: PASSWORD };
/** As many as Reknit uses. */
const PROCESSES = Math.max(1, Math.min(4, availableParallelism() >> 1));

const asServer = async (program, ...words) =>
  (await promisify(execFile)(program, words, { ...SERVER, cwd: '/', env: CLIENT })).stdout.trim();
const tool = (name, ...words) => asServer(join(BINARIES, name), ...words);
const median = (numbers) => numbers.toSorted((a, b) => a - b)[numbers.length >> 1];

async function until(what, isTrue, everyMs = 1000) {
  for (const deadline = performance.now() + 600_000; !(await isTrue().catch(() => false)); await sleep(everyMs))
    if (performance.now() > deadline) throw new Error(`waited ten minutes for ${what}`);
}

class Database {
  home = mkdtempSync(join(tmpdir(), 'reknit-backup-'));
  copy = join(this.home, 'copy');
  #options = { cwd: this.home, env: { ...process.env, XDG_STATE_HOME: this.home, REKNIT_DATA: join(this.home, '.reknit') } };

  /** @returns what stops it and removes its files */
  start() {
    const write = (name, text) => writeFileSync(join(this.home, name), text, { mode: 0o600 });
    const db = { driver: 'postgres', ports: port, data: 'db', envFile: 'db.env', ...(SERVER && { user: 'postgres' }) };
    write('db.env', `POSTGRES_PASSWORD=${PASSWORD}\nREPLICATION_PASSWORD=${PASSWORD}\n`);
    write('db.key', randomBytes(32).toString('hex'));
    write(
      'reknit.yaml',
      JSON.stringify({
        cluster: { nodes: 1, clientPort: port + 2 },
        components: { db: { ...db, backup: { to: 'backup', keyFile: 'db.key' } } },
      }),
    );
    chmodSync(this.home, 0o755);
    const up = spawn(REKNIT, ['up', '-f', 'reknit.yaml'], { ...this.#options, stdio: ['ignore', 'ignore', 'inherit'] });
    const ended = once(up, 'exit');
    return async () => {
      up.kill('SIGINT');
      await ended;
      rmSync(this.home, { recursive: true, force: true });
    };
  }

  async reknit(...words) {
    return JSON.parse((await promisify(execFile)(REKNIT, [...words, '--component', 'db', '--json'], this.#options)).stdout);
  }

  pgBackRest(...words) {
    const config = join(this.home, 'db.reknit/pgbackrest.conf');
    const [stanza] = /(?<=^\[)reknit-\d+/m.exec(readFileSync(config, 'utf8'));
    return asServer('pgbackrest', `--config=${config}`, `--stanza=${stanza}`, `--process-max=${PROCESSES}`, ...words);
  }

  /** The only full backup is that of the empty database, so each differential one of either side copies all data. */
  backUpByHand() {
    const login = [`--pg1-socket-path=${this.home}/db.reknit`, `--pg1-port=${port}`, '--pg1-user=reknit_agent'];
    return this.pgBackRest('backup', '--type=diff', '--start-fast', '--repo1-bundle', '--no-expire-auto', ...login);
  }

  /** Like Reknit's, it ends with recovered data that are shut down. */
  async restoreByHand() {
    await this.pgBackRest('restore', `--pg1-path=${this.copy}`, '--archive-mode=off');
    await tool('pg_ctl', 'start', '-D', this.copy, '-l', `${this.copy}/log`, '-o', `-k ${this.copy} -h ''`);
    await until(
      'the recovery',
      async () => (await tool('psql', '-h', this.copy, '-XAtc', 'select pg_is_in_recovery()')) === 'f',
      100,
    );
    await tool('pg_ctl', 'stop', '-D', this.copy);
  }

  emptyCopy() {
    rmSync(this.copy, { recursive: true, force: true });
    mkdirSync(this.copy, { mode: 0o700 });
    if (SERVER) chownSync(this.copy, SERVER.uid, SERVER.gid);
  }

  agentPeakMegabytes() {
    const { pid } = JSON.parse(readFileSync(join(this.home, '.reknit/agent/agent.json'), 'utf8')).process;
    return Math.round(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1] / 1024);
  }
}

/** The sides take turns in going first. */
async function compare(db, name, ...sides) {
  const times = [[], []];
  for (let round = 0; round < rounds; round++)
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) {
      db.emptyCopy();
      const began = performance.now();
      await sides[side]();
      times[side].push((performance.now() - began) / 1000);
    }
  const limit = 1.2 * median(times[1]) + 5;
  const [ours, byHand] = times.map((each) => `${median(each).toFixed(1)} s (${each.map((time) => time.toFixed(1)).join(', ')})`);
  if (median(times[0]) > limit) process.exitCode = 1;
  console.log(`  ${name}: Reknit ${ours}, by hand ${byHand}, limit ${limit.toFixed(1)} s`);
}

/** Each transaction of pgbench adds a row with its time. */
async function measureLoad(db) {
  const pgbench = spawn(join(BINARIES, 'pgbench'), ['-n', '-c', '4', '-T', '3600'], { env: CLIENT, stdio: 'ignore' });
  const rateDuring = async (work) => {
    const from = Date.now() / 1000;
    await work();
    const to = Date.now() / 1000;
    const count = `select count(*) from pgbench_history where mtime between to_timestamp(${from}) and to_timestamp(${to})`;
    return Math.round((await tool('psql', '-XAtc', count)) / (to - from));
  };
  try {
    // The clients connect, and the caches fill.
    await sleep(3000);
    const [before, during] = [await rateDuring(() => sleep(seconds * 1000)), await rateDuring(() => db.reknit('backup', 'now'))];
    console.log(`  pgbench with 4 clients: ${before} transactions a second, and ${during} during a backup`);
  } finally {
    pgbench.kill();
  }
}

async function measure(db, megabytes) {
  await until('the first verified backup', async () => (await db.reknit('backup', 'list')).verified !== undefined);
  const peakWhenEmpty = db.agentPeakMegabytes();
  await tool('pgbench', '-i', '-q', '-s', `${Math.ceil(megabytes / MEGABYTES_PER_SCALE)}`);
  await tool('psql', '-Xc', 'checkpoint');
  await until('the archive', async () => !(await tool('psql', '-XAtc', 'select pg_ls_archive_statusdir()')).includes('.ready'));
  console.log(await tool('psql', '-XAtc', 'select pg_size_pretty(sum(pg_database_size(oid))) from pg_database'));
  await compare(
    db,
    'backup',
    () => db.reknit('backup', 'now'),
    () => db.backUpByHand(),
  );
  await compare(
    db,
    'restore',
    () => db.reknit('restore', '--into', db.copy),
    () => db.restoreByHand(),
  );
  await measureLoad(db);
  console.log(`  the agent's peak memory: ${db.agentPeakMegabytes()} MB, and ${peakWhenEmpty} MB with the empty database`);
}

for (const megabytes of sizes) {
  const db = new Database();
  const stop = db.start();
  await measure(db, megabytes).finally(stop);
}
