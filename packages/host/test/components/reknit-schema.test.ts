// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in the file
// The schema of reknit.yaml that editors use, held to the parser: what one takes the other takes, as far as a schema can tell.
import { readFileSync } from 'node:fs';
import { KINDS } from '@reknit/programs';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { jsonSchemaOf, REFERENCE_FILE, referenceOf } from '../../../../scripts/config-docs.mjs';
import { parseDeclaration } from '../../src/agent/agent-config.js';
import { parseReknitFile, REKNIT_SCHEMA } from '../../src/components.js';

const ajv = new Ajv2020({ allErrors: true, strictTypes: false, formats: { regex: true } });
const fits = ajv.compile(JSON.parse(readFileSync(new URL('../../../cli/schemas/reknit.schema.json', import.meta.url), 'utf8')));
const takes = (text: string): boolean => parseReknitFile(text, '/srv').ok;

const web = (...lines: readonly string[]): string =>
  ['components:', '  web:', '    driver: process', ...lines.map((line) => `    ${line}`)].join('\n');

const FLEET = 'fleet: { name: shop, hosts: { a: "127.0.0.1:1", b: "127.0.0.1:2" }, secret: s, store: ["127.0.0.1:3"] }';

const RIGHT: readonly string[] = [
  '',
  'nodes: 5\nprotocol: zab\ndata: /srv/five\nclientPort: 3379\nportStep: 4\ndashboardPort: 7401',
  'cluster: { nodes: 1 }',
  'tls: { ca: a, cert: b, key: c, crl: d }',
  'backup: /mnt/backup',
  'backup: { to: "s3://a/b", endpoint: "http://c", region: d, envFile: e, keyFile: f, every: 1m, keep: 90d, verifyEvery: 1d }',
  'cluster:\ncomponents:',
  web('command: node server.js'),
  `x-any: 1\n${web('command: a', 'stop: { signal: TERM, grace: 1min 30 s }', 'recover: { budget: 3/hour }')}`,
  web(
    'command: [node, server.js, 8080]',
    'cwd: app',
    'env: { A: b, N: 1, ON: true }',
    'config: [a.json]',
    'instances: 3',
    'ports: 8001',
  ),
  web('command: a', 'instances: 2', 'ports: { from: 1, step: 2, spare: 1 }', 'stop: SIGINT', 'log: a.log'),
  web('command: a', 'ports: [1, 2]', 'stop: { signal: SIGHUP, grace: 1m30s }', 'log: { file: a, maxSize: 1MB, keep: 0 }'),
  web('command: a', 'recover: { mode: passive, ladder: [wait, [fence, restart], page], budget: 3 per 10m, cooldown: 1m }'),
  web('command: a', 'recover: { dependsOn: store, maxConcurrent: 1 }', 'verify: [{ tcp: "a:1", timeout: 1s }, { soak: 10s }]'),
  web(
    'command: a',
    'detect: [{ http: "http://a/", expect: [200, 201-299], body: ok, headers: { A: b }, method: HEAD, name: x }]',
  ),
  web('command: a', 'state: volatile', 'detect: [{ http: "https://a/", failures: 50% over 30s, slow: 1s, tls: { ca: a.pem } }]'),
  web(
    'command: a',
    'detect: [{ metric: "a > 1", url: "https://a/", tls: { insecure: true } }]',
    'verify: [{ http: "https://a/", tls: { serverName: b } }]',
  ),
  'pages: [{ webhook: { env: A }, headers: { B: c, D: { file: e, prefix: f } } }, { heartbeat: { file: g }, every: 5m }]',
  `pages: [{ webhook: "http://a/", resolved: true }, { command: [a], resolved: false }]\n${web('command: a')}`,
  web('command: a', 'detect: [{ grpc: "a:1", service: s, every: 1s, failures: 1 }, { command: [x, y], cwd: b, env: {} }]'),
  web(
    'command: a',
    'detect: [{ metric: "a > 1", url: "http://a/" }, { log: "E", file: f, count: 2, within: 1m }, { disk: /, minFree: 10% }]',
  ),
  `${FLEET}\n${web('command: a', 'hosts: [a, b]', 'whenCutOff: run', 'recover: { ladder: [restart, relocate, page] }')}`,
  'fleet: { hosts: { a: "127.0.0.1:1", b: "127.0.0.2:1" }, secret: s }\ncluster: { nodes: 1, replaceAfter: 1m }',
  web('command: a', 'user: www-data', 'group: 33', 'envFile: [a, b]', 'limits: { memory: 1GB, cpu: 0.5, files: 1024 }'),
  web('command: a', 'restart: on-failure', 'oneShot: true', 'envFile: .env', 'reload: { signal: HUP }', 'check: a -t'),
  web('command: a', 'hooks: { beforeStart: [a, b], afterStop: a, onIncident: { run: a, timeout: 1m } }', 'reload: SIGHUP'),
  web('command: a', 'reload: [a, b]', 'recover: { ladder: [reload, { run: [a] }, [{ run: b, timeout: 1s }, restart], page] }'),
];

const WRONG: readonly string[] = [
  '- a',
  'nodes: 16',
  'tls: { ca: a, cert: b, key: c, crl: [d] }',
  'pages: [{ webhook: { env: A, file: b } }]',
  'pages: [{ command: [a], headers: { B: c } }]',
  'pages: [{ heartbeat: "http://a/", resolved: true }]',
  'backup:',
  'backup: { every: 1h }',
  'backup: { to: a, keep: 7 }',
  'backup: { to: "s3://a", secretKey: b }',
  web('command: a', 'state: lost'),
  web('command: a', 'detect: [{ tcp: "a:1", tls: { insecure: true } }]'),
  web('command: a', 'detect: [{ tcp: "a:1", failures: 50% }]'),
  'protocol: quorum',
  'clientPort: "first"',
  'nodes: 3\ncluster: { nodes: 3 }',
  'cluster: 3',
  'cluster: { node: 3 }',
  'component: {}',
  'components: { Web: { driver: process, command: a } }',
  'components: { web: }',
  'components: { web: {} }',
  'components: { web: { command: a, drivr: redis } }',
  'components: { db: { data: /var/lib/db } }',
  'components: { web: { driver: [process], command: a } }',
  web('command: {}'),
  web('command: []'),
  web('comand: a'),
  web('command: a', 'instances: 0'),
  web('command: a', 'ports: 70000'),
  web('command: a', 'ports: { to: 3 }'),
  web('command: a', 'ports: [1, 1]'),
  web('command: a', 'env: [a]'),
  web('command: a', 'stop: SIGKILL'),
  web('command: a', 'stop: { grace: 5 }'),
  web('command: a', 'log: { size: 3 }'),
  web('command: a', 'detect: { tcp: "a:1" }'),
  web('command: a', 'detect: [{ every: 1s }]'),
  web('command: a', 'detect: [{ tcp: "a:1", log: x }]'),
  web('command: a', 'detect: [{ tcp: "a:1", every: fast }]'),
  web('command: a', 'detect: [{ tcp: "a:1", failures: 0 }]'),
  web('command: a', 'detect: [{ metric: "a > 1" }]'),
  web('command: a', 'detect: [{ http: "http://a/", expect: 600 }]'),
  web('command: a', 'verify: [{ log: x }]'),
  web('command: a', 'recover: { mode: on }'),
  web('command: a', 'recover: { ladder: [] }'),
  web('command: a', 'recover: { ladder: [reboot, page] }'),
  web('command: a', 'recover: { budget: many }'),
  web('command: a', 'recover: { modes: active }'),
  web('command: a', 'recover: { ladder: [run, page] }'),
  web('command: a', 'recover: { ladder: [{ timeout: 1s }, page] }'),
  web('command: a', 'hooks: { afterStart: a }'),
  web('command: a', 'check: { run: a, timeout: 5 }'),
  web('command: a', 'reload: { signal: SIGKILL }'),
  web('command: a', 'reload: true'),
  web('command: a', 'restart: sometimes'),
  web('command: a', 'user: [a]'),
  web('command: a', 'user: -1'),
  web('command: a', 'limits: { cpu: 0 }'),
  web('command: a', 'limits: { files: 3 }'),
  web('command: a', 'limits: { disk: 1GB }'),
  'fleet: {}',
  'fleet: { hosts: { a: "127.0.0.1:1" }, store: "a:1" }',
  'fleet: { hosts: { A: "127.0.0.1:1" }, secret: s, store: "a:1" }',
  `${FLEET}\n${web('command: a', 'whenCutOff: never')}`,
  `${FLEET}\n${web('command: a', 'hosts: []')}`,
];

describe('the schema of reknit.yaml', () => {
  it.each(RIGHT)('takes what the parser takes: %j', (text) => {
    expect(parseReknitFile(text, '/srv')).toMatchObject({ ok: true });
    expect(fits(parse(text)), ajv.errorsText(fits.errors)).toBe(true);
  });

  it.each(WRONG)('refuses what the parser refuses: %j', (text) => {
    expect(takes(text)).toBe(false);
    expect(fits(parse(text))).toBe(false);
  });

  it.each(RIGHT.filter((text) => text.includes('driver')))('gives the same components without  driver: process: %j', (text) => {
    const short = text.replace('    driver: process\n', '');
    const [stated, implied] = [text, short].map((each) => parseReknitFile(each, '/srv'));
    expect(JSON.stringify(implied.file.components)).toBe(JSON.stringify(stated.file.components));
    expect(fits(parse(short)), ajv.errorsText(fits.errors)).toBe(true);
  });

  it('takes the examples of the documents, as the parser does', () => {
    const page = ['reknit-yaml', 'from-pm2', 'monitoring']
      .map((name) => readFileSync(new URL(`../../../../docs/${name}.md`, import.meta.url), 'utf8'))
      .join('');
    const example = readFileSync(new URL('../../../../examples/processes/reknit.yaml', import.meta.url), 'utf8');
    const blocks = [...page.matchAll(/^```yaml\n([\s\S]*?)^```$/gm)].map(([, text]) => text!);
    expect(blocks.length).toBeGreaterThanOrEqual(2);
    for (const text of [...blocks, example]) {
      expect(parseReknitFile(text, '/srv')).toMatchObject({ ok: true });
      expect(fits(parse(text)), ajv.errorsText(fits.errors)).toBe(true);
    }
  });

  it.each(RIGHT)('gives an agent what it accepts unchanged: %j', (text) => {
    const read = parseReknitFile(text, '/srv');
    const sent = JSON.stringify(read.ok && { pages: [], ...read.file });
    expect(JSON.stringify(parseDeclaration(JSON.parse(sent)))).toBe(sent);
  });

  // Agents compare declarations as JSON texts, so another order of keys would restart every program after an upgrade.
  it('gives the components that released versions gave, with their keys in the same order', async () => {
    const lines = RIGHT.map((text) => parseReknitFile(text, '/srv')).flatMap((read) => (read.ok ? read.file.components : []));
    await expect(lines.map((each) => `${JSON.stringify(each)}\n`).join('')).toMatchFileSnapshot('released-components.jsonl');
  });

  it.each(['driver:', 'driver: process, command: a, ports: { from: }'])('warns that it ignores the entry with  %s', (fields) => {
    const read = parseReknitFile(`cluster:\ncomponents: { web: { ${fields} } }`, '/srv');
    expect(read).toMatchObject({
      ok: true,
      warnings: [{ text: expect.stringMatching(/^is empty, so components\.web.* is ignored$/) }],
    });
  });

  it('and the field reference are what `npm run docs` generates', () => {
    const schema = jsonSchemaOf(REKNIT_SCHEMA);
    expect(fits.schema).toEqual(schema);
    expect(readFileSync(REFERENCE_FILE, 'utf8')).toBe(referenceOf(schema));
  });

  it('has no field that the reference lacks, and no probe that it calls required', () => {
    const reference = readFileSync(REFERENCE_FILE, 'utf8');
    const { $defs } = fits.schema as { $defs: Record<string, { properties?: object }> };
    for (const { properties = {} } of Object.values($defs))
      for (const name of Object.keys(properties)) expect(reference).toContain(`| \`${name}\` |`);
    expect(reference).not.toMatch(/probe\.\w+` .*\| required/);
  });

  it.each(['postgres', 'redis'])('leaves the fields of %s to a section of the reference', (driver) => {
    const section = readFileSync(REFERENCE_FILE, 'utf8')
      .split('## ')
      .find((text) => text.startsWith(`driver: ${driver}`));
    expect(section?.match(/(?<=^\| `)\w+(?=`)/gm)).toEqual(Object.keys(KINDS[driver]!.fields));
  });

  it('leaves the fields of another kind to that kind', () => {
    expect(fits(parse('components: { db: { driver: ./db.mjs, dataDir: a, instances: 2 } }'))).toBe(true);
    expect(fits(parse('components: { db: { driver: ./db.mjs, dataDir: a, instances: 0 } }'))).toBe(false);
  });

  it('knows every field that the parser knows', () => {
    const refused = parseReknitFile(web('command: a', 'x: 1', 'recover: { x: 1 }'), '/srv');
    const listed = refused.ok ? [] : refused.problems.map(({ text }) => /there are (.*)$/.exec(text)?.[1]?.split(', ') ?? []);
    const { $defs } = fits.schema as { $defs: { component: { properties: Record<string, { properties?: object }> } } };
    const { properties } = $defs.component;
    expect(listed.map((names) => [...names].sort())).toEqual([
      Object.keys(properties).sort(),
      Object.keys(properties.recover?.properties ?? {}).sort(),
    ]);
  });
});
