// Stands in for systemctl on a machine of site.ts. It runs a unit's own ExecStart and ExecStop, and waits for the notification of a
// unit of Type=notify. It restarts nothing by itself, and refuses what it does not know.
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, openSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const ENABLED = '/etc/systemd/stand-in';
const POLL_MS = 20;

const journal = join(process.env.HOME, 'journal');

/** A file in /proc may vanish between any two calls, even between opening and reading. */
function read(path) {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (error.code === 'ENOENT' || error.code === 'ESRCH') return '';
    throw error;
  }
}

function fail(message) {
  console.error(`systemctl: ${message}\n${read(journal).slice(-3000)}`);
  process.exit(1);
}

function settings(unit, key) {
  const text = read(join(ENABLED, unit)) || fail(`unit ${unit} not found`);
  return [...text.matchAll(new RegExp(`^${key}=(.*)$`, 'gm'))].map(([, value]) => value);
}

/** systemd splits a command at spaces outside quotes, and reads $$ as $. */
const wordsOf = (line) =>
  line.match(/'[^']*'|"[^"]*"|\S+/g).map((word) => word.replace(/^(['"])(.*)\1$/, '$2').replaceAll('$$', '$'));

function optionsOf(unit, more) {
  const variables = settings(unit, 'Environment')
    .flatMap(wordsOf)
    .map((pair) => pair.split(/=(.*)/));
  const output = openSync(journal, 'a');
  const env = { PATH: process.env.PATH, HOME: process.env.HOME, ...Object.fromEntries(variables), ...more };
  return { cwd: settings(unit, 'WorkingDirectory')[0] ?? '/', env, stdio: ['ignore', output, output] };
}

const isAlive = (pid) => /\) [^Z]/.test(read(`/proc/${pid}/stat`));
const mainPid = (unit) => [Number(read(`/run/${unit}.pid`))].find(isAlive);

async function start(unit) {
  if (mainPid(unit) !== undefined) return;
  const notifications = `/run/${unit}.notify`;
  writeFileSync(notifications, '');
  const notifies = settings(unit, 'Type')[0] === 'notify';
  const [program, ...words] = wordsOf(settings(unit, 'ExecStart')[0]);
  const child = spawn(program, words, { ...optionsOf(unit, notifies && { NOTIFY_SOCKET: notifications }), detached: true });
  child.unref();
  writeFileSync(`/run/${unit}.pid`, `${child.pid}`);
  while (notifies && !given.includes('--no-block') && !/--ready|READY=1/.test(read(notifications))) {
    if (!isAlive(child.pid)) fail(`${unit} ended before it was ready`);
    await sleep(POLL_MS);
  }
}

async function stop(unit) {
  const pid = mainPid(unit);
  if (pid === undefined) return;
  for (const [program, ...words] of settings(unit, 'ExecStop').map(wordsOf))
    if (spawnSync(program, words, optionsOf(unit, { MAINPID: `${pid}` })).status !== 0) fail(`ExecStop of ${unit} failed`);
  spawnSync('kill', [`${pid}`]);
  while (isAlive(pid)) await sleep(POLL_MS);
}

const given = process.argv.slice(2);
const [verb, path = ''] = given.filter((word) => !['--now', '--no-block', '--quiet', '--property=MainPID'].includes(word));
const unit = basename(path).replace(/(\.service)?$/, '.service');
const verbs = {
  async enable() {
    if (!existsSync(path)) fail(`there is no file ${path}`);
    rmSync(join(ENABLED, unit), { force: true });
    symlinkSync(path, join(ENABLED, unit));
    if (given.includes('--now')) await start(unit);
  },
  async disable() {
    if (given.includes('--now')) await stop(unit);
    rmSync(join(ENABLED, unit));
  },
  start: () => start(unit),
  stop: () => stop(unit),
  restart: () => stop(unit).then(() => start(unit)),
  show: () => console.log(`MainPID=${mainPid(unit) ?? 0}`),
  'is-active': () => process.exit(mainPid(unit) === undefined ? 3 : 0),
  'is-enabled': () => process.exit(existsSync(join(ENABLED, unit)) ? 0 : 1),
  // A unit is read each time that it is used.
  'daemon-reload': () => undefined,
  // The site calls these two when it shuts a machine down, and when it boots one.
  'stop-all': () => Promise.all(readdirSync(ENABLED).map(stop)),
  default: () => Promise.all(readdirSync(ENABLED).map(start)),
};
mkdirSync(ENABLED, { recursive: true });
await (verbs[verb] ?? fail(`the stand-in does not know "${verb}"`))();
