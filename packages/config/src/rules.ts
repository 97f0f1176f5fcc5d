// The rules for values that the schema shares with the code that uses them. They load neither valibot nor yaml.

/** Returns whether `address`, given as `host:port`, is a loopback address. */
export const isLoopback = (address: string): boolean => /^(localhost|127\.\d+\.\d+\.\d+|\[::1\]):/.test(address);

/** Other machines cannot reach an agent at a wildcard address. */
export const isWildcard = (address: string): boolean => /^(0\.0\.0\.0|\[::\]):/.test(address);

/** The ports right after the agent's are those of its metrics, of the dashboard, and of other agents on the same machine. */
const TUNNEL_PORT_OFFSET = 100;

/** @param agent the `host:port` of the host's agent @param declared `fleet.tunnelPort` */
export const tunnelPortOf = (agent: string, declared: number | undefined): number =>
  declared ?? Number(agent.split(':').at(-1)) + TUNNEL_PORT_OFFSET;

export const isInS3 = (to: string): boolean => to.startsWith('s3://');

const HOUR_MS = 3_600_000;

/** A restore replays an hour of log at most, and a mistake that is noticed within a week can be undone. */
export const BACKUP_DEFAULTS = { everyMs: HOUR_MS, keepMs: 7 * 24 * HOUR_MS, verifyEveryMs: 6 * HOUR_MS } as const;

export const LOG_DEFAULTS = { bytesMax: 10 * 1024 * 1024, keep: 3 };

export const isHeartbeat = <Spec extends object>(spec: Spec): spec is Extract<Spec, { readonly heartbeat: unknown }> =>
  'heartbeat' in spec;

/** The key that an entry of `pages` begins with. */
export const PAGE_KINDS = ['webhook', 'command', 'heartbeat', 'email'] as const;
export type PageKind = (typeof PAGE_KINDS)[number];

export const HEARTBEAT_EVERY_MS = { default: 60_000, min: 1000 } as const;

export const isHttpUrl = (text: string): boolean => /^https?:\/\/./i.test(text) && URL.canParse(text);

export const isHeaderValue = (text: string): boolean => /^[\t -~]+$/.test(text);

const RESERVED_HEADER = /^(?:host|connection|keep-alive|upgrade|expect|content-length|transfer-encoding|idempotency-key)$/i;

/** Completes "the header …". Returns undefined if the name can be declared. */
export function objectionToHeader(name: string): string | undefined {
  if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name)) return 'is not a valid header name: expected letters, digits and hyphens';
  return RESERVED_HEADER.test(name) ? 'is set by Reknit: remove it' : undefined;
}

export const PAGE_FORMATS = [
  'slack',
  'discord',
  'teams',
  'pagerduty',
  'alertmanager',
  'dingtalk',
  'wecom',
  'feishu',
  'telegram',
  'ntfy',
] as const;
export type PageFormatName = (typeof PAGE_FORMATS)[number];

/** These services refuse Reknit's own JSON, or show it raw. Slack shows its `text`. */
const FORMATS_BY_HOST: ReadonlyMap<string, PageFormatName> = new Map([
  ['api.telegram.org', 'telegram'],
  ['events.eu.pagerduty.com', 'pagerduty'],
  ['events.pagerduty.com', 'pagerduty'],
  ['ntfy.sh', 'ntfy'],
  ['oapi.dingtalk.com', 'dingtalk'],
  ['qyapi.weixin.qq.com', 'wecom'],
]);

/** With a template ntfy makes a message of any JSON. */
export function formatNeededBy(webhook: unknown): PageFormatName | undefined {
  const address = typeof webhook === 'string' ? URL.parse(webhook) : null;
  if (address === null || address.searchParams.has('template') || address.searchParams.has('tpl')) return undefined;
  return FORMATS_BY_HOST.get(address.hostname);
}

export const discovers = <Settings extends { readonly discover?: boolean }>(watch: Settings | undefined): watch is Settings =>
  watch !== undefined && watch.discover !== false;

/** Returns whether `watch.ignore` has one of the names of a thing. */
export const isIgnored = (watch: { readonly ignore?: readonly string[] } | undefined, names: readonly string[]): boolean =>
  watch?.ignore?.some((pattern) => names.some((name) => matches(name, pattern))) === true;

/** `*` stands for any text. */
function matches(name: string, pattern: string): boolean {
  const [first = '', ...others] = pattern.split('*');
  const last = others.pop();
  if (last === undefined) return name === first;
  let at = first.length;
  for (const part of others) {
    const found = name.indexOf(part, at);
    if (found === -1) return false;
    at = found + part.length;
  }
  return name.startsWith(first) && name.endsWith(last) && name.length - last.length >= at;
}
