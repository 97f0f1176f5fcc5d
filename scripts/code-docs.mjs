// Generates the reference of the codes from their texts.
import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { TEXTS } from '@reknit/base/codes';

export const CODES_FILE = new URL('../docs/reference/codes.md', import.meta.url);

/** A code goes to the first section that takes it. */
const SECTIONS = [
  [
    'Conditions',
    /^(host|agent|certificates|proxy|revision|store|member|keyspace|backup|component|database|disk|tls|memory|schedule)\./,
  ],
  ['Pages and incidents', /^(page|incident)\./],
  ['Root causes and notices', /^(cause|notice)\./],
  ['Next steps', /^fix\./],
  ['Restraints', /^(restraint|failover|promotion)\./],
  ['Repair plans', /^(step|plan)\./],
  ['Plans of changes', /^change\./],
  ['Refused commands', /^command\./],
  ['Errors of members, connections and drivers', /^error\./],
  ['Evidence, and parts of other texts', /./],
];

function section([title]) {
  const rows = Object.entries(TEXTS)
    .filter(([code]) => SECTIONS.find(([, pattern]) => pattern.test(code))[0] === title)
    .map(([code, text]) => `| \`${code}\` | ${text.replace(/ +/g, ' ').trim()} |`);
  return [`## ${title}`, '', '| code | text |', '|---|---|', ...rows].join('\n');
}

export const codeReference = () => `# Codes

Conditions, root causes, notices, restraints, repair steps and pages have a \`code\` beside their text, in \`--json\` and in webhooks.
Route alerts and write scripts by the code: it keeps its meaning, while a text may be reworded. \`npm run docs\` generates this page.

\`\`\`json
{ "id": "host/b", "state": "down", "code": "host.lost", "values": { "age": "12 s" }, "next": "reknit why host/b" }
\`\`\`

| field | content |
|---|---|
| \`code\` | names the object's main text: its \`reason\`, \`summary\` or \`text\` |
| \`values\` | one for each \`{placeholder}\`: a string, a number, another code with its values, or a list; \`more\` holds the clauses that follow |
| \`coded\` | the codes of the object's other texts, by field, such as \`coded.nextStep\` |

A page has the code of the condition or failure that it reports, and no values of its own. A later page of the same incident may have another code.
So **route by \`alertCode\`**, which is the same in all pages of an incident and in its end. It is the code of the first page's root cause, or else that page's own.
Alertmanager gets it as the label \`code\`, for a matcher such as \`code=~"cause.disk-full.*"\`.

A code whose text is only \`{reason}\` classifies what its value says. The codes of one root cause share its \`name\`, such as \`disk-full\`.

Values are redacted like texts. They are absent if the text was cut, and from a channel with \`quotes: false\`.
There is no code in most of what version 0.4.0 or older has written, or in the cause that a custom driver reports.

With \`REKNIT_ERRORS=json\`, a command that is refused or gives up ends its standard error with a line such as \`{"error":"…","code":"command.no-fleet"}\`.
A command may word a refusal in its own way. One without a code of its own, which a later version may give it, has \`command.failed\`, \`command.invalid\` or \`command.unreachable\`. A mistake in the command's usage is still reported as text, and so is a failed start of \`reknit node\`.

${SECTIONS.map(section).join('\n\n')}
`;

if (import.meta.url === pathToFileURL(process.argv[1]).href) writeFileSync(CODES_FILE, codeReference());
