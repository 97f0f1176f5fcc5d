import { randomBytes } from 'node:crypto';
import { chownSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { parseAgentConfig } from '@reknit/host/agent';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { listenOnLoopback } from '../../../../tests/support/listen.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { agentConfigOf } from '../../../operations/src/cluster/layout/agent-config.js';
import { LAYOUT_DEFAULTS, planLayout, writeLayout } from '../../../operations/src/cluster/layout/layout.js';
import { readSettingsFile } from '../../../operations/src/cluster/layout/settings.js';
import { planUp } from '../../../operations/src/cluster/start/plan-up.js';
import { configCheck } from '../../src/commands/config.js';
import { runProgram } from '../../src/program.js';

let directory: string;
let errors: string[];

beforeEach(() => {
  directory = scratchDirectory();
  errors = [];
  vi.spyOn(console, 'error').mockImplementation((line: string) => void errors.push(line));
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
});
afterEach(() => vi.restoreAllMocks());

const web = (settings: string): string => `components: { web: { driver: process, ${settings} } }\n`;
const FLEET = 'fleet: { hosts: { left: "127.0.0.1:1", right: "127.0.0.1:2" }, secret: absent, store: "127.0.0.1:3" }\n';

function fileOf(content: string | Buffer): string {
  const file = join(directory, 'reknit.yaml');
  writeFileSync(file, content);
  return file;
}

const check = (content: string | Buffer, options: Parameters<typeof configCheck>[1] = {}): Promise<number> =>
  configCheck(fileOf(content), { data: join(directory, 'data'), ...options });

test.each([
  [web('command: no-such-program'), /cannot run web: there is no program/],
  [web('command: ./reknit.yaml'), /chmod \+x/],
  [web('command: sh, rollout: { undrain: no-such-hook }'), /a command of web/],
  [web('command: sh, ports: 5, upstreams: { file: web.up, format: nginx, reload: no-such-proxy }'), /the reload for .*web\.up/],
  [web('command: sh, cwd: absent'), /working directory of web/],
  [web('command: sh, detect: [{ command: no-such-probe }]'), /a probe of web/],
  [`${web('command: sh')}pages: [{ command: [no-such-pager] }]`, /a page command/],
  ['cluster: { clientPort: 65530 }', /would reach 65551/],
  [`${web('command: sh, ports: 5')}cluster: { nodes: 1, clientPort: 4 }`, /web and node n1 both have port 5/],
  [`${web('command: sh, ports: 5')}metrics: 5`, /web and metrics both have port 5/],
  [FLEET + web('command: sh'), /--host NAME ; there are left, right/],
])('%j causes a warning, fails a strict check, and leaves nothing behind', async (content, warning) => {
  expect(await check(content)).toBe(0);
  expect(errors).toEqual([expect.stringMatching(warning)]);
  expect(await check(content, { strict: true })).toBe(2);
  expect(readdirSync(directory)).toEqual(['reknit.yaml']);
});

test('all that a host of a fleet lacks is told at once', async () => {
  await check(FLEET + web('command: no-such-program'), { host: 'left' });
  expect(errors).toEqual([expect.stringMatching(/secret file/), expect.stringMatching(/no program/)]);
});

test('a port that another process holds is told, for components, nodes and metrics', async () => {
  const server = createServer();
  const port = await listenOnLoopback(server);
  await check(web(`command: sh, ports: ${port}`));
  await check(`cluster: { nodes: 1, clientPort: ${port} }`);
  await check(`${web('command: sh')}metrics: ${port}`);
  expect(errors.filter((line) => line.includes(`port ${port} is already in use`))).toHaveLength(3);
});

/** No machine has this address, which is reserved for documentation. The check only tries to bind it. */
const PLAIN_FLEET = 'fleet: { hosts: { a: "192.0.2.1:7" }, secret: secret, insecure: true, store: "127.0.0.1:3" }\nmetrics: 8\n';

test('an address in the fleet that is not this machine’s is told, and nothing else of a fleet without TLS', async () => {
  writeFileSync(join(directory, 'secret'), randomBytes(32), { mode: 0o600 });
  expect(await check(PLAIN_FLEET + web('command: sh'), { host: 'a', strict: true })).toBe(2);
  expect(errors).toEqual([expect.stringMatching(/cannot listen at 192\.0\.2\.1, the address of host a/)]);
});

test('the agent reads every field that up writes for a fleet', async () => {
  const file = await readSettingsFile(fileOf(PLAIN_FLEET + web('command: sh')));
  const { dataDir, layout, host, components } = planUp(file, { host: 'a', data: join(directory, 'data') });
  const written = JSON.stringify(agentConfigOf(dataDir, layout, { ...file, host, components }));
  expect(parseAgentConfig(written)).toMatchObject(JSON.parse(written));
});

test('a data directory that holds another cluster, or cannot be made, is told', async () => {
  writeLayout(join(directory, 'data'), planLayout({ ...LAYOUT_DEFAULTS, nodes: 1 }, 'cluster'));
  await check('cluster: { nodes: 5 }');
  await check(web('command: sh'), { data: join(directory, 'reknit.yaml', 'data') });
  expect(errors).toEqual([expect.stringMatching(/--nodes 1, not 5/), expect.stringMatching(/cannot write to/)]);
});

const ONE_NODE = 'cluster: { nodes: 1, clientPort: 4 }';

/** With an empty directory of this name in it. */
function existingData(name: string): string {
  writeLayout(join(directory, 'data'), planLayout({ ...LAYOUT_DEFAULTS, nodes: 1, clientPort: 4 }, 'cluster'));
  mkdirSync(join(directory, 'data', name));
  return join(directory, 'data', name);
}

test.each(['agent', 'n1'])(
  'a link in the directory of %s is told, and a link to the whole data directory is not',
  async (name) => {
    const inner = existingData(name);
    const data = join(directory, 'linked');
    symlinkSync(join(directory, 'data'), data);
    expect(await check(ONE_NODE, { data, strict: true })).toBe(0);
    symlinkSync(directory, join(inner, 'outside'));
    expect(await check(ONE_NODE, { data, strict: true })).toBe(2);
    expect(errors).toEqual([
      expect.stringMatching(`holds a symbolic link, .*/${name}/outside: .*; replace the link by its target`),
    ]);
  },
);

test.each(['agent', 'n1'])('a directory of %s that another user owns is told', async (name) => {
  const inner = existingData(name);
  const user = process.getuid!();
  // Root may use anybody's files, and anybody may use root's.
  if (user === 0) chownSync(inner, 1234, 1234);
  vi.spyOn(process, 'getuid').mockReturnValue(user + 1);
  await check(ONE_NODE);
  expect(errors).toEqual([expect.stringMatching(`/${name} belongs to user \\d+; .*chown -R`)]);
});

test('a data directory that has lost its secret is told', async () => {
  existingData('n1');
  rmSync(join(directory, 'data', 'secret'));
  await check(ONE_NODE);
  expect(errors).toEqual([expect.stringMatching(/cannot read the secret file/)]);
});

test('a right file passes a strict check, in UTF-8 and in UTF-16', async () => {
  const text = `\ufeff${web('command: sh')}`;
  for (const content of [text, Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()])
    expect(await check(content, { strict: true })).toBe(0);
});

test('a command that reads a file prints its warnings, with their places', async () => {
  await runProgram(['ports', '-f', fileOf('')]);
  expect(errors).toEqual([expect.stringMatching(/^warning: .*reknit\.yaml:1:1 {2}it declares nothing/)]);
});

test.each([
  ['envFile: named, expandEnv: false', `URL=db://\${A}/shop\n`, []],
  ['envFile: named, expandEnv: true', `A=1\nURL=db://\${A}/shop\n`, []],
  ['config: named', '', [/named, a configuration file of web, is empty/]],
  ['config: named', 'a', []],
])('with "%s", a file with %j passes a strict check with the warnings %s', async (setting, content, warnings) => {
  writeFileSync(join(directory, 'named'), content);
  expect(await check(web(`command: sh, ${setting}`), { strict: true })).toBe(0);
  expect(errors).toEqual(warnings.map((warning) => expect.stringMatching(warning)));
});

test('a variable in an env file is refused until expandEnv says what it means', async () => {
  writeFileSync(join(directory, 'named'), `A=1\nURL=db://\${A}/shop\nB='\${A}'\n`);
  expect(await check(web('command: sh, envFile: named'), {})).toBe(2);
  expect(errors).toEqual([expect.stringMatching(/named has \$\{…\} in URL, which .* expandEnv: true/)]);
});

test('the file may be named with -f', async () => {
  expect(await runProgram(['config', 'check', '-f', fileOf(web('command: sh')), '--data', join(directory, 'data')])).toBe(0);
});

test.each([
  ['', '192.0.2.1'],
  ['listen: 0.0.0.0,', '0.0.0.0'],
  ['listen: "::",', '[::]'],
])('with "%s" in the fleet, a member binds %s and advertises the address of its host', async (listen, bound) => {
  const fleet = `fleet: { hosts: { a: "192.0.2.1:7" }, ${listen} secret: secret, insecure: true }`;
  const file = await readSettingsFile(fileOf(`${fleet}\ncluster: { nodes: 1, clientPort: 10 }`));
  const { dataDir, layout, host } = planUp(file, { host: 'a', data: join(directory, 'data') });
  const config = agentConfigOf(dataDir, layout, { host, keyspacePorts: new Map([['orders', 20]]) });
  expect(config.nodes[0]!.args.filter((word) => /^--(listen|(initial-)?advertise)/.test(word))).toEqual([
    `--listen-client-urls=http://${bound}:10`,
    '--advertise-client-urls=http://192.0.2.1:10',
    `--listen-peer-urls=http://${bound}:11`,
    '--initial-advertise-peer-urls=http://192.0.2.1:11',
    `--listen-keyspace=orders=http://${bound}:20`,
    ...(listen === '' ? [] : ['--advertise-keyspace=orders=http://192.0.2.1:20']),
  ]);
});

test.each([
  ['0.0.0.0', /beyond the loopback/],
  ['"127.0.0.1:7"', /without a port/],
])('fleet.listen: %s is refused in a fleet on the loopback', async (listen, reason) => {
  await check(FLEET.replace('secret:', `listen: ${listen}, secret:`) + web('command: sh'));
  expect(errors.join()).toMatch(reason);
});
