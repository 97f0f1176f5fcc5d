// Generates the schemas with which an agent checks the reports of others, from the types of the engine. The types lead, because the
// published declarations cannot refer to valibot. A field that is added later must be optional, because older agents do not send it.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { parseAst } from 'rolldown/parseAst';

const GENERATED = new URL('../packages/host/src/generated/', import.meta.url);
const RECOVERY = new URL('../packages/recovery/', import.meta.url);

/** `roots` get a schema, and so do all types that they refer to. `given` are types with limits, and those from elsewhere. */
const FILES = {
  'reports.ts': {
    roots: [
      ['HostReport', 'health/src/conditions/evidence.ts', '@reknit/health'],
      ['MemberEvidence', 'health/src/conditions/evidence.ts', '@reknit/health'],
      ['UpstreamsMemory', 'fleet/src/upstreams/contract.ts', '@reknit/fleet'],
      ['Testimony', 'diagnosis/src/diagnose/chain/testimony.ts', '@reknit/diagnosis/causes'],
    ],
    given: {
      Name: 'text',
      Integer: 'v.pipe(v.number(), v.safeInteger())',
      Millis: 'time',
      Coded: 'v.object(CODED)',
      Said: 'v.object({ text: v.string(), ...CODED })',
      ProcessIdentity: 'v.object({ pid: v.number(), startTime: v.number() })',
      BaseFact: 'BASE_FACT',
      RootCause: 'ROOT_CAUSE',
      SubjectNotice: 'SUBJECT_NOTICE',
      TSNumberKeyword: 'time',
    },
    imports: [
      "import { CODED } from '../agent/commands/fields.js';",
      "import { list, schemaOf, text, time } from '../agent/gossip/checks.js';",
      "import { BASE_FACT, ROOT_CAUSE, SUBJECT_NOTICE } from './causes.js';",
    ],
  },
  // These also document `--json`, so their fields have descriptions and no limits.
  'causes.ts': {
    roots: ['RootCause', 'SubjectNotice', 'HistorySample', 'BaseFact'].map((name) => [name, 'model/src/root-cause.ts']),
    given: { Name: 'v.string()', Coded: 'v.object(CODED)' },
    imports: ["import { CODED, described, list } from '../agent/commands/fields.js';"],
    isDescribed: true,
  },
};
const KEYWORDS = { TSStringKeyword: 'v.string()', TSNumberKeyword: 'v.number()', TSBooleanKeyword: 'v.boolean()' };

const statementsByFile = new Map();

/** Returns undefined for a module outside the recovery engine. */
function fileOf(module, importer) {
  if (module.startsWith('.')) return new URL(module.replace(/\.js$/, '.ts'), importer);
  const [, name, entry] = module.split('/');
  const home = new URL(`${name}/`, RECOVERY);
  if (!existsSync(home)) return undefined;
  return new URL(
    JSON.parse(readFileSync(new URL('package.json', home), 'utf8')).exports[entry ? `./${entry}` : '.'].source,
    home,
  );
}

/** Finds a type or a constant, and follows its imports. */
function declarationOf(name, file) {
  if (!statementsByFile.has(file.href))
    statementsByFile.set(file.href, parseAst(readFileSync(file, 'utf8'), { lang: 'ts' }).body);
  for (const statement of statementsByFile.get(file.href)) {
    const declared = statement.declaration ?? statement;
    const node = declared.declarations?.[0] ?? declared;
    if (node.id?.name === name) return { node, file };
    const specifier = node.source && node.specifiers?.find(({ local, exported = local }) => exported.name === name);
    const source = specifier && fileOf(node.source.value, file);
    if (source) return declarationOf((specifier.imported ?? specifier.local).name, source);
  }
  throw new Error(`${file.pathname} takes the type ${name} from another package; add it to "given"`);
}

const constantOf = (name) => name.replace(/\B[A-Z]/g, '_$&').toUpperCase();
const objectOf = (entries) => `v.object({ ${entries.join(', ')} })`;
const picklistOf = (literals) => `v.picklist([${literals.map(({ raw }) => raw).join(', ')}])`;

/** @param scope an entry of `FILES`, the present `file`, and the `schemas` by name, each after those that it needs */
function named(name, scope) {
  if (name in scope.given) return scope.given[name];
  const { node, file } = declarationOf(name, scope.file);
  const inner = { ...scope, file };
  if (node.type === 'TSTypeAliasDeclaration') return schemaFor(node.typeAnnotation, inner);
  const inherited = node.extends.map(({ expression }) => `...${named(expression.name, inner)}.entries`);
  const entries = [...inherited, ...node.body.body.map((field) => entryFor(field, inner))];
  // The compiler compares each root with its type, so an outdated file fails the build.
  const maker = scope.roots.some(([root, , entry]) => root === name && entry) ? `schemaOf<${name}>()` : 'v.object';
  scope.schemas.set(name, `${maker}({\n${entries.map((entry) => `  ${entry},\n`).join('')}})`);
  return constantOf(name);
}

/** Returns the comment of one line that stands before a field. */
const commentAt = (start, { file }) => /\/\*\* (.*) \*\/\s*$/.exec(readFileSync(file, 'utf8').slice(0, start))?.[1];

const withDescription = (schema, text) => (text ? `described(${schema}, ${JSON.stringify(text)})` : schema);

function entryFor({ start, key, optional, typeAnnotation: { typeAnnotation: type } }, scope) {
  const mayBeAbsent = optional || type.types?.some((each) => each.type === 'TSUndefinedKeyword');
  const schema = withDescription(schemaFor(type, scope), scope.isDescribed && commentAt(start, scope));
  return `${key.name}: ${mayBeAbsent ? `v.optional(${schema})` : schema}`;
}

function referenceFor({ typeName: { name }, typeArguments }, scope) {
  const [first, second] = typeArguments?.params ?? [];
  if (name === 'Readonly') return schemaFor(first, scope);
  if (name === 'OpenSet') {
    const words = scope.isDescribed && schemaFor(first, scope).match(/(?<=')[\w-]+/g);
    return withDescription(scope.given.Name, words && `${words.join(', ')}; a later version may add others`);
  }
  if (name !== 'Record') return named(name, scope);
  const value = schemaFor(second, scope);
  return first.types
    ? objectOf(first.types.map(({ literal }) => `${literal.value}: ${value}`))
    : `v.record(${schemaFor(first, scope)}, ${value})`;
}

function unionFor({ types }, scope) {
  const present = types.filter(({ type }) => type !== 'TSUndefinedKeyword');
  if (present.length === 1) return schemaFor(present[0], scope);
  if (present.every(({ literal }) => literal)) return picklistOf(present.map(({ literal }) => literal));
  return `v.union([${present.map((each) => schemaFor(each, scope)).join(', ')}])`;
}

function schemaFor(node, scope) {
  if (node.type in KEYWORDS) return scope.given[node.type] ?? KEYWORDS[node.type];
  switch (node.type) {
    case 'TSTypeOperator':
      return schemaFor(node.typeAnnotation, scope);
    case 'TSLiteralType':
      return `v.literal(${node.literal.raw})`;
    case 'TSArrayType':
      return `list(${schemaFor(node.elementType, scope)})`;
    case 'TSTupleType':
      return `v.tuple([${node.elementTypes.map((each) => schemaFor(each.label ? each.elementType : each, scope)).join(', ')}])`;
    case 'TSTypeLiteral':
      return objectOf(node.members.map((field) => entryFor(field, scope)));
    case 'TSIntersectionType':
      return objectOf(node.types.map((each) => `...${schemaFor(each, scope)}.entries`));
    case 'TSUnionType':
      return unionFor(node, scope);
    case 'TSTypeReference':
      return referenceFor(node, scope);
    default: {
      // This is the form `(typeof WORDS)[number]`.
      const words = node.objectType?.exprName?.name;
      if (words === undefined) throw new Error(`a report in ${scope.file.pathname} has a ${node.type}; write a plainer type`);
      return picklistOf(declarationOf(words, scope.file).node.init.expression.elements);
    }
  }
}

function sourceOf(settings) {
  const schemas = new Map();
  for (const [name, path] of settings.roots) named(name, { ...settings, file: new URL(path, RECOVERY), schemas });
  const head = [
    '// Generated from the types of the reports by scripts/report-schemas.mjs. Change the type, and run  npm run docs',
    ...settings.roots.flatMap(([name, , entry]) => (entry ? `import type { ${name} } from '${entry}';` : [])),
    "import * as v from 'valibot';",
    ...settings.imports,
  ];
  const constants = [...schemas].map(([name, schema]) => `export const ${constantOf(name)} = ${schema};`);
  return `${[head.join('\n'), ...constants].join('\n\n')}\n`;
}

/** Returns each file with its text. */
export const reportSchemas = () =>
  Object.entries(FILES).map(([name, settings]) => [new URL(name, GENERATED), sourceOf(settings)]);

if (import.meta.url === pathToFileURL(process.argv[1]).href)
  for (const [file, text] of reportSchemas()) writeFileSync(file, text);
