// Parses sizes, percentages and addresses as people write them.

const PREFIXES = 'kmgt';
const SIZE = /^(\d{1,20}(?:\.\d{1,20})?)\s*(?:([kmgt])(ib|i|b)?|b|bytes?)?$/;

/**
 * Returns undefined unless the text is an amount of bytes, such as `10MB` or a bare number. `MB` counts in thousands.
 * `MiB`, `Mi` and `M` count in 1024s, as `M` does for logrotate, systemd and Docker. Capitals do not matter.
 */
export function parseBytes(text: string): number | undefined {
  const [, amount, prefix, suffix] = SIZE.exec(text.toLowerCase()) ?? [];
  if (amount === undefined) return undefined;
  const power = prefix === undefined ? 0 : PREFIXES.indexOf(prefix) + 1;
  return Math.round(Number(amount) * (suffix === 'b' ? 1000 : 1024) ** power);
}

/** Parses `10%` as 0.1, and returns undefined for anything else. */
export function parseShare(text: string): number | undefined {
  const found = /^(\d+(?:\.\d+)?)\s*%$/.exec(text);
  const share = found === null ? Number.NaN : Number(found[1]) / 100;
  return share >= 0 && share <= 1 ? share : undefined;
}

export const PORT_MAX = 65_535;

/** Accepts `host:port` and `[::1]:port`. */
export function isAddress(text: string): boolean {
  const found = /^(\[[0-9a-fA-F:]+\]|[^\s:/[\]]+):(\d+)$/.exec(text);
  const port = Number(found?.[2]);
  return port >= 1 && port <= PORT_MAX;
}
