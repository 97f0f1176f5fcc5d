import { describe, expect, it } from 'vitest';
import { parseReknitFile } from '../../src/components.js';

const read = (text: string) => parseReknitFile(text, '/srv');
const problems = (text: string): readonly string[] => {
  const result = read(text);
  return result.ok ? [] : result.problems.map(({ line, text: what }) => `${line}: ${what}`);
};

describe('pages: in reknit.yaml', () => {
  it('takes webhooks and commands, beside nodes or components', () => {
    const file = read('pages:\n  - webhook: https://pager.example/x\n  - command: [/usr/local/bin/page, on-call]\n');
    expect(file).toMatchObject({
      ok: true,
      file: { pages: [{ webhook: 'https://pager.example/x' }, { command: ['/usr/local/bin/page', 'on-call'] }] },
    });
    expect(read('components:\n  web: { driver: process, command: node server.js }\npages: []\n')).toMatchObject({ ok: true });
  });

  it.each([
    ['pages:\n  - webhook: pager.example\n', 2, /expected a URL, http:\/\/ or https:\/\//],
    ['pages:\n  - command: page on-call\n', 2, /expected a program and its arguments/],
    ['pages:\n  - command: []\n', 2, /expected a program and its arguments/],
    ['pages:\n  - mail: ada@example.org\n', 2, /did you mean "email"/],
    ['pages:\n  - { webhook: "http://a/", command: [b] }\n', 2, /cannot be combined with webhook/],
    ['pages:\n  - { webhook: "http://a/", format: slak }\n', 2, /slack/],
    ['pages:\n  - { webhook: "http://a/", format: pagerduty }\n', 2, /needs the integration key/],
    ['pages:\n  - { webhook: "http://a/", format: wecom, secret: x }\n', 2, /used only by the formats/],
    ['pages:\n  - { webhook: "http://a/", format: telegram }\n', 2, /needs the chat/],
    ['pages:\n  - { webhook: "http://a/", chat: 1 }\n', 2, /needs {2}format: telegram/],
    ['pages:\n  - { webhook: "http://a/", severities: [warn] }\n', 2, /critical, warning/],
    ['pages:\n  - { webhook: "http://a/", severities: [] }\n', 2, /is empty/],
    ['components: { shop: { command: x } }\npages:\n  - { command: [a], components: shp }\n', 3, /did you mean "shop"/],
    ['components: { web: { command: x } }\npages:\n  - { command: [a], components: [web-1] }\n', 3, /expected web$/],
    ['pages:\n  - { command: [a], components: [web] }\n', 2, /which has none/],
    ['pages:\n  - email: a@example.org, b@example.org\n', 2, /write several as \[a, b\]/],
    ['pages:\n  - { email: a@example.org, smtp: "mail.example.org:587" }\n', 2, /expected smtp:\/\/HOST:PORT/],
    ['pages:\n  - { email: a@example.org, smtp: "smtp://a:hidden@mail" }\n', 2, /^(?!.*hidden).*has a login/],
    ['pages:\n  - { email: a@example.org, user: a }\n', 2, /needs its password/],
    ['pages:\n  - { email: a@example.org, user: a, password: b, insecure: true }\n', 2, /password unencrypted/],
    ['pages:\n  - email: root\n', 2, /write root@localhost/],
    ['pages:\n  - { email: a@example.org, from: "R <r@example.org>" }\n', 2, /without a name$/],
    ['pages:\n  - email: a@example.org\n    user: a\n    password: !k7Qw2\n', 4, /in quotes/],
    ['pages: yes\n', 1, /expected a list of webhooks and commands/],
  ])('refuses %j, and says where and what it should be', (text, line, what) => {
    expect(problems(text).join('\n')).toMatch(what);
    expect(problems(text)[0]).toMatch(new RegExp(`^${line}:`));
  });
});

describe('warnings about pages:', () => {
  const warningsFor = (...entries: readonly string[]): string => {
    const result = read(`components: { web: { command: x } }\npages: [${entries.map((each) => `{ ${each} }`).join(', ')}]`);
    expect(result.ok).toBe(true);
    return (result.warnings ?? []).map(({ text }) => text).join('\n');
  };

  it('name the format that the address of a known service needs', () => {
    expect(warningsFor('webhook: "https://ntfy.sh/ops"')).toContain('add  format: ntfy');
    expect(warningsFor('webhook: "https://ntfy.sh/ops", format: ntfy')).toBe('');
    expect(warningsFor('webhook: "https://ntfy.sh/ops?template=yes"')).toBe('');
  });

  it('name a channel that would get a page twice', () => {
    const hook = 'webhook: "http://a/x"';
    expect(warningsFor(hook, 'command: [a]', hook)).toMatch(/repeats pages\[0\]/);
    expect(warningsFor(hook, `${hook}, severities: [critical]`)).toContain('repeats pages[0]');
    expect(warningsFor(`${hook}, severities: [warning]`, `${hook}, severities: [critical]`)).toBe('');
    expect(warningsFor(hook, 'webhook: "http://a/y"')).toBe('');
  });
});

describe('secrets and heartbeats in pages:', () => {
  it('come from variables and from files beside reknit.yaml', () => {
    const text = `pages:
  - webhook: { env: PAGER_URL }
    headers: { X-Team: 7, Authorization: { file: token, prefix: "Bearer " } }
  - heartbeat: https://switch.example/x
`;
    expect(parseReknitFile(text, '/etc/shop')).toMatchObject({
      file: {
        pages: [
          {
            webhook: { env: 'PAGER_URL' },
            headers: { 'X-Team': '7', Authorization: { file: '/etc/shop/token', prefix: 'Bearer ' } },
          },
          { heartbeat: 'https://switch.example/x', everyMs: 60_000 },
        ],
      },
    });
  });

  it.each([
    ['https://a/hidden', /is not a list/],
    ['[https://a/hidden]', /is not a map/],
    ['[{ webhook: a/hidden }]', /expected a URL/],
    ['[{ webhook: "http://a b/hidden" }]', /expected a URL/],
    ['[{ webhook: { env: "https://a/hidden" } }]', /the name of a variable/],
    ['[{ webhook: { file: "https://a/hidden" } }]', /the path of a file/],
    ['[{ webhook: "http://a/", headers: "A: hidden" }]', /is not a map/],
    ['[{ webhook: "http://a/", headers: { "A: hidden": b } }]', /not a valid header name/],
    ['[{ webhook: "http://a/", headers: { A: "hidden\\n" } }]', /printable ASCII/],
    ['[{ webhook: "http://a/", headers: { A: hidden, a: hidden } }]', /appears twice/],
    ['[{ webhook: "http://a/", headers: { Content-Length: hidden } }]', /set by Reknit/],
    ['[{ heartbeat: "http://a/hidden", every: 10ms }]', /at least 1/],
    ['[{ webhook: "http://a/", headers: { A: "hidden $TOKEN" } }]', /not replaced here/],
  ])('%s is reported without its secret', (pages, message) => {
    const result = read(`cluster: {}\npages: ${pages}`);
    const told = JSON.stringify(result.ok ? result.warnings : result.problems);
    expect(told).toMatch(message);
    expect(told).not.toContain('hidden');
  });
});
