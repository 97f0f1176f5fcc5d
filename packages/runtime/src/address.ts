// Sessions are addressed as `host:port`, `[::1]:port` or `unix:/path`, on Node and in the simulator alike. The prefix `tls:` asks
// for TLS, which the simulator does not model.

export type Address =
  { readonly kind: 'tcp'; readonly host: string; readonly port: number } | { readonly kind: 'unix'; readonly path: string };

/** A host may be named `tls`, so the prefix counts only before a whole address. */
const TLS_PREFIX = /^tls:(?=.*:)/;

export const usesTls = (address: string): boolean => TLS_PREFIX.test(address);
export const withoutTls = (address: string): string => address.replace(TLS_PREFIX, '');

/** Turns `http://host:1` into `host:1`, and `https://host:1` into `tls:host:1`. */
export const addressOfUrl = (url: string): string =>
  (url.startsWith('https://') ? 'tls:' : '') + url.replace(/^[a-z]+:\/\//, '').replace(/\/.*$/, '');

export function parseAddress(address: string): Address {
  const text = withoutTls(address);
  if (text.startsWith('unix:')) return { kind: 'unix', path: text.slice('unix:'.length) };
  const match = /^(?:\[([^\]]+)\]|([^:]*)):(\d+)$/.exec(text);
  const port = Number(match?.[3]);
  if (match === null || port > 65_535)
    throw new Error(`"${text}" is not an address: expected host:port, [ipv6]:port or unix:/path`);
  return { kind: 'tcp', host: match[1] ?? match[2] ?? '', port };
}

export function formatAddress(host: string | undefined, port: number | undefined): string {
  const name = host ?? '';
  return name.includes(':') ? `[${name}]:${port}` : `${name}:${port}`;
}
