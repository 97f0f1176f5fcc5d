import { difference } from '@reknit/rollout';
import { describe, expect, it } from 'vitest';
import { parseAgentConfig } from '../../src/agent/agent-config.js';
import { COMPONENT_RULES } from '../../src/agent/desired/rollout.js';
import { parseReknitFile } from '../../src/components.js';

const HOUR = 3_600_000;
const read = (text: string) => parseReknitFile(text, '/srv');
const backupIn = (text: string) => {
  const result = read(text);
  if (!result.ok) throw new Error(JSON.stringify(result.problems));
  return result.file.backup;
};
const problems = (text: string): string => {
  const result = read(text);
  return result.ok ? '' : result.problems.map(({ line, path, text: what }) => `${line}: ${path} ${what}`).join('\n');
};

const WHOLE = `backup:
  to: s3://bucket/shop
  endpoint: https://s3.example:9000
  region: eu-west-1
  envFile: s3.env
  keyFile: keys/backup.key
  oldKeyFiles: [keys/2029.key]
  every: 10m
  keep: 90d
  verifyEvery: 1d`;

describe('backup: in reknit.yaml', () => {
  it('needs only a place, and then stands for a cluster with a backup', () => {
    const backup = { to: '/srv/backups', everyMs: HOUR, keepMs: 7 * 24 * HOUR, verifyEveryMs: 6 * HOUR };
    expect(read('backup: backups')).toEqual({ ok: true, file: { cluster: {}, components: [], backup } });
  });

  it('reaches the agent unchanged', () => {
    const backup = backupIn(WHOLE);
    expect(backup).toMatchObject({ envFile: '/srv/s3.env', keyFile: '/srv/keys/backup.key', keepMs: 90 * 24 * HOUR });
    expect(backup?.oldKeyFiles).toEqual(['/srv/keys/2029.key']);
    const node = { name: 'n1', command: 'a', clientUrl: 'http://a:1', dataDir: 'd', logFile: 'l' };
    const config = parseAgentConfig(JSON.stringify({ dataDir: 'd', nodes: [node], secretFile: 's', backup }));
    expect(JSON.stringify(config.backup)).toBe(JSON.stringify(backup));
  });

  it.each([
    ['backup:', /^1: backup is missing: expected a folder, or s3/],
    ['backup:\n  every: 1h', /backup.to is missing/],
    ['backup: https://s3.example/bucket', /goes into {2}endpoint:/],
    ['backup: s3:/bucket', /expected a folder, or s3:\/\/bucket/],
    ['backup: s3://', /names no bucket/],
    ['backup:\n  to: /mnt\n  region: a', /^3: backup.region is for S3/],
    ['backup:\n  to: /mnt\n  every: 2h\n  keep: 1h', /^4: backup.keep .* at least the time between two snapshots, 2h/],
    ['backup:\n  to: /mnt\n  keep: 30', /^3: backup.keep is 30: expected a duration with its unit/],
    ['backup:\n  to: /mnt\n  keyfile: a', /^3: .*did you mean "keyFile"/],
    ['backup: /mnt\ncomponents: { web: { driver: process, command: a } }', /has no nodes to back up/],
  ])('names the line and the cure of %j', (text, expected) => expect(problems(text)).toMatch(expected));

  it.each(['backup: s3://id:hunter22@bucket', 'backup: { to: "s3://b", endpoint: "https://id:hunter22@host" }'])(
    'refuses the password in %j without repeating it',
    (text) => {
      expect(problems(text)).toContain('envFile:');
      expect(problems(text)).not.toContain('hunter22');
    },
  );

  it('warns that a folder of a fleet must be shared', () => {
    const fleet = 'fleet: { hosts: { a: "127.0.0.1:1", b: "127.0.0.2:1" }, secret: s }\ncluster: { nodes: 1 }\n';
    expect(read(`${fleet}backup: /mnt`)).toMatchObject({ warnings: [{ line: 3, text: expect.stringContaining('every host') }] });
    expect(read(`${fleet}backup: s3://b`)).not.toHaveProperty('warnings');
  });

  it('is added, changed and removed by apply without touching an instance', () => {
    const [none, one, other] = [undefined, backupIn('backup: a'), backupIn('backup: b')].map((backup) => ({
      components: [],
      pages: [],
      backup,
    }));
    const pairs = [
      [none, one],
      [one, other],
      [one, none],
      [one, one],
    ] as const;
    expect(pairs.flatMap(([before, after]) => difference(COMPONENT_RULES, before!, after!, []))).toEqual(
      ['added', 'refreshed', 'removed'].map((kind) => ({ kind, subjects: [], causes: ['backup'] })),
    );
  });
});

describe('backup.pgbackrest', () => {
  const declaring = (options: string, driver = 'postgres'): string =>
    `components: { db: { driver: ${driver}, data: db, backup: { to: /mnt, pgbackrest: { ${options} } } } }`;

  it('takes options in the form of pgBackRest', () => {
    expect(JSON.stringify(read(declaring('db-timeout: 60, start-fast: false, repo-block: true')))).toContain(
      '"pgbackrest":{"db-timeout":"60","start-fast":"n","repo1-block":"y"}',
    );
    expect(problems(declaring('process-max: 8', 'redis'))).toContain('applies to  driver: postgres');
  });

  it.each([
    ['repo1-retention-full: 2', 'keep:'],
    ['retention-full: 2', 'keep:'],
    ['repo2-path: /other', 'to:'],
    ['repo1-cipher-pass: a', 'keyFile:'],
    ['repo1-s3-key-secret: a', 'envFile:'],
    ['repo1-s3-sse-customer-key: a', 'is a secret'],
    ['archive-push-queue-max: 1GB', 'complete'],
    ['db-include: shop', 'its own value'],
    ['--compress-level: 1', 'not the name'],
    ['no-online: y', 'not the name'],
    ['compress-level: "1\\nonline=n"', 'one line'],
    ['compress-level: [1]', 'one line'],
  ])('refuses %s', (option, cure) => expect(problems(declaring(option))).toContain(cure));
});
