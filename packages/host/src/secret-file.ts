// The cluster's secret in a file, which `reknit secret rotate` changes under running processes. During a rotation a second valid secret
// lies beside it: first the new one in FILE.next, then the old one in FILE.previous.
import { readFileSync, statSync } from 'node:fs';
import { attempt, type RotatingSecret } from '@reknit/base';

export const SECRET_BYTES_MIN = 16;
/** No process uses what it has read for longer than this. A rotation waits as long between its steps. */
export const SECRET_CACHE_MS = 1000;

export const nextSecretPath = (file: string): string => `${file}.next`;
export const previousSecretPath = (file: string): string => `${file}.previous`;

/**
 * Returns the secret that the file holds at each use. No timer runs.
 * @param initial what the caller has read from the file. The last good content stays in use while the file is missing or too short.
 */
export function followSecretFile(file: string, initial: Uint8Array): RotatingSecret {
  let known: RotatingSecret = { current: initial, accepted: [initial] };
  let readAt = Number.NEGATIVE_INFINITY;
  const fresh = (): RotatingSecret => {
    const now = performance.now();
    if (now - readAt < SECRET_CACHE_MS) return known;
    readAt = now;
    // A rotation moves secrets in this direction, so reading in this order misses none.
    const next = secretIn(nextSecretPath(file));
    const current = secretIn(file) ?? known.current;
    const previous = secretIn(previousSecretPath(file));
    known = { current, accepted: [current, next, previous].filter((secret) => secret !== undefined) };
    return known;
  };
  return {
    get current() {
      return fresh().current;
    },
    get accepted() {
      return fresh().accepted;
    },
  };
}

/** Returns a warning if the file's mode lets other users read it. */
export function exposedSecretWarning(file: string): string | undefined {
  // Whoever needs the secret reports that it is missing.
  const mode = attempt(() => statSync(file).mode) ?? 0;
  if ((mode & 0o044) === 0) return undefined;
  return `other users can read the secret in ${file}, and whoever reads it owns the cluster; run  chmod 600 ${file}`;
}

function secretIn(file: string): Uint8Array | undefined {
  const secret = attempt(() => readFileSync(file));
  return secret === undefined || secret.length < SECRET_BYTES_MIN ? undefined : secret;
}
