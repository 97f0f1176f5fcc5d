// Finds the secrets in a cluster's own files, so that they can be removed from a bundle. All values of environment variables,
// headers and queries count as secret. The names of variables are kept.
import { createHash } from 'node:crypto';
import { LEFT_OUT } from '@reknit/base';
import { fillIn, subjectsOf } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';
import { envFileEntries } from '@reknit/launch';

/** Returns the encodings in which a key's bytes may appear. */
export function spellingsOf(secret: Uint8Array): readonly string[] {
  const bytes = Buffer.from(secret);
  const text = bytes.toString('utf8');
  const spellings = [bytes.toString('hex'), bytes.toString('base64'), bytes.toString('base64url')];
  return text.includes('�') ? spellings : [text, text.trim(), ...spellings];
}

/**
 * Returns an agent's configuration without environment values, the headers and queries of probes, and the paging settings. Anyone
 * who knows the address of a webhook can use it.
 */
export function withoutSecrets(value: unknown): unknown {
  if (typeof value === 'string')
    return value.replace(WORD, (word) => word.slice(0, queryIn(word)) + (queryIn(word) < word.length ? LEFT_OUT : ''));
  if (Array.isArray(value)) return value.map(withoutSecrets);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, part]) => [name, SECRET_PARTS.has(name) ? namesOnly(part) : withoutSecrets(part)]),
  );
}

const SECRET_PARTS: ReadonlySet<string> = new Set(['env', 'environment', 'headers', 'pages']);
const WORD = /\S+/g;

/** Returns where the query of a URL begins in a word, or the word's length if it has none. */
function queryIn(word: string): number {
  const url = word.search(/https?:\/\//);
  const mark = url < 0 ? -1 : word.indexOf('?', url);
  return mark < 0 ? word.length : mark + 1;
}

const namesOnly = (part: unknown): unknown =>
  typeof part === 'object' && part !== null && !Array.isArray(part)
    ? Object.fromEntries(Object.keys(part).map((name) => [name, LEFT_OUT]))
    : LEFT_OUT;

/** Every text that `withoutSecrets` leaves out. */
export function secretValues(value: unknown): readonly string[] {
  if (typeof value === 'string')
    return (value.match(WORD) ?? []).map((word) => word.slice(queryIn(word))).filter((query) => query !== '');
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, part]) => {
    if (name === 'pages') return textsIn(JSON.parse(JSON.stringify(part ?? [], withoutReferences)));
    return SECRET_PARTS.has(name) ? textsIn(part) : secretValues(part);
  });
}

/** The name of a variable, a file or a format is no secret, and without its "Bearer " another token would not be recognised. */
const withoutReferences = (name: string, value: unknown): unknown =>
  /^(?:env|file|format|prefix)$/.test(name) ? undefined : value;

/** Returns the current variables in the env files of all instances. An instance may have moved to a spare port. */
export function envFileVariables(components: readonly ProcessComponent[]): readonly (readonly [string, string])[] {
  const sources = components.flatMap(({ name, instances, ports, envFiles, expandEnv = false, env }) => {
    if (envFiles === undefined) return [];
    // A component that is scaled to 0 still has its logs.
    return subjectsOf({ name, instances: Math.max(1, instances) }).flatMap((subject, at) =>
      [0, ...ports].map((port) => {
        const source = expandEnv ? { envFiles, expandEnv, env: { PORT: `${port}`, ...env } } : { envFiles };
        return fillIn(source, { component: name, subject, instance: `${at + 1}`, port: `${port}` });
      }),
    );
  });
  const distinct = new Map(sources.map((source) => [JSON.stringify(source), source]));
  return [...distinct.values()].flatMap(envFileEntries);
}

/** A URL without a user and a query, whose path has only short words. */
const PLAIN_URL = /^https?:\/\/[\w.-]+(?::\d+)?(?:\/[a-z_-]{0,15}\d?)*$/;

/**
 * A variable of one program often holds the address of another. Where a probe is declared with that address it is no secret, and
 * hiding it would garble every text about that probe.
 */
export function withoutOpenAddresses(values: readonly string[], components: readonly ProcessComponent[]): readonly string[] {
  // The stored configuration may leave out what has a default.
  const probed = components.flatMap(({ detect = [], ports = [] }) =>
    detect
      .flatMap((each) => (each.kind === 'probe' && each.probe.kind === 'http' ? each.probe.url.split('?', 1) : []))
      .flatMap((url) => [0, ...ports].map((port) => url.replaceAll(`\${port}`, `${port}`)))
      .filter((url) => PLAIN_URL.test(url)),
  );
  // A password may equal a word of the URL.
  return values.filter((value) => !(/[/:.]|^localhost$/.test(value) && probed.some((url) => url.includes(value))));
}

const textsIn = (value: unknown): readonly string[] =>
  typeof value === 'object' && value !== null ? Object.values(value).flatMap(textsIn) : [String(value)];

export const checksumOf = (content: Uint8Array): string => createHash('sha256').update(content).digest('hex');
