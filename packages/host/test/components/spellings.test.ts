// Common spellings in reknit.yaml mean the same as the usual ones, and ambiguous ones are refused or warned of.
import { expect, test } from 'vitest';
import { parseReknitFile, type ReadFile } from '../../src/components.js';

const parse = (text: string): ReadFile => parseReknitFile(text, '/srv');
const web = (setting: string): string =>
  `components:\n  web:\n    driver: process\n    ${setting}\n${setting.startsWith('command') ? '' : '    command: a'}`;
const saying = (text: RegExp): unknown =>
  expect.arrayContaining([expect.objectContaining({ text: expect.stringMatching(text) })]);

function expectSame(text: string, usual: string): void {
  expect(parse(usual)).toEqual({ ok: true, file: expect.anything() });
  expect(parse(text)).toEqual(parse(usual));
}

test.each([
  ['stop: { grace: @ }', '90s', ['90 s', '1.5min', '1m 30s', '1 Minute 30 seconds', '90000 msec']],
  ['stop: { grace: @ }', '24h', ['1d', '24 hours']],
  ['stop: { grace: @ }', '0s', ['0']],
  ['stop: @', 'SIGQUIT', ['QUIT', 'quit', 'sigquit', '{ signal: QUIT }']],
  ['log: { maxSize: @ }', '2097152', ['2M', '2m', '2Mi', '2 MiB', '2048k']],
  ['log: { maxSize: @ }', '2000000', ['2MB', '2 mb', '2000KB', '2000000 bytes']],
  ['recover: { mode: @ }', 'passive', ['Passive', 'PASSIVE']],
  ['recover: { ladder: [@, page] }', 'roll-back', ['Rollback']],
  ['recover: { budget: @ }', '3 per 1h', ['3 per hour', '3/h', '3 in 60 min']],
  ['ports: @', '8001', ['"8001"']],
  ['command: @', '["true"]', ['true', '[true]']],
  ['command: @', '[ls, "*.js", "~/a"]', [`ls '*.js' "~/a"`]],
  ['detect: [{ name: a, url: "http://a/", metric: a > @ }]', '2kB for 5m', ['2 KB for 5 min']],
])('in "%s", %s may be written as %j', (setting, usual, others) => {
  for (const other of others) expectSame(web(setting.replace('@', other)), web(setting.replace('@', usual)));
});

test('a switch may be written as yes or off', () => {
  const fleet = (word: string): string => `fleet: { hosts: { a: "127.0.0.1:1" }, secret: s, insecure: ${word} }\nnodes: 1`;
  expectSame(fleet('yes'), fleet('true'));
  expectSame(fleet('Off'), fleet('false'));
});

test('own entries win over merged ones, and earlier merged maps over later ones', () => {
  const shared = 'x-a: &a { cwd: a, command: other, <<: *a }\nx-b: &b { <<: *a }\nx-c: &c { cwd: c, instances: 2 }\n';
  expectSame(shared + web('<<: [*b, *c]'), web('cwd: a\n    instances: 2'));
});

test.each([
  ['', /declares nothing, so it defaults to 3 nodes/],
  ['# later\n{}', /declares nothing, so it defaults to 3 nodes/],
  ['components:', /nothing to run/],
  [web('detect: [{ disk: ., minFree: 10 }]'), /means 10 bytes/],
  [web('detect: [{ metric: rss_bytes > 500m, url: "http://a/" }]'), /means minutes/],
  [web('command: MODE=live node a.js'), /env: \{ MODE/],
  [web('verify: [{ command: [cd, app] }]'), /cwd:/],
  [web('command: node *.js'), /passed on literally/],
  [web('command: node a.js >"my log"'), /passed on literally/],
  [web('cwd: ~/app'), /whole path/],
  [web('log: off'), /a file called "off"/],
  [web('detect: *probes'), /without &probes/],
  [web('cwd: caf\ufffd'), /save the file as UTF-8/],
])('%j is accepted with a warning', (text, warning) => {
  expect(parse(text)).toMatchObject({ ok: true, warnings: saying(warning) });
});

test.each([
  ['stop: { grace: 30 }', /with its unit/],
  ['stop: { grace: 5M }', /with its unit/],
  ['stop: { grace: 1 5s }', /with its unit/],
  ['stop: { grace: 8d }', /7 days at the most/],
  ['log: { maxSize: "1,5MB" }', /such as 10MB/],
  ['cwd:\u00a0app', /no-break space/],
  ['<<: *unknown', /not a map/],
  ['command: [ls, ~]', /in quotes/],
])('%j is refused with the cure', (setting, cure) => {
  expect(parse(web(setting))).toMatchObject({ ok: false, problems: saying(cure) });
});

test.each(['\r', '\r\n'])('lines may end with %j', (end) => {
  expectSame(`# A comment\n${web('cwd: a')}`.replaceAll('\n', end), web('cwd: a'));
});

test('deep nesting that ends all at once does not overflow the stack', () => {
  expect(parse(`${'- '.repeat(100_000)}\na: 1`)).toMatchObject({ problems: saying(/nested deeper/) });
});

test('aliases that stand for too much are refused', () => {
  const text = `x-a: &a ${'a'.repeat(50_000)}\n${web(`command: [${'*a, '.repeat(100)}]`)}`;
  expect(parse(text)).toMatchObject({ ok: false, problems: saying(/aliases that stand for more/) });
});

test('nesting that is too deep is told with its line', () => {
  expect(parse(`\n\na: ${'['.repeat(200)}`)).toMatchObject({ problems: [{ line: 3, text: 'is nested deeper than 100 levels' }] });
});

test.each([
  [web('depends_on: [db]'), /write {2}recover: \{ dependsOn: \[NAME\] \}/],
  [web('dependsOn: [db]'), /write {2}recover: \{ dependsOn/],
  [web('recover: { depends_on: [db] }'), /write {2}dependsOn:/],
  [web('replicas: 2'), /write {2}instances:/],
  [web('healthcheck: { test: a }'), /write {2}detect: \[\{ http/],
  [web('detect: [{ command: a, interval: 1s }]'), /write {2}every:/],
  [web('max_memory_restart: 100M'), /write {2}limits: \{ memory/],
  [web('autorestart: false'), /write {2}restart:/],
  ['services: {}', /write {2}components:/],
  [web('stop: { replicas: 2 }'), /there are signal, grace/],
])('%j is refused with our spelling', (text, hint) => {
  expect(parse(text)).toEqual({ ok: false, problems: saying(hint) });
});

test.each([
  [web('instances\u200b: 2'), { line: 4, column: 14, text: expect.stringContaining('U+200B') }],
  [web('stop: { grace: 1\u00ads }'), { line: 4, column: 21, text: expect.stringContaining('U+00AD') }],
  [web('\ufeffcwd: a'), { line: 4, column: 5, text: expect.stringContaining('U+FEFF') }],
])('the invisible character in %j is named', (text, problem) => {
  expect(parse(text)).toEqual({ ok: false, problems: expect.arrayContaining([expect.objectContaining(problem)]) });
});

test('an invisible character in a line without a mistake is not reported', () => {
  expect(parse(web('env: { A: "a\u200db" }'))).toMatchObject({ ok: true });
  expect(parse(`${web('env: { A: "a\u200db" }')}\n    instances: 0`)).toMatchObject({ problems: [{ line: 6 }] });
});
