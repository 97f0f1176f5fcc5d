// Generates the reference of `reknit/client` from its declaration files, so the packages must be compiled first.
import { readFileSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { parseSync } from 'rolldown/utils';

export const CLIENT_FILE = new URL('../docs/reference/client-api.md', import.meta.url);
const INDEX = new URL('../packages/client/dist/index.d.ts', import.meta.url);

/** An export goes into the first section that matches the path of its module. */
const SECTIONS = [
  ['Client', /^\.\/(client|options|caller|retries|endpoints|auth-token|metadata|node\/tls)\./],
  ['Values', /values\//],
  ['Keys and transactions', /\/(kv|inputs|compare)\./],
  ['Watches', /\/watch\//],
  ['Leases, locks and elections', /\/(lease|coordination)\//],
  ['Sharded keyspaces', /keyspace\//],
  ['Administration', /\/(configuration|maintenance)\./],
  ['Errors', /errors\./],
  ['Other exports', /./],
];

function parse(file) {
  const text = readFileSync(file, 'utf8');
  const { program, comments } = parseSync(file.pathname, text);
  return { text, statements: program.body, comments };
}

/** Returns the comment above a node as one line, without its example. */
function proseOf({ text, comments }, { start }) {
  const comment = comments.findLast(({ end }) => end <= start);
  if (comment === undefined || text.slice(comment.end, start).trim() !== '') return '';
  const prose = comment.value.replace(/^\s*\*/gm, '').split('@example')[0];
  return oneLine(prose.replace(/@param (\w+)/g, '`$1`:'));
}

const oneLine = (text) => text.replace(/\s+/g, ' ').trim();
const row = (...cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;

function memberRow(source, member) {
  const code = oneLine(source.text.slice(member.start, member.end).replace(/\/\*.*?\*\/|\breadonly (?=\w+\??:)|;$/gs, ''));
  return row(`\`${member.optional ? code.replace(/ \| undefined$/, '') : code}\``, proseOf(source, member));
}

function describe(source, name) {
  const statement = source.statements.find(
    ({ declaration }) => (declaration?.declarations?.[0] ?? declaration)?.id.name === name,
  );
  if (statement === undefined) throw new Error(`The module that exports ${name} does not declare it.`);
  const { start, end, body } = statement.declaration;
  const code = source.text.slice(start, body?.start ?? end).replace(/^declare |\s+$/gm, '');
  const members = body?.body.map((member) => memberRow(source, member)) ?? [];
  return [
    `### ${name}`,
    code === `interface ${name}` ? '' : code.includes('\n') ? `\`\`\`typescript\n${code}\n\`\`\`` : `\`${code}\``,
    proseOf(source, statement),
    members.length === 0 ? '' : ['| member | notes |', '|---|---|', ...members].join('\n'),
  ];
}

export function clientReference() {
  const modules = parse(INDEX).statements.map(({ source, specifiers }) => ({
    path: source.value,
    names: specifiers.map(({ exported }) => exported.name),
  }));
  const own = modules.filter(({ path }) => path.startsWith('.'));
  const messages = modules.filter((module) => !own.includes(module)).flatMap(({ names }) => names);
  const sections = SECTIONS.flatMap(([title, pattern]) => {
    const rank = ({ path }) => pattern.source.indexOf(/([\w-]+)\.js$/.exec(path)[1]);
    const matching = own.filter(({ path }) => SECTIONS.find(([, each]) => each.test(path))[0] === title);
    const entries = matching
      .toSorted((left, right) => rank(left) - rank(right))
      .flatMap(({ path, names }) => {
        const source = parse(new URL(path.replace(/\.js$/, '.d.ts'), INDEX));
        return names.flatMap((name) => describe(source, name));
      });
    return [`## ${title}`, ...entries.filter((part) => part !== '')];
  });
  const contents = SECTIONS.map(([title]) => `[${title}](#${title.toLowerCase().replaceAll(',', '').replaceAll(' ', '-')})`);
  return `# The client's API

This page lists everything that \`reknit/client\` exports. Start at [\`createClient\`](#createclient), or with the [recipes](../library.md). \`npm run docs\` generates it.

${contents.join(' · ')}

${sections.join('\n\n')}

### Messages of etcd's API

These have etcd's fields, in camel case: ${messages.map((name) => `\`${name}\``).join(', ')}.
`;
}

if (import.meta.url === pathToFileURL(process.argv[1]).href) writeFileSync(CLIENT_FILE, clientReference());
