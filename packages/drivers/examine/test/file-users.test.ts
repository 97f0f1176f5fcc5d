// Whose a file is, in a folder in which several programs run.
import { expect, test } from 'vitest';
import { type FileUser, usesFile } from '../src/file-users.js';

const user = (file: string, text: string, more: Partial<FileUser> = {}): FileUser => ({
  ...{ cwd: '/srv', declared: [`/srv/${file}`], texts: new Map([[`/srv/${file}`, text]]), isServer: false },
  ...more,
});

const PROGRAMS: Readonly<Record<string, FileUser>> = {
  nginx: user('nginx.conf', 'index index.php; geo $blocked { include blocked.map; }', { isServer: true }),
  api: user('api.py', 'import flask\nfrom lib.prices import table\nopen("rates.json")'),
  worker: user('worker.js', 'const queue = process.env.QUEUE'),
  mailer: user('mailer/main.js', '', { cwd: '/srv/mailer' }),
};

const usersOf = (file: string, programs: typeof PROGRAMS = PROGRAMS): readonly string[] =>
  Object.entries(programs).flatMap(([name, own]) => {
    const others = Object.values(programs).filter((each) => each !== own);
    return usesFile(own, others, `/srv/${file}`) ? name : [];
  });

test.each([
  ['.env', ['api', 'worker']],
  ['settings.toml', ['api', 'worker']],
  ['index.php', ['api', 'worker']],
  ['blocked.map', ['nginx']],
  ['nginx.conf', ['nginx']],
  ['rates.json', ['api']],
  ['lib/prices.py', ['api']],
  ['helpers.js', ['worker']],
  ['mailer/send.js', ['mailer']],
])('an edit of %s goes to %j', (file, users) => {
  expect(usersOf(file)).toEqual(users);
});

test('.env goes to the program that loads it, and never to a proxy', () => {
  expect(usersOf('.env', { ...PROGRAMS, worker: user('worker.js', "import 'dotenv/config'") })).toEqual(['worker']);
  expect(usersOf('.env', { nginx: PROGRAMS.nginx! })).toEqual([]);
});

test("a script that one program runs and another imports is both programs'", () => {
  expect(usersOf('api.py', { ...PROGRAMS, jobs: user('jobs.py', 'from api import db') })).toEqual(['api', 'jobs']);
});
