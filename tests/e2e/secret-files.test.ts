// The files that hold secrets: git must not take them, and a doubtful password is pointed out.
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { freePorts } from '../support/ports.js';
import { expectCleanStop, useBenchForEach } from '../support/reknit-command.js';

const bench = useBenchForEach();
const git = (...words: readonly string[]): string => execFileSync('git', words, { cwd: bench.directory, encoding: 'utf8' });

test('git stages the project, but no secret of up or init', async () => {
  git('init', '-q');
  bench.write('.gitignore', 'notes');
  bench.write('notes');
  bench.write('reknit.yaml', { components: { worker: { driver: 'process', command: 'sleep 600' } } });
  await expectCleanStop(await bench.begin());
  // An earlier version wrote none.
  rmSync(bench.path('.reknit/.gitignore'));
  await expectCleanStop(await bench.begin());
  for (const words of ['init --hosts a=127.0.0.1,b=127.0.0.2,c=127.0.0.3', 'certs init .', 'certs init .'])
    expect(await bench.command(...words.split(' '))).toMatchObject({ code: 0 });
  git('add', '-A');
  const staged = git('ls-files').split('\n');
  expect(staged.filter((name) => /secret$|key\.pem$|^\.reknit|^notes/.test(name))).toEqual([]);
  expect(staged).toEqual(expect.arrayContaining(['reknit.yaml', 'authority/ca.pem']));
  expect(bench.read('.gitignore').match(/^#/gm)).toHaveLength(1);
});

test.each([
  ['word  \n', 'white space'],
  ['word\r', 'a carriage return (CR)'],
  ['word\r\n', undefined],
])('config check says that the password %j ends in %s', async (password, expected) => {
  const [storePort, agentPort] = await freePorts(2);
  const store = { endpoints: `127.0.0.1:${storePort}`, user: 'shop', passwordFile: 'password' };
  bench.write('password', password);
  bench.writeSecret();
  bench.write('reknit.yaml', { fleet: { name: 'shop', hosts: { a: `127.0.0.1:${agentPort}` }, secret: 'secret', store } });
  const { output, errors } = await bench.command('config', 'check', '-f', 'reknit.yaml');
  expect(/password ends in ([^,]+)/.exec(output + errors)?.[1]).toBe(expected);
});
