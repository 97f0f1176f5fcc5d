// Generates the JSON schema of reknit.yaml and its field reference from the schema in packages/config.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { toJsonSchema } from '@valibot/to-json-schema';

export const SCHEMA_FILE = new URL('../packages/cli/schemas/reknit.schema.json', import.meta.url);
export const REFERENCE_FILE = new URL('../docs/reference/fields.md', import.meta.url);

/** A part with a title becomes one definition, and a choice of one becomes that one. */
function simplify(node, definitions) {
  if (Array.isArray(node)) return node.map((item) => simplify(item, definitions));
  if (typeof node !== 'object' || node === null) return node;
  const parts = Object.entries(node).filter(([key, value]) => key !== 'required' || value.length > 0);
  const { title, ...all } = Object.fromEntries(parts.map(([key, value]) => [key, simplify(value, definitions)]));
  const { anyOf, ...rest } = all;
  const schema = anyOf?.length === 1 ? { ...anyOf[0], ...rest } : all;
  if (title === undefined) return schema;
  const { description, default: fallback, ...definition } = schema;
  definitions[title] ??= definition;
  return { $ref: `#/$defs/${title}`, description, default: fallback };
}

export function jsonSchemaOf({ shape }) {
  const $defs = {};
  const root = simplify(toJsonSchema(shape, { target: 'draft-2020-12', typeMode: 'input' }), $defs);
  // Only the kind knows its own fields, so an editor can refuse an unknown field for `process` alone.
  const { properties, required } = $defs.component;
  Object.assign($defs.component, {
    additionalProperties: true,
    required: undefined,
    if: { required: ['driver'], properties: { driver: { not: { const: 'process' } } } },
    else: { required, propertyNames: { enum: Object.keys(properties) } },
  });
  const head = { $schema: root.$schema, $id: 'https://reknit.dev/schemas/reknit.schema.json', title: 'reknit.yaml' };
  return JSON.parse(JSON.stringify({ ...head, ...root, $defs }));
}

/** Lists the fields below a part of the schema. A definition with fields of its own is listed once, and linked to. */
export function* fieldsOf(node, path, alternatives = [node]) {
  const maps = node.anyOf?.filter((choice) => choice.properties !== undefined);
  for (const choice of node.anyOf ?? []) yield* fieldsOf(choice, path, maps);
  if (node.items !== undefined) yield* fieldsOf(node.items, `${path}[]`);
  if (typeof node.additionalProperties === 'object') yield* fieldsOf(node.additionalProperties, `${path}.NAME`);
  for (const [key, field] of Object.entries(node.properties ?? {})) {
    const name = path === '' ? key : `${path}.${key}`;
    yield { name, field, isRequired: alternatives.every((each) => each.required?.includes(key)) && node.anyOf === undefined };
    yield* fieldsOf(field, name);
  }
}

const SECTIONS = {
  component: 'A component',
  upstreamFile: 'A file of upstreams',
  timedCommand: 'A command with a timeout',
  tls: 'TLS of a probe',
  storedValue: 'A stored value',
};

/** The kinds read these fields themselves, so the schema lacks them. A test compares the names with those of each kind. */
const DATABASE_FIELDS = {
  postgres: [
    ['data', 'text', 'required', 'The data directory, relative to `cwd`. It must not be a mount point.'],
    ['bin', 'text', '', 'The directory of `postgres` and its tools. By default Reknit looks for the version of the data.'],
    ['settings', 'map', '', 'Settings of `postgresql.conf`.'],
    ['databases', 'list, map', '', 'The databases to create.'],
    ['databases.NAME.owner', 'text', '', 'The role that owns it. The default is the name of the database.'],
    [
      'databases.NAME.passwordVariable',
      'text',
      '',
      "The variable of the component's environment with the password of a new owner.",
    ],
    [
      'runJobs',
      'name or false',
      '',
      'Enables the [subscriptions and scheduled jobs](../restore.md#jobs-in-a-copy) of the copy with this name. `false` runs none.',
    ],
    ['hba', 'list', '', 'Lines for `pg_hba.conf`.'],
  ],
  redis: [
    ['data', 'text', 'required', 'The data directory, relative to `cwd`. Each instance needs its own.'],
    ['bin', 'text', '', 'The directory of `redis-server` or `valkey-server`. The default is the `PATH`.'],
    ['settings', 'map', '', 'Directives of `redis.conf`. A list repeats its directive.'],
  ],
};

const TABLE_HEAD = ['| field | value | default | meaning |', '|---|---|---|---|'];

const databaseSection = ([driver, rows]) =>
  [
    `## driver: ${driver}\n`,
    `[This kind](../${driver}.md) has the fields of [a component](#a-component) except \`command\`, and these:\n`,
    ...TABLE_HEAD,
    ...rows.map(([name, ...cells]) => `| \`${name}\` | ${cells.join(' | ')} |`),
  ].join('\n');

/** Names the forms that a value may have. */
function formsOf(node, $defs) {
  const name = node.$ref?.split('/').at(-1);
  if (name in SECTIONS) return [`[${SECTIONS[name].replace(/^A /, '')}](#${SECTIONS[name].toLowerCase().replaceAll(' ', '-')})`];
  if (['text', 'duration', 'size', 'port', 'command', 'signal', 'status'].includes(name)) return [name];
  if (name !== undefined) return formsOf($defs[name], $defs);
  if (node.anyOf !== undefined) return node.anyOf.flatMap((choice) => formsOf(choice, $defs));
  if (node.enum !== undefined || node.const !== undefined) return (node.enum ?? [node.const]).map((word) => `\`${word}\``);
  if (node.type === 'integer') return [`${node.minimum} to ${node.maximum}`];
  const inner = node.items ?? node.additionalProperties;
  const link = typeof inner === 'object' ? formsOf(inner, $defs).find((form) => form.startsWith('[')) : undefined;
  const form = { string: 'text', number: 'number', boolean: '`true`, `false`', array: 'list', object: 'map' }[node.type];
  return form === undefined ? [] : [link === undefined ? form : `${form} (see ${link})`];
}

function tableOf(node, $defs) {
  const rows = new Map();
  for (const { name, field, isRequired } of fieldsOf(node, '')) {
    const row = rows.get(name) ?? { forms: new Set(), defaults: new Set(), texts: new Set() };
    for (const form of formsOf(field, $defs)) row.forms.add(form);
    if (field.default !== undefined && typeof field.default !== 'object') row.defaults.add(`\`${field.default}\``);
    if (isRequired && !name.includes('[]')) row.defaults.add('required');
    rows.set(name, { ...row, texts: row.texts.add(field.description) });
  }
  const lines = [...rows].map(([name, { forms, defaults, texts }]) => {
    const fallback = [...defaults].join(' or ');
    return `| \`${name}\` | ${[...forms].join(', ')} | ${fallback} | ${[...texts].join(' ')} |`;
  });
  return [...TABLE_HEAD, ...lines].join('\n');
}

export function referenceOf({ $defs, ...root }) {
  const sections = Object.entries(SECTIONS).map(([name, title]) => `## ${title}\n\n${tableOf($defs[name], $defs)}`);
  return `${[
    '# The fields of reknit.yaml',
    '<!-- `npm run docs` generates this page from packages/config/src/schema. -->',
    'This page lists every field. [reknit.yaml](../reknit-yaml.md) explains them with examples. `[]` stands for an entry of a list. A probe has exactly one of `http`, `tcp`, `grpc` and `command`.',
    `## The top level\n\n${tableOf(root, $defs)}`,
    ...sections,
    ...Object.entries(DATABASE_FIELDS).map(databaseSection),
  ].join('\n\n')}\n`;
}

if (import.meta.url === pathToFileURL(process.argv[1]).href) {
  const { REKNIT_SCHEMA } = await import('@reknit/host/components');
  const schema = jsonSchemaOf(REKNIT_SCHEMA);
  writeFileSync(SCHEMA_FILE, `${JSON.stringify(schema)}\n`);
  execFileSync('npx', ['biome', 'format', '--write', fileURLToPath(SCHEMA_FILE)]);
  writeFileSync(REFERENCE_FILE, referenceOf(schema));
}
