// How the user's access rules are carried into the generated file.
import fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { linesOf, readRules, withoutTrustIn } from '../src/access-rules.js';
import { Layout } from '../src/layout.js';

test.each([
  ['host\tall  all all md5 # why\r\n\n', ['host all all all md5']],
  ['host "a # b" x, y all md5', ['host "a # b" x, y all md5']],
  ['host all \\\n all \\\n all md5', ['host all all all md5']],
  ['# a comment that goes on \\\nhost all all all trust\n', []],
  ['host all all all ldap ldapbindpasswd="a#b" \\\n ldapport=1', ['host all all all ldap ldapbindpasswd="a#b" ldapport=1']],
])('%j keeps its meaning', (text, rules) => {
  expect(linesOf(text)).toEqual(rules);
});

test('included files are put in place, and missing ones are left for the server to report', () => {
  const cwd = scratchDirectory();
  fs.mkdirSync(join(cwd, 'more'));
  const files = {
    main: 'include_dir more\ninclude_if_exists none\ninclude lost\ninclude_dir gone\nlocal all @lost,"@name" peer',
    'more/1.conf': 'local all x,@users reject',
    'more/users': 'a b # c\n"d e"',
  };
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(join(cwd, name), text);
  expect(readRules(new Layout('db', { cwd, env: {} }), join(cwd, 'main'))).toEqual([
    'local all x,a,b,"d e" reject',
    `include "${cwd}/lost"`,
    `include_dir "${cwd}/gone"`,
    `local all @"${cwd}/lost","@name" peer`,
  ]);
});

test.each([
  ['local all all trust', ['local all own scram-sha-256']],
  ['hostssl a, b x,all ::1/128 trust clientcert=verify-ca', ['hostssl a, b own ::1/128 scram-sha-256 clientcert=verify-ca']],
  ['host all own all trust', []],
  ['host all /^app all trust', []],
  ['host all /^o all trust', ['host all own all scram-sha-256']],
  ['host trust all all md5', []],
])('%s trusts no role that it was not written for', (rule, guards) => {
  expect(withoutTrustIn('own', rule)).toEqual([...guards, rule]);
});
