// What `pages:` declares, and the rules for its values. No message quotes a value, because it may be a secret.
import { AgentError } from '../agent-error.js';

/** A text as it is, or the variable or the file that holds it at the time of its use. `prefix` is put before that. */
export type ValueSource = string | (({ readonly env: string } | { readonly file: string }) & { readonly prefix?: string });

export type HeaderSources = Readonly<Record<string, ValueSource>>;

/**
 * A webhook gets a JSON POST with an `Idempotency-Key` and accepts with a 2xx. A command gets the JSON on its input and
 * accepts with exit code 0.
 */
export type ChannelSpec = (
  | { readonly webhook: ValueSource; readonly headers?: HeaderSources }
  | { readonly command: readonly [string, ...string[]] }
) & {
  /** If true it hears the end of every incident, and if false of none. If absent it hears the end of outages only. */
  readonly resolved?: boolean;
};

/** The agent calls this URL regularly, so that the service behind it can page when the calls stop. */
export interface HeartbeatSpec {
  readonly heartbeat: ValueSource;
  readonly headers?: HeaderSources;
  readonly everyMs: number;
}

export type PageSpec = ChannelSpec | HeartbeatSpec;

export const HEARTBEAT_EVERY_MS = { default: 60_000, min: 1000 } as const;

export const isHeartbeat = (spec: PageSpec): spec is HeartbeatSpec => 'heartbeat' in spec;

/** Keeps an absent `resolved` absent, because that differs from false. */
export const resolvedOf = (value: unknown): Pick<ChannelSpec, 'resolved'> =>
  typeof value === 'boolean' ? { resolved: value } : {};

export const isHttpUrl = (text: string): boolean => /^https?:\/\/./i.test(text) && URL.canParse(text);

export const isHeaderValue = (text: string): boolean => /^[\t -~]+$/.test(text);

const RESERVED_HEADER = /^(?:host|connection|keep-alive|upgrade|expect|content-length|transfer-encoding|idempotency-key)$/i;

/** Completes "the header …". Returns undefined if the name can be declared. */
export function objectionToHeader(name: string): string | undefined {
  if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name)) return 'is no name of a header: expected letters, digits and hyphens';
  return RESERVED_HEADER.test(name) ? 'is set by Reknit: remove it' : undefined;
}

/** Reads an entry with `webhook` or `heartbeat` of an agent's configuration. @throws AgentError 'bad-config' */
export function parseHttpEntry(entry: Readonly<Record<string, unknown>>, where: string): PageSpec {
  const kind = entry.webhook === undefined ? 'heartbeat' : 'webhook';
  const url = parseSource(entry[kind], `${where}.${kind}`);
  if (typeof url === 'string' && !isHttpUrl(url)) throw bad(`${where}.${kind} is no URL: expected http:// or https://`);
  const headers = entry.headers === undefined ? {} : { headers: parseHeaders(entry.headers, `${where}.headers`) };
  if (kind === 'webhook') return { webhook: url, ...headers, ...resolvedOf(entry.resolved) };
  const { everyMs = HEARTBEAT_EVERY_MS.default } = entry;
  if (typeof everyMs !== 'number' || everyMs < HEARTBEAT_EVERY_MS.min)
    throw bad(`${where}.everyMs is wrong: expected milliseconds, ${HEARTBEAT_EVERY_MS.min} or more`);
  return { heartbeat: url, ...headers, everyMs };
}

function parseHeaders(value: unknown, where: string): HeaderSources {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw bad(`${where} is not an object`);
  return Object.fromEntries(
    Object.entries(value).map(([name, source]) => {
      const objection = objectionToHeader(name);
      if (objection !== undefined) throw bad(`${where} has a key that ${objection}`);
      return [name, parseSource(source, `${where}.${name}`)];
    }),
  );
}

function parseSource(value: unknown, where: string): ValueSource {
  if (typeof value === 'string') return value;
  const { env, file, prefix } = (value ?? {}) as Readonly<Record<string, unknown>>;
  const before = typeof prefix === 'string' ? { prefix } : {};
  if (typeof env === 'string' && file === undefined) return { env, ...before };
  if (typeof file === 'string' && env === undefined) return { file, ...before };
  throw bad(`${where} is wrong: expected a text, {"env": NAME} or {"file": PATH}`);
}

const bad = (text: string): AgentError => new AgentError('bad-config', `agent configuration: ${text}`);
