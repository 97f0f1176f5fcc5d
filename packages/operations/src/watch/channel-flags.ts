// Reads `--page` and `--heartbeat`. Each value is a short way to write one entry of `pages:`, and is checked by the schema of
// reknit.yaml. No message quotes a value, because it may be a secret.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { attempt, formatDuration } from '@reknit/base';
import { formatNeededBy, isHeartbeat, isHttpUrl, type PageFormatName, type PageSpec, type ValueSource } from '@reknit/config';
import { parseReknitFile } from '@reknit/host/components';
import { invalidError } from '../common/operation-error.js';
import { warnings } from '../common/progress.js';

export interface ChannelFlags {
  readonly page?: readonly string[] | undefined;
  readonly heartbeat?: readonly string[] | undefined;
}

type Environment = Readonly<Record<string, string | undefined>>;
type Entry = Record<string, unknown>;

const SOURCES = 'a URL, file:PATH or env:NAME';
const LISTS = ['severities', 'components'];
const FLAGS = ['resolved', 'quotes', 'insecure'];
export const SECRET_FIELDS = ['webhook', 'heartbeat', 'secret', 'password'] as const;

/** These services are known by their address, beside those that refuse any other format. */
const FORMATS: readonly (readonly [RegExp, PageFormatName])[] = [
  [/^hooks\.slack(-gov)?\.com\/services\//, 'slack'],
  [/^(\w+\.)?discord(app)?\.com\/api\/(v\d+\/)?webhooks\/[^/]+\/[^/]+$/, 'discord'],
  [/^[^/]+\.(webhook\.office\.com|logic\.azure\.com|api\.powerplatform\.com)\//, 'teams'],
  [/^open\.(feishu\.cn|larksuite\.com)\/open-apis\/bot\//, 'feishu'],
  [/\/api\/v2\/alerts$/, 'alertmanager'],
];

/** A variable is read now, because the next boot does not have it. @throws OperationError */
function sourceOf(flag: string, text: string, environment: Environment): ValueSource {
  const [, kind, name = ''] = /^(file|env):(.+)$/.exec(text) ?? [];
  if (kind === undefined) return text;
  if (kind === 'file') return { file: name.includes('://') ? name : resolve(name) };
  if (!/^[A-Za-z_]\w*$/.test(name))
    throw invalidError(`${flag} has no name after env:`, 'write the name of a variable, without $');
  const value = environment[name]?.trim();
  if (value) return value;
  throw invalidError(`${flag} names the variable ${name}, which is not set`, `with sudo, add  --preserve-env=${name}`);
}

function formatFields(source: ValueSource): Entry {
  const text =
    typeof source === 'string' ? source : 'file' in source ? attempt(() => readFileSync(source.file, 'utf8').trim()) : '';
  const url = URL.parse(text ?? '');
  if (url === null) return {};
  const format = formatNeededBy(url.href) ?? FORMATS.find(([pattern]) => pattern.test(url.hostname + url.pathname))?.[1];
  const chat = format === 'telegram' ? url.searchParams.get('chat_id') : null;
  return { ...(format && { format }), ...(chat !== null && { chat }) };
}

function entryOf(flag: '--page' | '--heartbeat', text: string, environment: Environment): Entry {
  const [first = '', ...words] = text.trim().split(/\s+/);
  const [, kind, rest = ''] = (flag === '--page' && /^(command|mailto):(.*)$/.exec(first)) || [];
  if (kind === 'command') return { command: [rest.includes('/') ? resolve(rest) : rest, ...words] };
  const fields = words.map((word) => {
    const [, key, value = ''] = /^([a-z]+)=(.*)$/.exec(word) ?? [];
    if (key === undefined) throw invalidError(`${flag} has a word that is not FIELD=VALUE`, 'write a space in a URL as %20');
    if (LISTS.includes(key)) return [key, value.split(',')];
    if (FLAGS.includes(key) && /^(true|false)$/.test(value)) return [key, value === 'true'];
    return [key, key === 'secret' || key === 'password' ? sourceOf(flag, value, environment) : value];
  });
  if (kind === 'mailto') return { email: rest.split(','), ...Object.fromEntries(fields) };
  const url = sourceOf(flag, first, environment);
  if (typeof url === 'string' && !isHttpUrl(url))
    throw invalidError(
      `${flag} is not a URL`,
      `write ${SOURCES}${flag === '--page' ? ', mailto:ADDRESS or command:PROGRAM' : ''}`,
    );
  return { ...(flag === '--page' ? { webhook: url, ...formatFields(url) } : { heartbeat: url }), ...Object.fromEntries(fields) };
}

/** Returns the channels, and then the heartbeats. @throws OperationError */
export function parseChannels({ page = [], heartbeat = [] }: ChannelFlags, environment: Environment): readonly PageSpec[] {
  const pages = [
    ...[...new Set(page)].map((text) => entryOf('--page', text, environment)),
    ...[...new Set(heartbeat)].map((text) => entryOf('--heartbeat', text, environment)),
  ];
  const read = parseReknitFile(JSON.stringify({ watch: true, pages }), process.cwd());
  const describe = ({ path, text }: { readonly path: string; readonly text: string }): string => {
    const [, at = '0', field] = /^pages(?:\[(\d+)\])?\.?(.*)$/.exec(path) ?? [];
    const inFlagWords = text.replace(
      /add {2}(\w+): (?:\{ file: (PATH) \}|(\w*))/,
      (_, key, file, value) => `add  ${key}=${file ? 'file:PATH' : value}`,
    );
    return `${'heartbeat' in (pages[Number(at)] ?? {}) ? '--heartbeat' : '--page'}${field ? `: ${field}` : ''} ${inFlagWords}`;
  };
  if (!read.ok) throw invalidError(describe(read.problems[0]!), 'nothing was changed');
  for (const each of read.warnings ?? []) warnings.publish(`reknit: warning: ${describe(each)}`);
  return read.file.pages ?? [];
}

/** Returns the lines of `pages:` for a reknit.yaml, or none. */
export function pagesLines(specs: readonly PageSpec[]): readonly string[] {
  const written = (spec: PageSpec): object => {
    if (!isHeartbeat(spec)) return spec;
    const { everyMs, ...rest } = spec;
    return { ...rest, every: formatDuration(everyMs) };
  };
  const entries = specs.flatMap((spec) =>
    Object.entries(written(spec)).map(([key, value], at) => `  ${at === 0 ? '-' : ' '} ${key}: ${inOneLine(value)}`),
  );
  return entries.length === 0 ? [] : ['pages:', ...entries];
}

/** Writes a value in YAML's flow style. A text is quoted unless it surely reads as that text. */
export function inOneLine(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(inOneLine).join(', ')}]`;
  if (typeof value === 'object' && value !== null)
    return `{ ${Object.entries(value)
      .map(([key, each]) => `${inOneLine(key)}: ${inOneLine(each)}`)
      .join(', ')} }`;
  const isPlain = typeof value === 'string' && /^[a-z/][\w./@-]*$/.test(value) && !/^(true|false|null)$/i.test(value);
  return isPlain ? value : JSON.stringify(value);
}
