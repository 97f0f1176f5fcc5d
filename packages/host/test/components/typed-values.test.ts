// A value of reknit.yaml that YAML or the lack of a shell would change is pointed out, and keeps the meaning that it had.
import { withChangedHosts, withHost, withSectionsOf } from '@reknit/config/read';
import { expect, test } from 'vitest';
import { parseReknitFile } from '../../src/components.js';

const web = (setting: string): string => `components:\n  web:\n    command: a\n    ${setting}\n`;
const db = (setting: string): string => `components:\n  db:\n    driver: postgres\n    data: db\n    ${setting}\n`;
const variable = (value: string): string => web(`env:\n      PASSWORD: ${value}`);
const setting = (line: string): string => db(`settings:\n      ${line}`);

function read(text: string): { readonly json: string; readonly warnings: readonly { text: string; stored?: string }[] } {
  const parsed = parseReknitFile(text, '/srv');
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return { json: JSON.stringify(parsed.file), warnings: parsed.warnings ?? [] };
}

/** The part of the declaration by which a deployment that has the value is recognised must really be in it. */
function expectMisread(text: string, cause: RegExp): void {
  const { json, warnings } = read(text);
  expect(warnings).toEqual([expect.objectContaining({ text: expect.stringMatching(cause), stored: expect.any(String) })]);
  expect(json).toContain(warnings[0]!.stored);
  expect(warnings[0]!.text).not.toContain('k7Qw2');
}

test.each([
  [variable('!k7Qw2'), /for a tag/],
  [variable('!!k7Qw2'), /for a tag/],
  [variable('!k7Qw2 more'), /for a tag/],
  [variable('! more'), /for a tag/],
  [variable('&k7Qw2'), /for an anchor/],
  [variable('#k7Qw2'), /for a comment/],
  [variable(''), /has no value/],
  [web('env: { PASSWORD: &k7Qw2 }'), /for an anchor/],
  [`x-env: &env { PASSWORD: !k7Qw2 }\n${web('env: { <<: *env }')}`, /for a tag/],
  [web('detect: [{ http: "http://a/", headers: { Token: !k7Qw2 } }]'), /for a tag/],
  [setting('app.key: !k7Qw2'), /for a tag/],
  [setting('log_file_mode: 0440'), /the number 440/],
  [setting('app.id: 12345678901234567891'), /the number 12345678901234567000/],
  ['components:\n  web:\n    command: ! grep a b', /for a tag/],
  ['components:\n  web:\n    command: [login, !k7Qw2 ]', /for a tag/],
  [web('user: &app'), /for an anchor/],
  [web('cwd: ~'), /no value/],
  [db('backup: //nas/backups'), /a share/],
])('%j is misread', expectMisread);

test.each([
  [setting('app.version: 1.10'), /the number 1.1:/],
  [setting('max_connections: 0x40'), /the number 64:/],
  [setting('max_connections: 1e3'), /the number 1000:/],
  [setting('log_file_mode: 0o440'), /the number 288:/],
  [setting('ssl_key_file: ~/key.pem'), /whole path/],
  [setting('log_directory: $HOME/log'), /whole path/],
  [web('env: !override { A: b }'), /for a tag/],
  [web('env: { 007: a }'), /the key 007, which is read as 7/],
  [web('log: /home/$USER/log'), /variable of the shell/],
])('%j gets a warning', (text, cause) => {
  const { warnings } = read(text);
  expect(warnings).toEqual([expect.objectContaining({ text: expect.stringMatching(cause) })]);
  expect(warnings[0]).not.toHaveProperty('stored');
});

test.each([
  '0440',
  '1.10',
  '1e3',
  '0x1F',
  '+1',
  '12345678901234567891',
  '.inf',
  'True',
  'no',
  'null',
  '~',
  'a!b&c#d',
  '2027-01-04',
])('the variable %s arrives as it is typed', (value) => {
  expect(read(variable(value))).toEqual({ json: expect.stringContaining(`"PASSWORD":"${value}"`), warnings: [] });
});

test.each([
  variable('"!k7Qw2"'),
  variable('!!str 0440'),
  web('env:\n      COLOUR: # none yet'),
  variable('""'),
  web('env: { A: &same , B: *same }'),
  setting('log_file_mode: "0440"'),
  setting('random_page_cost: 4.0'),
  setting('dynamic_library_path: $libdir/more'),
  web('log: ./~/log'),
  web('log: ./$HOME/log'),
  web(`log: logs/\${subject}-12:00.log`),
  db('backup: s3://bucket/db'),
])('%j gets no warning', (text) => {
  expect(read(text).warnings).toEqual([]);
});

const PATH_FIELDS: readonly string[] = [
  ...['cwd: @', 'log: @', 'log: { file: @ }', 'envFile: @', 'config: [@]', 'detect: [{ log: a, file: @ }]'].map(web),
  ...['detect: [{ disk: @, minFree: 5% }]', 'verify: [{ command: a, cwd: @ }]'].map(web),
  ...['bin: @', 'backup: @', 'backup: { to: b, keyFile: @ }', 'backup: { to: b, scratch: @ }'].map(db),
  ...['postgres', 'redis'].map((driver) => `components: { db: { driver: ${driver}, data: @ } }`),
  ...['data: @', 'tls: @', 'backup: @', 'pages: [{ webhook: { file: @ } }]'].map((line) => `cluster: { nodes: 1 }\n${line}`),
];

test.each(PATH_FIELDS)('the path in %j is misread if it needs a shell or another machine', (text) => {
  const expectPath = (path: string, cause: RegExp): void => expectMisread(text.replace('@', path), cause);
  for (const path of ['~/x', '"~/x/"', '~ann/x']) expectPath(path, /a home directory/);
  for (const path of ['$HOME/x', '$(pwd)/x', '"%h/x"', '"%APPDATA%/x"']) expectPath(path, /a variable/);
  for (const path of ['ann@nas:/x', 'ann@10.0.0.1:x']) expectPath(path, /another machine/);
  expectPath('D:\\x', /Windows/);
});

test('a path with a variable that is not replaced there is misread', () => {
  expectMisread(db(`backup: { to: b, keyFile: "\${HOME}/key" }`), /is not replaced/);
});

test('the commands that edit the file keep its numbers as they are typed', () => {
  const numbers = 'env: { A: 0440, B: 1.10, C: 12345678901234567891, D: 1e3, E: 0x1F, F: +1 }';
  const text = `fleet: { hosts: { a: "10.0.0.1:1" } }\n${web(numbers)}`;
  expect(withHost(text, { name: 'b', address: '10.0.0.2:1' })).toContain(numbers);
  expect(withChangedHosts(text, { b: '10.0.0.2:1' })).toContain(numbers);
  expect(withSectionsOf('cluster: {}', { source: text, paths: [['components']] })).toContain(numbers);
});
