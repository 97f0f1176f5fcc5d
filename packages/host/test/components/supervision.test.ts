// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in the file
// Hooks, reload, user, env files, limits, restart and the digest, as reknit.yaml declares them.
import type { ProcessComponent } from '@reknit/kinds';
import { describe, expect, it } from 'vitest';
import { parseDeclaration } from '../../src/agent/agent-config.js';
import { parseReknitFile } from '../../src/components.js';

const file = (lines: readonly string[]): string =>
  ['components:', '  web:', ...['driver: process', 'command: a', ...lines].map((line) => `    ${line}`)].join('\n');

function componentIn(text: string, directory = '/srv'): ProcessComponent {
  const read = parseReknitFile(text, directory);
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  return read.file.components[0]!;
}

const web = (...lines: readonly string[]): ProcessComponent => componentIn(file(lines));

describe('a component', () => {
  it('that declares none of these has the fields that older versions wrote, and no others', () => {
    const component = web('hooks: {}', 'limits: {}', 'envFile: []', 'oneShot: false');
    expect(Object.keys(component).join(' ')).toBe(
      'driver name instances command cwd env ports stop log config detect verify policy',
    );
    expect(component.policy).toStrictEqual({ mode: 'active', dependsOn: [], maxConcurrent: 1, group: 'web' });
  });

  it('has its commands in the order of the ladder, and reaches the agent as JSON', () => {
    const component = web(
      'reload: a -s reload',
      'check: a -t',
      'hooks: { beforeStart: { run: [b, "${subject}"], timeout: 2m } }',
      'envFile: [.env, /etc/a.env]',
      'user: 1000',
      'recover: { ladder: [{ run: first }, reload, [{ run: second now, timeout: 1s }, restart], page] }',
    );
    expect(component).toMatchObject({
      user: '1000',
      envFiles: ['/srv/.env', '/etc/a.env'],
      reload: { command: ['a', '-s', 'reload'], timeoutMs: 30_000 },
      hooks: { check: { command: ['a', '-t'] }, 'before-start': { command: ['b', '${subject}'], timeoutMs: 120_000 } },
      runs: [{ command: ['first'] }, { command: ['second', 'now'], timeoutMs: 1000 }],
      policy: { ladder: [['run'], ['reload'], ['run', 'restart'], ['page']] },
    });
    const sent = (fields: object) => parseDeclaration({ components: [{ ...component, ...fields }], pages: [] }).components[0];
    expect(JSON.stringify(sent({ future: 1 }))).toBe(JSON.stringify({ ...component, future: 1 }));
    expect(() => sent({ runs: ['first'] })).toThrow('components[0].runs[0] is not an object');
  });

  it.each([
    ['reload: hup', { reload: { signal: 'SIGHUP' } }],
    ['reload: { signal: USR2 }', { reload: { signal: 'SIGUSR2' } }],
    ['limits: { cpu: 50% }', { limits: { cpu: 0.5 } }],
    ['limits: { cpu: 1500m }', { limits: { cpu: 1.5 } }],
    ['limits: { cpu: "2", memory: 1g, files: "64" }', { limits: { cpu: 2, memoryBytes: 2 ** 30, files: 64 } }],
    ['restart: no', { policy: { restart: 'never' } }],
    ['restart: On-Failure', { policy: { restart: 'on-failure' } }],
    ['oneShot: yes', { policy: { oneShot: true } }],
  ])('reads %s', (line, expected) => {
    expect(web(line)).toMatchObject(expected);
  });

  it.each([
    [['reload: SIGKILL'], 'expected a signal (SIGHUP'],
    [['reload: 1'], 'expected a signal (SIGHUP'],
    [['check: a | b'], 'only a shell understands'],
    [['check: a ${port}'], 'has no ports'],
    [['user: www:www'], 'a group goes into  group:'],
    [['limits: { memory: 512 }'], 'such as 512MB'],
    [['limits: { cpu: "0,5" }'], '0.5, 50% and 500m'],
    [['oneShot: true', 'restart: always'], 'would never be finished'],
    [['recover: { ladder: [reload, page] }'], 'add  reload: SIGHUP'],
    [['recover: { ladder: [run, page] }'], '{ run: ['],
  ])('refuses %j, and says what to write', (lines, cure) => {
    expect(parseReknitFile(file(lines), '/srv')).toMatchObject({ problems: [{ text: expect.stringContaining(cure) }] });
  });
});

describe('the digest of a component in a fleet', () => {
  const FLEET = 'fleet: { hosts: { a: "127.0.0.1:1", b: "127.0.0.1:2" }, secret: s, store: "127.0.0.1:3" }';
  const LINES = ['ports: 8001', 'cwd: v1', 'env: { A: "1", B: secret }', 'envFile: .env', 'log: a.log'];
  const digestOf = (lines: readonly string[], directory?: string): string | undefined =>
    componentIn(`x-env: &env { B: secret }\n${FLEET}\n${file(lines)}`, directory).policy.digest;
  const digest = digestOf(LINES);

  it('depends neither on the place of the file, nor on its layout, nor on the number of instances', () => {
    expect(digest).toMatch(/^[0-9a-f]{16}$/);
    expect(digestOf(LINES, '/etc/reknit')).toBe(digest);
    expect(digestOf(['instances: 5 # more', ...LINES.with(2, 'env: { <<: *env, A: 1 }').toReversed()])).toBe(digest);
  });

  it('changes with a directory or a value of the environment', () => {
    expect(digestOf(LINES.with(1, 'cwd: v2'))).not.toBe(digest);
    expect(digestOf(LINES.with(2, 'env: { A: "1", B: other }'))).not.toBe(digest);
  });

  it('is not tried of a component that contains itself', () => {
    expect(parseReknitFile(`${FLEET}\n${file(['env: &a { A: *a }'])}`, '/srv').ok).toBe(false);
  });
});
