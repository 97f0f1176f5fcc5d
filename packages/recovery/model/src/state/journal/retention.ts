// How long the store keeps final incidents. Incidents that are open or wait for a person are never deleted.
import type { Millis } from '@reknit/base';

/** The store keeps at most this many final incidents of about 8 kB each. */
export const FINAL_MAX = 1000;
/** The newest are kept at any age, so that a controller with a wrong clock cannot delete the recent history. */
export const FINAL_MIN = 100;
export const RETENTION_MS: Millis = 365 * 86_400_000;

export const isPastRetention = (closedAt: number, now: number): boolean => now - closedAt > RETENTION_MS;

/** @param final least recently written first; `closedAt` is undefined for a record of a later version */
export function expiredAmong<Final extends { readonly closedAt: number | undefined }>(
  final: readonly Final[],
  now: number,
): readonly Final[] {
  return final
    .slice(0, -FINAL_MIN)
    .filter(({ closedAt }, at) => at < final.length - FINAL_MAX || (closedAt !== undefined && isPastRetention(closedAt, now)));
}
