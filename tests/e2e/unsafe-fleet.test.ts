// A fleet keeps the unsafe settings that an older version has deployed, until they are mended.
import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { expect, test } from 'vitest';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { isRoot } from '../support/postgres-servers.js';
import { COMMAND_PACE, expectFailure, useBench } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { RELEASES } from '../support/releases.js';

const OLD = releasedLauncher(RELEASES['0.7.0']);
const QUICK = 'verify: [{ soak: 100ms }], rollout: { pause: 100ms }';
const APPLY = ['apply', '-f', 'reknit.yaml', '--fleet'];

test.runIf(isRoot && OLD !== undefined)(
  'they start, scale and roll back, but no change keeps them',
  { timeout: 400_000 },
  async () => {
    const [fleet, port] = [useBench(new Fleet()), await freePortBlock()];
    chmodSync(fleet.directory, 0o755);
    const section = { ...fleet.section(['a', 'b', 'c'], port + 3), store: `127.0.0.1:${port}`, remoteCommands: true };
    const declare = (ofCache: string, secret: string): void =>
      fleet.write(
        'reknit.yaml',
        `fleet: ${JSON.stringify(section)}
components:
  cache: { driver: redis, hosts: [a, b], ports: ${port + 5}, data: "var/\${subject}", ${QUICK}, ${ofCache} }
  web: { command: sleep 1000, hosts: [a], ${QUICK}, env: { SESSION_SECRET: ${secret} } }
`,
      );
    const must = async (...words: readonly string[]): Promise<string> => {
      const { code, output, errors } = await fleet.on('a', ...words);
      expect(code, output + errors).toBe(0);
      return output;
    };
    const healthy = () =>
      expect.poll(async () => (await fleet.on('a', 'status')).code, { ...COMMAND_PACE, timeout: 90_000 }).toBe(0);
    const listed = async (): Promise<readonly string[]> => {
      const { unsafe = [] } = JSON.parse((await fleet.on('a', 'status', '--json')).output);
      return unsafe.map(({ text }: { text: string }) => /components\.(\S+)/.exec(text)![1]);
    };
    const restart = async (host: string): Promise<void> => {
      expect(await fleet.upOf(host).kill('SIGINT')).toMatchObject({ code: 0 });
      await fleet.startHost(host);
    };
    const ping = (): string => `${execFileSync('redis-cli', ['-p', `${port + 5}`, 'ping'])}`;

    declare('', '!k7Qw2');
    await fleet.startStore(port);
    await fleet.startHosts(['a', 'b'], OLD);
    await fleet.upOf('a').said(/primary/);
    await fleet.startHost('c');
    for (const host of ['b', 'a']) await restart(host);
    await healthy();
    expect(await listed()).toEqual(['web.env.SESSION_SECRET', 'cache.env.REDIS_PASSWORD', 'cache.user']);
    await must(...APPLY);
    await must('scale', 'web', '2', '--fleet');

    declare('settings: { maxmemory: 64mb }', '!k7Qw2');
    expectFailure(await fleet.on('c', ...APPLY), 2, /cache\.env\.REDIS_PASSWORD is not set/);
    fleet.environment = { NOTIFY_SOCKET: fleet.path('notify') };
    await restart('b');
    fleet.environment = {};
    await healthy();

    declare('user: nobody, env: { REDIS_PASSWORD: a-long-password }', '"!k7Qw2"');
    await must(...APPLY);
    expect([ping(), await listed()]).toEqual([expect.stringContaining('NOAUTH'), []]);
    await must('rollback', '--fleet');
    expect([ping(), await listed()]).toEqual(['PONG\n', ['cache.env.REDIS_PASSWORD', 'cache.user']]);
    expect((await fleet.upOf('b').kill('SIGINT')).errors).toContain('what was deployed before is started instead');
  },
);
