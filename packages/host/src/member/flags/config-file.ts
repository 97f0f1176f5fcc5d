// Reads etcd's --config-file. Its keys are the names of flags, except in a few sections. This reader also accepts what etcd refuses
// but what has only one meaning, such as `5s` for a duration, or a YAML list instead of a text with commas.
import { readFileSync } from 'node:fs';
import { parseYaml } from '@reknit/config/yaml';
import { isMap, isScalar, isSeq, LineCounter, type Node } from 'yaml';
import { FLAGS, SPELLINGS } from './flag-table.js';
import { FlagError } from './flag-values.js';
import { type FlagWarning, type GivenFlag, ignoredSetting, suggestion } from './given-flags.js';

/** For each section, the flag that one of its keys stands for. */
const SECTIONS: ReadonlyMap<string, (key: string) => string> = new Map([
  ['client-transport-security', (key: string) => CLIENT_TLS_KEYS.get(key) ?? ''],
  ['peer-transport-security', (key: string) => (key.startsWith('allowed-') ? `peer-cert-${key}` : `peer-${key}`)],
  ['socket-options', (key: string) => `socket-${key}`],
  ['discovery-config', () => 'discovery-endpoints'],
]);

const CLIENT_TLS_KEYS: ReadonlyMap<string, string> = new Map([
  ...[
    'cert-file',
    'key-file',
    'client-cert-file',
    'client-key-file',
    'client-cert-auth',
    'trusted-ca-file',
    'auto-tls',
    'ca-file',
  ].map((key) => [key, key] as const),
  ['allowed-hostname', 'client-cert-allowed-hostname'],
  ['crl-file', 'client-crl-file'],
]);

/** These flags make no sense in a file. */
const COMMAND_LINE_ONLY: ReadonlySet<string> = new Set(['config-file', 'help', 'h', 'version']);

/** Throws FlagError. */
export function flagsFromConfigFile(path: string, warnings: FlagWarning[]): GivenFlag[] {
  const lines = new LineCounter();
  const { mistakes, contents, aliased } = parseYaml(readText(path), lines);
  const place = (offset: number): string => `${path}:${lines.linePos(offset).line}`;
  if (mistakes[0] !== undefined) throw new FlagError(`--config-file ${place(mistakes[0].offset)} ${mistakes[0].text}`);
  const resolve = (node: unknown): unknown => aliased.get(node as Node) ?? node;
  const given: GivenFlag[] = [];

  const readMap = (map: unknown, what: string, spellingOf?: (key: string) => string): void => {
    if (textOf(map) === '') return;
    if (!isMap(map)) throw new FlagError(`${what} must consist of lines like  name: value`);
    for (const pair of map.items) {
      const key = textOf(pair.key) ?? '';
      const origin = `key ${key} in ${place((pair.key as Node | null)?.range?.[0] ?? 0)}`;
      const value = resolve(pair.value);
      const section = spellingOf === undefined ? SECTIONS.get(key) : undefined;
      if (section !== undefined) readMap(value, origin, section);
      else readKey({ key, spelling: spellingOf?.(key) ?? key }, value, origin);
    }
  };

  const readKey = ({ key, spelling }: Key, value: unknown, origin: string): void => {
    const items = (isSeq(value) ? value.items.map(resolve) : [value]).map(textOf);
    if (items.every((item) => item === '')) return;
    const flag = COMMAND_LINE_ONLY.has(spelling) ? undefined : FLAGS.get(SPELLINGS.get(spelling) ?? '');
    if (flag === undefined) return reportUnknownKey({ key, spelling }, origin, warnings);
    if (items.includes(undefined))
      throw new FlagError(`${origin} must be a single value or a list; check the indentation below it`);
    given.push({ spelling, text: asFlagText(flag.type.kind, items.join(',')), origin });
  };

  readMap(contents, `--config-file ${path}`);
  if (given.length === 0) warnings.push(ignoredSetting(`--config-file ${path}`, 'it sets nothing, so all defaults apply'));
  return given;
}

/** A key as the file has it, and as the flag that it stands for. */
interface Key {
  readonly key: string;
  readonly spelling: string;
}

function reportUnknownKey({ key, spelling }: Key, origin: string, warnings: FlagWarning[]): void {
  // etcd checks the common names of clients only through this key. Ignoring it would admit clients that were meant to stay out.
  if (spelling === '' && key === 'allowed-cn')
    throw new FlagError(`${origin} is refused: restrict clients with allowed-hostname, or with users and roles`);
  warnings.push(ignoredSetting(origin, `there is no such key${spelling === '' ? '' : suggestion(spelling)}`));
}

/** Returns a scalar as it is written, so that the name `007` stays a text. Null is '', and anything else is undefined. */
function textOf(node: unknown): string | undefined {
  if (node === null || node === undefined) return '';
  if (!isScalar(node)) return undefined;
  if (node.value === null) return '';
  return (typeof node.value === 'string' ? node.value : (node.source ?? String(node.value))).trim();
}

/** etcd reads YAML 1.1, where `yes` and `off` are booleans, and takes a bare number as a duration in nanoseconds. */
function asFlagText(kind: string, text: string): string {
  if (kind === 'duration' && /^\d+$/.test(text)) return `${text}ns`;
  if (kind !== 'boolean') return text;
  if (/^(y|yes|on)$/i.test(text)) return 'true';
  return /^(n|no|off)$/i.test(text) ? 'false' : text;
}

function readText(path: string): string {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new FlagError(`cannot read --config-file ${path}: ${error instanceof Error ? error.message : String(error)}`);
  }
  const mark = bytes.toString('hex', 0, 2);
  const encoding = mark === 'fffe' ? 'utf-16le' : mark === 'feff' ? 'utf-16be' : 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new FlagError(`--config-file ${path} is not valid ${encoding.toUpperCase()}: save it as UTF-8`);
  }
}
