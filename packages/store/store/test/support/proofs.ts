// Proofs of the cluster's secret, as a client makes them.
import { createHmac } from 'node:crypto';
import { PROOF_HEADER, provenText } from '@reknit/base';

/** With this metadata a test member answers its own challenge, as an agent's client would. */
export const AS_AGENT: Readonly<Record<string, string>> = { 'reknit-keyspace': '_system', [PROOF_HEADER]: 'on demand' };

/** Returns the metadata of a call that may write to this keyspace. */
export const writingTo = (keyspace: string): Readonly<Record<string, string>> =>
  keyspace === '_system' ? AS_AGENT : { 'reknit-keyspace': keyspace };

let nonces = 0;

export function proofOver(challenge: string, secret: Uint8Array, target: string): Record<string, string> {
  const nonce = String(nonces++).padStart(24, '0');
  const code = createHmac('sha256', secret)
    .update(provenText(challenge, nonce, target))
    .digest('hex');
  return { [PROOF_HEADER]: `${challenge}.${nonce}.${code}` };
}
