import { expect, test } from 'vitest';
import { readersOf } from '../src/install/file-access.js';

const files = ['secret', 'certs/key.pem', 'certs/ca.pem', 'run.sh', 'db.key', 'web/app.conf', 'web/web.env'].map((path) => ({
  path,
}));
const yamlOf = (web: object) =>
  JSON.stringify({ components: { web: { driver: 'process', command: 'true', user: 'www', ...web } } });
const readers = (...versions: object[]) => readersOf({ name: 'a', files }, '/etc/reknit', versions.map(yamlOf))!;

test.each([
  [{}, []],
  [{ command: 'sh run.sh --key=/etc/reknit/db.key' }, ['run.sh', 'db.key']],
  [{ command: 'sh run.sh', user: undefined }, []],
  [{ command: 'sh run.sh', cwd: '/srv' }, []],
  [{ cwd: 'web', envFile: 'web/web.env' }, ['web', 'web/app.conf']],
  [{ config: 'web/web.env', envFile: 'web/web.env' }, ['web/web.env']],
  [{ env: { CERTS: 'certs' }, config: 'secret' }, ['certs', 'certs/ca.pem']],
])('a component with %j may read %j', (web, paths) => {
  expect([...readers(web).keys()]).toEqual(paths);
});

test('a deploy takes no file from the user that is running', () => {
  expect(readers({ config: 'run.sh' }, { config: 'run.sh', user: 'other' }).get('run.sh')).toMatchObject({ user: 'www' });
});
