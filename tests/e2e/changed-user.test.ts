// A deployed database gets another user and a password by `apply`, and loses both again by `rollback`, with real servers.
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { describe, expect, test } from 'vitest';
import { freePortBlock } from '../support/ports.js';
import { isRoot } from '../support/postgres-servers.js';
import { COMMAND_PACE, useBench } from '../support/reknit-command.js';

const QUICK = { verify: [{ soak: '100ms' }], rollout: { pause: '100ms' } };

async function openSite(fields: object) {
  const [bench, ports] = [useBench(), await freePortBlock()];
  fs.chmodSync(bench.directory, 0o755);
  const must = async (...words: readonly string[]): Promise<string> => {
    const { code, output, errors } = await bench.command(...words);
    expect(code, output + errors).toBe(0);
    return output.trim();
  };
  const declare = (changed: object): void =>
    bench.write('reknit.yaml', { components: { db: { ports, data: `var/\${subject}`, ...QUICK, ...fields, ...changed } } });
  const ownersIn = (...names: readonly string[]): readonly string[] => {
    const found = execFileSync('find', [...names.map((name) => bench.path(name)), '-mindepth', '1', '-printf', '%u\n']);
    return [...new Set(`${found}`.trim().split('\n'))];
  };
  const healthy = () =>
    expect.poll(async () => (await bench.command('status')).code, { ...COMMAND_PACE, timeout: 90_000 }).toBe(0);
  return { bench, ports, must, declare, ownersIn, healthy };
}

describe.runIf(isRoot)('apply and rollback', { timeout: 300_000 }, () => {
  test('take the data of a replicated Redis along, while its password comes and goes', async () => {
    const { bench, ports, must, declare, ownersIn, healthy } = await openSite({ driver: 'redis', instances: 2 });
    const asStranger = (): string => `${execFileSync('redis-cli', ['-p', `${ports}`, 'get', 'kept'])}`.trim();
    declare({ user: 'root', env: { REDIS_PASSWORD: '' } });
    await must('up', '-d', '-f', 'reknit.yaml');
    await must('exec', 'db', 'redis-cli', 'set', 'kept', 'yes');

    declare({});
    const { code, errors } = await bench.command('apply');
    expect([code, errors]).toEqual([2, expect.stringMatching(/REDIS_PASSWORD is not set.*user is not set/s)]);

    bench.write('db.env', 'REDIS_PASSWORD=a-long-password\n');
    declare({ user: 'nobody', envFile: 'db.env' });
    await must('apply');
    await healthy();
    expect(ownersIn('var')).toEqual(['nobody']);
    expect(asStranger()).toContain('NOAUTH');
    expect(await must('exec', 'db', 'redis-cli', '--raw', 'get', 'kept')).toBe('yes');

    // The env file loses the password, and the agent restarts both servers by itself.
    bench.write('db.env', 'REDIS_PASSWORD=\n');
    for (const port of [ports, ports + 1]) {
      const env = { ...process.env, REDISCLI_AUTH: 'a-long-password' };
      const ask = (...words: readonly string[]): string =>
        `${spawnSync('redis-cli', ['-p', `${port}`, ...words], { env }).stdout}`;
      const pidOf = (): string | undefined => /process_id:(\d+)/.exec(ask('info', 'server'))?.[1];
      const killed = pidOf();
      process.kill(Number(killed), 'SIGKILL');
      await expect.poll(() => pidOf() ?? killed, { ...COMMAND_PACE, timeout: 60_000 }).not.toBe(killed);
      expect(ask('config', 'get', 'requirepass')).toContain('a-long-password');
      await expect
        .poll(() => ask('info', 'replication'), { ...COMMAND_PACE, timeout: 60_000 })
        .toMatch(/role:master|link_status:up/);
    }
    expect((await bench.command('status')).output).toContain('keeps its former password');
    bench.write('db.env', 'REDIS_PASSWORD=a-long-password\n');
    await healthy();

    await must('rollback');
    await healthy();
    expect(ownersIn('var')).toEqual(['root']);
    expect(asStranger()).toBe('yes');
  });

  test('take the data and the backup of a replicated PostgreSQL along', async () => {
    const fields = { driver: 'postgres', instances: 2, envFile: 'db.env', settings: { shared_buffers: '8MB' }, backup: 'safe' };
    const { bench, must, declare, ownersIn, healthy } = await openSite(fields);
    const sql = (text: string): Promise<string> => must('exec', 'db', 'psql', '-XAtqc', text);
    bench.write('db.env', 'POSTGRES_PASSWORD=a-long-password\nREPLICATION_PASSWORD=another-password\n');
    declare({ user: 'postgres' });
    await must('up', '-d', '-f', 'reknit.yaml');
    await sql("create table notes as select 'kept' as note");
    await must('backup', 'now');

    declare({ user: 'nobody' });
    await must('apply');
    await must('backup', 'now');
    expect(ownersIn('var/db-1', 'var/db-2', 'safe')).toEqual(['nobody']);
    expect(await sql('table notes')).toBe('kept');

    await must('rollback');
    await healthy();
    expect(ownersIn('var/db-1', 'var/db-2', 'safe')).toEqual(['postgres']);
    expect(await sql('table notes')).toBe('kept');
  });
});
