// Proves who serves on a port. The answer to a fresh challenge is bound to name, pid, start time, incarnation and boot by
// the cluster's secret. A replayed answer, another node's answer or a foreign server counts as no answer.

import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Boot } from '@reknit/model';
import type { ProcessIdentity } from '@reknit/runtime';
import * as v from 'valibot';
import { parseAs } from './parse-as.js';

/** Sixteen random bytes can be neither guessed nor repeated. */
export const CHALLENGE_BYTES = 16;

const CLAIM = v.object({
  name: v.string(),
  incarnation: v.string(),
  bootId: v.string(),
  pid: v.number(),
  startTime: v.number(),
  proof: v.string(),
});

/** Returns undefined unless the body proves that this subject answered. */
export function verifiedBoot(body: string, subject: string, challenge: string, secret: Uint8Array): Boot | undefined {
  const claim = parseAs(CLAIM, body);
  if (claim === undefined || claim.name !== subject) return undefined;
  const { pid, startTime, incarnation, bootId } = claim;
  if (!equalHex(claim.proof, proofOf(secret, challenge, claim))) return undefined;
  return { process: { pid, startTime }, bootId, incarnation };
}

export const proofOf = (
  secret: Uint8Array,
  challenge: string,
  { name, pid, startTime, incarnation, bootId }: ProcessIdentity & Readonly<Record<'name' | 'incarnation' | 'bootId', string>>,
): string =>
  createHmac('sha256', secret)
    .update(`reknit identity|${challenge}|${name}|${pid}|${startTime}|${incarnation}|${bootId}`)
    .digest('hex');

function equalHex(left: string, right: string): boolean {
  const a = Buffer.from(left, 'hex');
  const b = Buffer.from(right, 'hex');
  return a.length === b.length && timingSafeEqual(a, b);
}
