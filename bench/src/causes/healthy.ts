// Runs six healthy programs under a real agent, and counts the notices that `reknit status` would print.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { SubjectNotice } from '@reknit/model';
import type { Program } from './fault.js';
import { java, nginx, node, redis } from './programs.js';

const REKNIT = fileURLToPath(new URL('../../../packages/cli/dist/main.js', import.meta.url));
const FIRST_PORT = 9000;
const LOOK_EVERY_S = 20;

const PROGRAMS: Readonly<Record<string, Program>> = {
  // Its heap grows for minutes before the first collection.
  jvm: java({ flags: '-Xms512m -Xmn384m', work: 'Arrays.fill(new byte[400_000], (byte) 1);' }),
  cache: {
    ...redis('save ""\nmaxmemory 200mb\nmaxmemory-policy allkeys-lru'),
    fields: { detect: [{ tcp: '127.0.0.1:%PORT%' }] },
  },
  api: {
    command: 'gunicorn -b 127.0.0.1:%PORT% api:app',
    files: {
      'api.py': `import flask, redis, uuid
app, cache = flask.Flask('api'), redis.Redis(port=${FIRST_PORT + 1})
app.add_url_rule('/health', 'health', lambda: 'ok')
app.add_url_rule('/work', 'work', lambda: str(cache.set(uuid.uuid4().hex, 'x' * 400_000)))`,
    },
  },
  edge: nginx(`location / { proxy_pass http://127.0.0.1:${FIRST_PORT + 2}; }`),
  // It works off a backlog, and then has nothing to do.
  worker: node({ top: "let job = 0; setInterval(() => job < 120 && console.log('finished job', job++), 500);" }),
  db: {
    build: 'chown postgres .; ln -s $(ls -d /usr/lib/postgresql/*/bin | tail -1) bin; runuser -u postgres -- bin/initdb -N data',
    command: 'bin/postgres -D data -p %PORT% -k %DIR%',
    fields: { user: 'postgres', detect: [{ tcp: '127.0.0.1:%PORT%' }] },
  },
};

function declare(name: string, ports: number, directory: string): object {
  const cwd = join(directory, name);
  const filled = JSON.stringify(PROGRAMS[name]).replaceAll('%PORT%', `${ports}`).replaceAll('%DIR%', cwd);
  const { command, files = {}, build = '', fields }: Program = JSON.parse(filled);
  mkdirSync(cwd);
  for (const [file, text] of Object.entries(files)) writeFileSync(join(cwd, file), text);
  execFileSync('sh', ['-ec', build], { cwd });
  return { driver: 'process', command, cwd, ports, detect: [{ http: `http://127.0.0.1:${ports}/health` }], ...fields };
}

/** Returns true if `status` had no notice to print. It throws if the programs are not healthy. */
export async function runHealthy(minutes: number, directory: string): Promise<boolean> {
  const env = { PATH: process.env.PATH, HOME: directory };
  const reknit = (...args: string[]): string => execFileSync(process.execPath, [REKNIT, ...args], { env, encoding: 'utf8' });
  const components = Object.fromEntries(
    Object.keys(PROGRAMS).map((name, at) => [name, declare(name, FIRST_PORT + at, directory)]),
  );
  writeFileSync('reknit.yaml', JSON.stringify({ components }));
  reknit('up', '-d', '-f', 'reknit.yaml');
  const seen = { printed: new Set<string>(), weak: new Set<string>() };
  for (const end = Date.now() + minutes * 60_000; Date.now() < end;) {
    for (let second = 0; second < LOOK_EVERY_S; second++)
      await Promise.all([sleep(1000), fetch(`http://127.0.0.1:${FIRST_PORT + 3}/work`).then((answer) => answer.text())]);
    const notices: readonly SubjectNotice[] = JSON.parse(reknit('status', '--json')).notices;
    for (const { subject, kind, isWeak } of notices) seen[isWeak ? 'weak' : 'printed'].add(`${subject} ${kind}`);
  }
  for (const [kind, names] of Object.entries(seen))
    console.log(`${kind} notices in ${minutes} min: ${[...names].join(', ') || 'none'}`);
  return seen.printed.size === 0;
}
