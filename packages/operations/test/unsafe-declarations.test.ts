// Which declarations a start refuses as unsafe, and which it only lists because they are deployed.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { keepDeployed, type UnsafeSetting, unsafeSettingsIn } from '../src/cluster/checks/unsafe-declarations.js';
import { writeAgentConfig } from '../src/cluster/layout/agent-config.js';
import { readSettings } from '../src/cluster/layout/settings.js';
import { judgeStart } from '../src/cluster/start/judge-start.js';
import { planUp } from '../src/cluster/start/plan-up.js';

const PASSWORD = 'cache.env.REDIS_PASSWORD';
const USER = `user: ${userInfo().username}`;
const FLEET = 'fleet: { hosts: { a: "127.0.0.1:1" }, secret: secret }\ncluster: { nodes: 1 }\n';

const cache = (...fields: readonly string[]): string => `  cache: { ${['driver: redis, data: cache', ...fields].join(', ')} }\n`;
const web = (value: string, command = 'serve'): string => `  web: { command: ${command}, env: { SESSION_SECRET: ${value} } }\n`;
const fieldsOf = (all: readonly UnsafeSetting[]): readonly string[] => all.map(({ text }) => /components\.(\S+)/.exec(text)![1]!);

function machine(top: string = '') {
  const folder = mkdtempSync(join(tmpdir(), 'reknit-unsafe-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [data, path] = [join(folder, 'data'), join(folder, 'reknit.yaml')];
  const read = async (components: string) => {
    writeFileSync(path, `${top}components:\n${components}`);
    const settings = await readSettings(path, '');
    return { settings, plan: planUp(settings.file, { data, ...(top !== '' && { host: 'a' }) }) };
  };
  return {
    folder,
    listed: () => fieldsOf(unsafeSettingsIn(data)),
    async refused(components: string): Promise<readonly string[]> {
      const { settings, plan } = await read(components);
      const judged = await judgeStart(settings, plan);
      keepDeployed(path, data, judged);
      return fieldsOf(judged.refused);
    },
    /** Deploys them unchecked, as an older version did. */
    async deploy(components: string, instances?: number): Promise<void> {
      const { plan } = await read(components);
      const scaled = plan.components.map((each) => ({ ...each, instances: instances ?? each.instances }));
      writeAgentConfig(data, plan.layout, { components: scaled, host: plan.host });
    },
  };
}

test('a new Redis needs a password, or an empty one in the file itself', async () => {
  const { folder, refused } = machine();
  expect(await refused(cache(USER))).toEqual([PASSWORD]);
  expect(await refused(cache(USER, 'env: { REDIS_PASSWORD: }'))).toEqual([PASSWORD]);
  expect(await refused(cache(USER, 'env: { REDIS_PASSWORD: "" }'))).toEqual([]);
  for (const [line, fields] of [
    ['OTHER=a', [PASSWORD]],
    ['REDIS_PASSWORD=', [PASSWORD]],
    ['REDIS_PASSWORD=a-password', []],
  ] as const) {
    writeFileSync(join(folder, 'cache.env'), `${line}\n`);
    expect(await refused(cache(USER, 'envFile: cache.env'))).toEqual(fields);
  }
});

test('a new Redis needs a user only under a root agent', async () => {
  const fields = process.getuid?.() === 0 ? ['cache.user'] : [];
  expect(await machine().refused(cache('env: { REDIS_PASSWORD: a-password }'))).toEqual(fields);
});

test.each([
  ['a single machine', ''],
  ['a fleet', FLEET],
])('%s keeps and lists what is deployed, and refuses it once its component changes', async (_, top) => {
  const { deploy, refused, listed } = machine(top);
  const SECRET = 'web.env.SESSION_SECRET';
  const deployed = cache(USER) + web('!k7Qw2');
  expect(await refused(deployed)).toEqual([SECRET, PASSWORD]);
  await deploy(deployed);
  expect(await refused(deployed)).toEqual([]);
  expect(listed()).toEqual([SECRET, PASSWORD]);
  expect(await refused(cache(USER) + web('!k7Qw2', 'other'))).toEqual([SECRET]);
  expect(await refused(cache(USER, 'settings: { maxmemory: 1gb }') + web('!k7Qw2'))).toEqual([PASSWORD]);
  expect(await refused(cache(USER) + web('"!k7Qw2"'))).toEqual([]);
  expect(listed()).toEqual([PASSWORD]);
});

test('a scaled component counts as unchanged', async () => {
  const { deploy, refused } = machine();
  await deploy(web('!k7Qw2'), 3);
  expect(await refused(web('!k7Qw2'))).toEqual([]);
});

test('a password that has gone from the env file of a deployed Redis is refused', async () => {
  const { folder, deploy, refused } = machine();
  const declared = cache(USER, 'envFile: cache.env');
  writeFileSync(join(folder, 'cache.env'), 'OTHER=a\n');
  await deploy(declared);
  expect(await refused(declared)).toEqual([]);
  mkdirSync(join(folder, 'cache'));
  writeFileSync(join(folder, 'cache/reknit.conf'), 'requirepass "a-password"\n');
  expect(await refused(declared)).toEqual([PASSWORD]);
});
