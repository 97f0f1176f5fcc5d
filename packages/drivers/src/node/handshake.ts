// Proves who serves on a port. The answer to a fresh challenge is bound to name, pid, start time, incarnation and boot by
// the cluster's secret. A replayed answer, another node's answer or a foreign server counts as no answer.
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Boot } from '@reknit/recovery';

/** Sixteen random bytes can be neither guessed nor repeated. */
export const CHALLENGE_BYTES = 16;

interface Claim {
  readonly name: string;
  readonly incarnation: string;
  readonly bootId: string;
  readonly pid: number;
  readonly startTime: number;
  readonly proof: string;
}

/** Returns undefined unless the body proves that this subject answered. */
export function verifiedBoot(body: string, subject: string, challenge: string, secret: Uint8Array): Boot | undefined {
  const claim = parseClaim(body);
  if (claim === undefined || claim.name !== subject) return undefined;
  const { pid, startTime, incarnation, bootId } = claim;
  if (!equalHex(claim.proof, proofOf(secret, challenge, { name: subject, pid, startTime, incarnation, bootId })))
    return undefined;
  return { process: { pid, startTime }, bootId, incarnation };
}

export const proofOf = (
  secret: Uint8Array,
  challenge: string,
  { name, pid, startTime, incarnation, bootId }: Pick<Claim, 'name' | 'pid' | 'startTime' | 'incarnation' | 'bootId'>,
): string =>
  createHmac('sha256', secret)
    .update(`reknit identity|${challenge}|${name}|${pid}|${startTime}|${incarnation}|${bootId}`)
    .digest('hex');

function equalHex(left: string, right: string): boolean {
  const a = Buffer.from(left, 'hex');
  const b = Buffer.from(right, 'hex');
  return a.length === b.length && timingSafeEqual(a, b);
}

function parseClaim(body: string): Claim | undefined {
  try {
    const value: unknown = JSON.parse(body);
    return isClaim(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

function isClaim(value: unknown): value is Claim {
  if (typeof value !== 'object' || value === null) return false;
  const { name, incarnation, bootId, pid, startTime, proof } = value as Record<string, unknown>;
  const texts = [name, incarnation, bootId, proof].every((text) => typeof text === 'string');
  return texts && [pid, startTime].every((number) => typeof number === 'number');
}
