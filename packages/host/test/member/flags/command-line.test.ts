import { describe, expect, it } from 'vitest';
import { readMemberCommand } from '../../../src/member/flags/read-settings.js';
import { read, refusal } from './support.js';

describe('flags as Go reads them', () => {
  it('take one dash or two, and a value after = or as the next word', async () => {
    for (const words of [['-name', 'a'], ['--name', 'a'], ['-name=a'], ['--name=a']]) expect((await read(words)).name).toBe('a');
  });

  it('a value may hold = or be empty', async () => {
    expect((await read(['--name=n1=http://x'])).name).toBe('n1=http://x');
    expect((await read(['--name='])).name).toBe('');
  });

  it('a bare boolean is true, and takes no next word', async () => {
    expect(await read(['--fault-switches', '--name', 'a'])).toMatchObject({ faultSwitches: true, name: 'a' });
    expect(await read(['--fault-switches=F'])).toMatchObject({ faultSwitches: false });
    expect(await refusal(['--client-cert-auth', 'false'])).toContain('a boolean flag is --name=false');
  });

  it.each([
    ['10m', 600_000],
    ['1h1m1s', 3_661_000],
    ['1.5s', 1500],
    ['100ms', 100],
    ['0', 0],
  ])('the duration %s is %i ms', async (text, milliseconds) => {
    expect((await read(['--grpc-keepalive-interval', text])).listeners.keepAlive.interval).toBe(milliseconds);
  });

  it.each(['10', 'ten', '1m 2s', '-1s', ''])('%j is no duration', async (text) => {
    expect(await refusal([`--grpc-keepalive-interval=${text}`])).toMatch(/a duration is needed, as 10m, 1m30s or 500ms/);
  });

  it.each(['2000', '2_000', '0x7d0', '+2000'])('%s is the number 2000', async (text) => {
    expect((await read([`--election-timeout=${text}`])).limits.electionTimeout).toBe(2000);
  });

  it('the last of several wins', async () => {
    expect((await read(['--name', 'a', '--name', 'b'])).name).toBe('b');
  });

  it('several URLs are separated by commas, and a trailing slash or comma is dropped', async () => {
    const { advertiseClientUrls } = await read(['--advertise-client-urls', 'http://a:1, https://[::1]:2/,unix:///run/a.sock,']);
    expect(advertiseClientUrls).toEqual(['http://a:1', 'https://[::1]:2', 'unix:///run/a.sock']);
  });

  it.each(['constructor', 'toString', '__proto__', 'hasOwnProperty'])(
    '--%s, which every object has, is no flag',
    async (name) => {
      expect(await refusal([`--${name}=x`])).toContain(`flag provided but not defined: -${name}`);
      expect(await refusal([`--${name}`])).toContain(`flag provided but not defined: -${name}`);
    },
  );

  it.each([
    ['--nme x', 'flag provided but not defined: -nme'],
    ['--data_dir x', 'did you mean -data-dir?'],
    ['--name', 'flag needs an argument: -name'],
    ['name', 'unexpected argument "name"'],
    ['grpc-proxy start', 'there is no grpc-proxy command'],
    ['--election-timeout 1s', '"1s" for flag -election-timeout: a whole number of ms'],
    ['--election-timeout 5', 'from 50 to 60000 ms'],
    ['--insecure=yes', 'use true or false'],
    ['--protocol pbft', 'use raft'],
    ['--listen-client-urls localhost:2379', 'http://HOST:PORT'],
    ['--listen-client-urls http://localhost', 'needs a port'],
    ['--listen-client-urls=', 'flag -listen-client-urls is empty'],
    ['--listen-peer-urls unix://peers:1', 'peers cannot use the Unix socket'],
    ['--initial-cluster a=http://h:1,b=http://h:1', 'twice'],
    ['--feature-gates Unknown=true', 'invalid value "Unknown=true" for flag -feature-gates'],
    ['--feature-gates InitialCorruptCheck', 'use NAME=true or NAME=false'],
    ['--auto-compaction-mode revision --auto-compaction-retention 1h', 'needs a number of revisions'],
    ['--auto-compaction-retention 1d', 'use a duration such as 30m, or a number of hours'],
    ['--auth-token jwt,priv-key=k', 'jwt needs sign-method'],
    ['--auth-token jwt,sign-method=ES256', 'jwt needs priv-key=FILE or pub-key=FILE'],
    ['--discovery-srv example.org', 'flag -discovery-srv is refused: discovery services and DNS discovery are not supported'],
    ['--proxy on', 'there is no proxy mode'],
  ])('%s is refused with the cause', async (line, cause) => {
    expect(await refusal(line.split(' '))).toContain(cause);
  });

  it('-h and --version win over mistakes in values', async () => {
    expect(await readMemberCommand(['--election-timeout=soon', '-h'], {})).toEqual({ kind: 'help' });
    expect(await readMemberCommand(['--version'], { ETCD_DISCOVERY: 'x' })).toEqual({ kind: 'version' });
  });
});

describe('variables', () => {
  it('stand in for flags, and a flag that wins is reported', async () => {
    const settings = await read(['--name', 'word'], { ETCD_NAME: 'env', ETCD_ELECTION_TIMEOUT: '500', ETCD_DATA_DIR: '' });
    expect(settings).toMatchObject({ name: 'word', dataDirectory: 'word.reknit', limits: { electionTimeout: 500 } });
    expect(settings.variables).toEqual(['ETCD_ELECTION_TIMEOUT']);
    expect(settings.warnings).toEqual(['variable ETCD_NAME: flag -name takes precedence']);
  });

  it('are named when they are wrong or refused', async () => {
    expect(await refusal([], { ETCD_HEARTBEAT_INTERVAL: 'x' })).toContain('"x" for variable ETCD_HEARTBEAT_INTERVAL');
    expect(await refusal([], { ETCD_DISCOVERY: 'https://d' })).toContain('variable ETCD_DISCOVERY is refused');
  });

  it('a duration as the retention only causes a warning in the mode revision', async () => {
    const settings = await read([], { ETCD_AUTO_COMPACTION_MODE: 'revision', ETCD_AUTO_COMPACTION_RETENTION: '1h' });
    expect(settings).toMatchObject({ compaction: undefined, warnings: [expect.stringContaining('nothing is compacted')] });
  });

  it('that are unknown or have no effect are reported without their values', async () => {
    const { warnings } = await read([], {
      ETCD_ROOT_PASSWORD: 'hunter2',
      ETCD_MAX_WALS: '3',
      ETCD_CONFIG: '/etc/x',
      PATH: '/bin',
    });
    expect(warnings.map((warning) => warning.split(':')[0]).sort()).toEqual([
      'variable ETCD_CONFIG',
      'variable ETCD_MAX_WALS',
      'variable ETCD_ROOT_PASSWORD',
    ]);
    expect(warnings.join()).not.toContain('hunter2');
  });

  it('that images use for their own purposes do no harm', async () => {
    const settings = await read([], { ETCD_VERSION: '3.6.4', ETCD_JSON: '/etc/etcd.json', ETCD_PROTOCOL: 'https' });
    expect(settings.warnings).toHaveLength(3);
    expect(settings.membership.protocol).toBeUndefined();
    expect((await read([], { ETCD_PROTOCOL: 'zab' })).membership.protocol).toBe('zab');
  });
});

describe('settings', () => {
  it('need --insecure only for data or peers beyond loopback without TLS', async () => {
    for (const flag of ['listen-client-urls', 'listen-client-http-urls', 'listen-peer-urls']) {
      expect(await refusal([`--${flag}=http://10.0.0.1:1`])).toContain('beyond loopback without TLS');
      expect(await refusal([`--${flag}=http://10.0.0.1:1`], { ETCD_INSECURE: 'true' })).toBe('accepted');
      expect(await refusal([`--${flag}=https://10.0.0.1:1,http://127.0.0.1:2`])).toBe('accepted');
    }
    expect(await refusal(['--listen-metrics-urls=http://0.0.0.0:2381', '--listen-client-urls=unix:///run/a'])).toBe('accepted');
  });

  it('warn of an advertised address that means every address', async () => {
    expect((await read(['--listen-client-urls=https://0.0.0.0:1'])).warnings).toEqual([
      expect.stringContaining('0.0.0.0:1 means'),
    ]);
    expect((await read(['--advertise-client-urls=https://[::]:1'])).warnings).toHaveLength(1);
    expect((await read(['--listen-client-urls=https://0.0.0.0:1', '--advertise-client-urls=https://a:1'])).warnings).toEqual([]);
  });

  it('take the main spelling before the experimental one', async () => {
    const [main, older] = ['--watch-progress-notify-interval=5s', '--experimental-watch-progress-notify-interval=1ms'];
    expect((await read([older])).limits.watchProgressInterval).toBe(100);
    expect(await read([main, older])).toMatchObject({ limits: { watchProgressInterval: 5000 }, warnings: [expect.any(String)] });
  });

  it.each([
    ['--auto-compaction-retention=2', { mode: 'periodic', retention: 7_200_000 }],
    ['--auto-compaction-retention=5m', { mode: 'periodic', retention: 300_000 }],
    ['--auto-compaction-retention=1000 --auto-compaction-mode=revision', { mode: 'revision', revisions: 1000 }],
    ['--auto-compaction-mode=revision', undefined],
  ])('read %s', async (line, compaction) => {
    expect((await read(line.split(' '))).compaction).toEqual(compaction);
  });

  it('turn on features by gate, by older flag and by AllAlpha', async () => {
    const checks = async (...words: string[]) => (await read(words)).corruptionChecks;
    expect(await checks()).toEqual({ atStart: false });
    expect(await checks('--experimental-initial-corrupt-check', '--corrupt-check-time=1s')).toEqual({
      atStart: true,
      interval: 1000,
    });
    expect(await checks('--feature-gates=AllAlpha=true,InitialCorruptCheck=false')).toEqual({
      atStart: false,
      compactHashInterval: 60_000,
    });
  });

  it.each(['FastLeaseKeepAlive', 'PriorityRequest'])(
    'accept the gate %s of etcd 3.7, and say that it is ignored',
    async (gate) => {
      expect((await read([`--feature-gates=${gate}=true`])).warnings).toEqual([expect.stringContaining(gate)]);
      expect((await read([`--feature-gates=${gate}=false`])).warnings).toEqual([]);
    },
  );

  it('lower a request size that members cannot replicate, and say so', async () => {
    const { limits, warnings } = await read(['--max-request-bytes=33554432', '--quota-backend-bytes=-1']);
    expect(limits.requestBytesMax).toBe(6 * 1024 * 1024);
    expect(warnings).toEqual([expect.stringContaining('flag -max-request-bytes')]);
  });

  it('warn of an ignored flag unless it asks for what happens anyway', async () => {
    expect((await read(['--pre-vote', '--enable-v2=0', '--logger=zap', '--proxy=off', '--discovery='])).warnings).toEqual([]);
    expect((await read(['--enable-v2', '--name', 'a'])).warnings).toEqual(['flag -enable-v2: only the v3 API is served']);
  });
});
