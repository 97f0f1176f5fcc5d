// Reads `pages:`: the channels that tell humans about faults, and heartbeats. No message quotes a URL or the value of a header,
// because it may be a secret.
import { resolve } from 'node:path';
import {
  HEARTBEAT_EVERY_MS,
  type HeaderSources,
  isHeaderValue,
  isHttpUrl,
  objectionToHeader,
  type PageSpec,
  resolvedOf,
  type ValueSource,
} from '../agent/channels/spec.js';
import type { Field, Fields } from './yaml-reader.js';

const ENTRY = '{ webhook: URL }, { command: [program, arguments] } or { heartbeat: URL }';
const SOURCES = '{ env: NAME } or { file: PATH }';
const WORDS = 'a program and its arguments, such as [/usr/local/bin/page, on-call]';

interface ValueRule {
  readonly expected: string;
  readonly fits: (text: string) => boolean;
}

const URL_RULE: ValueRule = { expected: 'a URL, http:// or https://', fits: isHttpUrl };
const HEADER_RULE: ValueRule = { expected: 'one line of printable ASCII', fits: isHeaderValue };

/** @param directory the absolute path against which relative paths are resolved */
export function readPages(field: Field, directory: string): readonly PageSpec[] {
  if (!field.isPresent || field.isList) return field.list(ENTRY).flatMap((page) => readPage(page, directory) ?? []);
  field.fail('is no list: expected a list of webhooks and commands, each after a hyphen');
  return [];
}

/** Reports a mistake and returns undefined if the entry is wrong. */
function readPage(field: Field, directory: string): PageSpec | undefined {
  if (field.isPresent && !field.isMap) return field.fail(`is no map: expected ${ENTRY}`);
  const fields = field.fields(ENTRY);
  if (fields === undefined) return undefined;
  const [kind = 'command', second] = ['webhook', 'command', 'heartbeat'].filter((name) => fields.get(name).isPresent);
  if (second !== undefined) return fields.get(second).fail(`stands beside ${kind}: expected one of them`);
  const spec = kind === 'heartbeat' ? heartbeatIn(fields, directory) : channelIn(fields, kind, directory);
  fields.close();
  return spec;
}

function channelIn(fields: Fields, kind: string, directory: string): PageSpec | undefined {
  const resolved = resolvedOf(fields.get('resolved').flag());
  if (kind === 'command') {
    const command = commandIn(fields.get('command'));
    return command && { command, ...resolved };
  }
  const webhook = sourceIn(fields.get('webhook'), URL_RULE, directory);
  const headers = headersIn(fields.get('headers'), directory);
  return webhook === undefined ? undefined : { webhook, ...headers, ...resolved };
}

function heartbeatIn(fields: Fields, directory: string): PageSpec | undefined {
  const heartbeat = sourceIn(fields.get('heartbeat'), URL_RULE, directory);
  const headers = headersIn(fields.get('headers'), directory);
  const everyMs = fields.get('every').duration({ minMs: HEARTBEAT_EVERY_MS.min }) ?? HEARTBEAT_EVERY_MS.default;
  return heartbeat === undefined ? undefined : { heartbeat, ...headers, everyMs };
}

function headersIn(field: Field, directory: string): { readonly headers?: HeaderSources } {
  if (field.isPresent && !field.isMap) field.fail('is no map: expected  Name: value  for each header');
  const fields = field.isMap ? field.fields('a map') : undefined;
  if (fields === undefined) return {};
  const seen = new Set<string>();
  const entries = fields.names.flatMap((name) => {
    const objection = seen.has(name.toLowerCase()) ? 'stands twice: remove one' : objectionToHeader(name);
    seen.add(name.toLowerCase());
    // A key that is no name may be a whole header with its secret, so only its position is told.
    if (objection !== undefined) return field.fail(`has ${/^[\w-]+$/.test(name) ? name : 'a key'}, which ${objection}`) ?? [];
    const source = sourceIn(fields.get(name), HEADER_RULE, directory);
    return source === undefined ? [] : [[name, source] as const];
  });
  return entries.length === 0 ? {} : { headers: Object.fromEntries(entries) };
}

function sourceIn(field: Field, { expected, fits }: ValueRule, directory: string): ValueSource | undefined {
  if (field.isMap) return storedSourceIn(field.fields(SOURCES)!, directory);
  const text = field.isPresent ? field.source : undefined;
  if (text === undefined || !fits(text)) return field.fail(`is wrong: expected ${expected}, or ${SOURCES}`);
  if (/\$\{\w+\}|(?:^|\s)\$[A-Z_]\w*$/.test(text))
    field.warn('names a variable, which is not replaced here: write  { env: NAME } , with  prefix:  for a text before it');
  return text;
}

function storedSourceIn(fields: Fields, directory: string): ValueSource | undefined {
  const [env, file] = [fields.get('env'), fields.get('file')];
  const prefix = fields.get('prefix').text('a text, such as "Bearer "');
  fields.close();
  const before = prefix === undefined ? {} : { prefix };
  if (env.isPresent === file.isPresent) return fields.fail(`is wrong: expected either ${SOURCES}`);
  if (env.isPresent)
    return /^[A-Za-z_]\w*$/.test(env.source ?? '')
      ? { env: env.source!, ...before }
      : env.fail('is wrong: expected the name of a variable, without $');
  if (file.source?.includes('://')) return file.fail('is a URL: expected the path of a file that holds it');
  const path = file.text('the path of a file');
  return path === undefined ? undefined : { file: resolve(directory, path), ...before };
}

function commandIn(field: Field): readonly [string, ...string[]] | undefined {
  if (!field.isList) return field.wrong(WORDS);
  const [program, ...args] = field.list(WORDS).flatMap((word) => word.text('a text') ?? []);
  return program === undefined ? field.wrong(WORDS) : [program, ...args];
}
