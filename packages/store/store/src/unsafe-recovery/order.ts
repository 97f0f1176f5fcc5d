// An operator's order to one survivor to continue alone, after the majority is lost for good. The order is bound to the member's
// report, names every member that is given up, expires, and is signed with the cluster's secret. The member only stores it and
// ends. Its next start carries it out.

import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import {
  acceptedSecrets,
  type ClusterSecret,
  currentSecret,
  MalformedBytesError,
  toHex,
  utf8Decode,
  utf8Encode,
} from '@reknit/base';
import { StartError } from '../start-error.js';
import type { RecoveryMember } from './report.js';
import { type Choice, chooseSurvivor, type HoldingsReport, holdingsOf } from './report.js';

export interface RecoveryOrder {
  /** The fingerprint of the member's report. */
  readonly fingerprint: string;
  /** The ids of all other members. */
  readonly abandon: readonly string[];
  /** The expiry time in ms since 1970. */
  readonly expiresAt: number;
  /** The result of `proveRecoveryOrder`. */
  readonly proof: string;
}

export type OrderAnswer =
  | { readonly accepted: true; readonly branch: string }
  | { readonly accepted: false; readonly status: 400 | 401 | 409; readonly reason: string };

/** @param secret the cluster's secret */
export const proveRecoveryOrder = (
  secret: Uint8Array,
  { fingerprint, abandon, expiresAt }: Omit<RecoveryOrder, 'proof'>,
): string =>
  toHex(hmac(sha256, secret, utf8Encode(`reknit unsafe recovery|${fingerprint}|${[...abandon].sort().join()}|${expiresAt}`)));

/** Throws MalformedBytesError. */
export function decodeRecoveryOrder(body: Uint8Array): RecoveryOrder {
  const { fingerprint, abandon, expiresAt, proof } = parse(body);
  const ids = Array.isArray(abandon) && abandon.every((id): id is string => typeof id === 'string') ? abandon : undefined;
  if (typeof fingerprint !== 'string' || typeof expiresAt !== 'number' || typeof proof !== 'string' || ids === undefined)
    throw new MalformedBytesError('an order is { fingerprint, abandon: [ids], expiresAt, proof }');
  return { fingerprint, abandon: ids, expiresAt, proof };
}

/** If the order is accepted, the member ends as soon as the answer is on its way. */
export function takeRecoveryOrder(member: RecoveryMember, order: RecoveryOrder): OrderAnswer {
  const refuse = (status: 400 | 401 | 409, reason: string): OrderAnswer => ({ accepted: false, status, reason });
  // The proof is over 256 bits of a keyed hash: how long a comparison takes tells nothing that helps to forge one.
  if (!acceptedSecrets(member.options.secret).some((secret) => order.proof === proveRecoveryOrder(secret, order)))
    return refuse(401, 'the proof of the cluster secret does not hold');
  if (member.runtime.clock.wall() > order.expiresAt) return refuse(409, 'the order has expired: look at the report again');
  const report = holdingsOf(member);
  if (report === undefined) return refuse(409, 'the cluster has not begun: there is nothing to recover');
  if (report.hasQuorum) return refuse(409, 'there is a leader: a cluster that has its quorum is changed by  reknit member');
  if (report.fingerprint !== order.fingerprint)
    return refuse(409, 'the data of this member have changed since the report: request a new report');
  const others = report.members.filter(({ id }) => id !== report.id);
  if (
    others
      .map(({ id }) => id)
      .sort()
      .join() !== [...order.abandon].sort().join()
  )
    return refuse(
      409,
      `the order must name all other members, which are removed permanently: ${others.map(({ id, name }) => `${id} ${name}`).join(', ')}`,
    );
  const branch = toHex(member.runtime.random.bytes(8));
  member.directory.orderUnsafeRecovery({ branch, abandoned: order.abandon, fingerprint: order.fingerprint });
  member.runtime.log.log('warn', 'unsafe recovery ordered: the next start begins a new branch', {
    branch,
    abandoned: order.abandon.join(),
  });
  member.runtime.clock.after(ANSWER_MS, () => member.fail(orderedToContinueAlone()));
  return { accepted: true, branch };
}

export const orderedToContinueAlone = (): StartError =>
  new StartError('unsafe-recovery', 'this member was ordered to continue alone', 'start it again: the order is carried out then');

/** The answer has left after this many ms. */
const ANSWER_MS = 50;

function parse(body: Uint8Array): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(utf8Decode(body)));
  } catch {
    throw new MalformedBytesError('the order must be JSON');
  }
}

/** Lets a driver choose a survivor and sign the order, knowing the members only by their HTTP answers. */
export interface LastResort {
  /** @param reports the members' answers to `GET /reknit/unsafe-recovery` */
  choose(reports: readonly object[]): Choice | undefined;
  prove(order: Omit<RecoveryOrder, 'proof'>): string;
}

/** @param secret the cluster's secret */
export const lastResortOf = (secret: ClusterSecret): LastResort => ({
  choose: (reports) => chooseSurvivor(reports as readonly HoldingsReport[]),
  prove: (order) => proveRecoveryOrder(currentSecret(secret), order),
});
