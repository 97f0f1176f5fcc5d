// An agent with a probe that logs in to a database which runs as a plain program.
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { freePorts } from '../support/ports.js';
import { COMMAND_PACE, useBench } from '../support/reknit-command.js';

const bench = useBench();

test('a wrong password and a lost primary are shown and restart nothing, and a hang is repaired', async () => {
  const [port, other] = await freePorts(2);
  bench.write('redis.conf', `bind 127.0.0.1\nport ${port}\nrequirepass right-sesame\nsave ""\n`);
  bench.write('password', 'right-sesame');
  const probe = `{ redis: "127.0.0.1:${port}", password: { file: password }, every: 200ms, timeout: 2s, failures: 2 }`;
  bench.write('reknit.yaml', `components:\n  cache:\n    command: redis-server redis.conf\n    detect: [${probe}]\n`);
  const cli = (...words: string[]) =>
    execFileSync('redis-cli', ['-p', `${port}`, ...words], {
      encoding: 'utf8',
      env: { ...process.env, REDISCLI_AUTH: 'right-sesame' },
    });
  const pid = () => Number(/process_id:(\d+)/.exec(cli('info'))?.[1]);
  const status = expect.poll(async () => (await bench.command('status')).output, COMMAND_PACE);
  expect(await bench.command('up', '-d', '-f', 'reknit.yaml')).toMatchObject({ code: 0 });
  const first = pid();

  bench.write('password', 'wrong-sesame');
  await status.toMatch(/its probe cannot log in as default/);
  expect(await bench.command('status')).toMatchObject({ code: 1 });
  bench.write('password', 'right-sesame');
  cli('replicaof', '127.0.0.1', `${other}`);
  await status.toMatch(/its replication does not run/);
  expect((await bench.command('why', 'cache')).output).toMatch(/not connected to its primary/);
  expect([pid(), bench.incidents()]).toEqual([first, []]);

  process.kill(first, 'SIGSTOP');
  await expect.poll(() => bench.incidents().length, COMMAND_PACE).toBe(1);
  await expect.poll(async () => (await bench.command('status')).code, COMMAND_PACE).toBe(0);
  expect(pid()).not.toBe(first);
  expect(() => execFileSync('grep', ['-r', '-D', 'skip', 'sesame', bench.path('.reknit')])).toThrow();
});
