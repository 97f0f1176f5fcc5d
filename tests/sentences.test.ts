// No decision may depend on one of Reknit's own sentences. This finds the sources that search a text for words which a source writes.
// Decide by a code instead; see packages/base/src/codes.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { packageFolders } from '../packages/cli/bin/package-folders.mjs';

const root = join(import.meta.dirname, '..');

/** These hold the texts of older versions, read logs and the output of other programs, or are checkers. */
const EXEMPT =
  /codes\/old-texts|member-refusals|\/causes\/|\/outcomes\/(?:lasting-errors|work-lines)|secrets\.ts|src\/redact|(pgbackrest|scratch-server|backup\/checks|check-files|wal-dump)\.ts|^packages\/(simulator|drill|lab|etcd-api)\//;
/** The words of etcd and of other programs, which Reknit also writes or quotes. */
const FOREIGN: readonly string[] = [
  ...[
    'too many requests',
    'too many operations',
    'too large',
    'larger than max',
    'duplicate key',
    'rpc not supported for learner',
  ],
  ...['space exceeded', 'database space exceeded', 'has been compacted', 'required revision has been compacted'],
  ...['user name', 'user name is empty', 'authentication failed', 'authentication is not enabled', 'permission denied'],
  ...['invalid auth token', 'revision of auth store is old', 'requested lease not found'],
  'No such file or directory',
  ...['in transaction', 'Waiting for'],
  ...['no space left', 'no space left on device', 'output error', 'invalid value', 'bad port', 'Protocol error'],
];
/** Fixed formats: a challenge, the default name of an agent, and the prefix of a member's error. */
const FORMATS: readonly string[] = ['prove the cluster secret over the challenge', 'agent of', 'reknit node'];
/** These only adapt the words of an error to the command that prints it. */
const REWORDED: readonly string[] = ['Choose among', 'TLS handshake failed'];
const ALLOWED: readonly string[] = [...FOREIGN, ...FORMATS, ...REWORDED];

const SEARCH =
  /(?:\.(?:includes|startsWith|endsWith|indexOf)\(\s*|(?:message|reason|text|detail|summary) [!=]== )(['"`])(.+?)\1/g;
const PATTERN = /(?<=[\s([!])(?<!\.replace\()(\/)((?![\s/*])(?:\\.|[^/\n])+)\/[gimsu]*(?=[.,;)])/g;
const WORDS = /[A-Za-z]{2,}(?: [a-z]+)+/g;

function sentencesMatchedIn(files: Readonly<Record<string, string>>): readonly string[] {
  const sources = Object.entries(files).map(([path, text]) => [path, text.replace(/^\s*(\/\/|\/?\*).*/gm, '')] as const);
  const written = sources.flatMap(([, text]) => text.replace(SEARCH, '').match(/(['"`]).*?\1/g) ?? []).join('\n');
  return sources.flatMap(([path, text]) =>
    [...text.matchAll(SEARCH), ...text.matchAll(PATTERN)]
      .flatMap(([, , sought]) => sought!.match(WORDS) ?? [])
      .filter((words) => !ALLOWED.includes(words) && written.includes(words))
      .map((words) => `${path}: ${words}`),
  );
}

test('no source searches a text for words that Reknit itself writes', () => {
  const paths = packageFolders(root)
    .flatMap((home) => readdirSync(join(root, home, 'src'), { recursive: true }).map((file) => `${home}/src/${file}`))
    .filter((path) => path.endsWith('.ts') && !EXEMPT.test(path));
  expect(sentencesMatchedIn(Object.fromEntries(paths.map((path) => [path, readFileSync(join(root, path), 'utf8')])))).toEqual([]);
});

test.each(["why.includes('under way')", 'if (/busy|under way/.test(why))', "error.message === 'under way'"])(
  '%s is found',
  (reader) => {
    expect(sentencesMatchedIn({ writer: "fail('a change is under way')", reader })).toEqual(['reader: under way']);
    expect(sentencesMatchedIn({ reader })).toEqual([]);
  },
);
