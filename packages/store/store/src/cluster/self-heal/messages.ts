// What a self-healing member and its peers tell each other in an applicant's session (peers/handshake.ts). It first asks each peer for
// a report. If the cluster exists, it then applies with a claim.
import { MalformedBytesError } from '@reknit/base';
import { fields, list, malformed, text, whole } from '../../configuration/record-fields.js';
import type { Genesis } from '../../storage/data-directory.js';
import { genesisOf } from '../genesis-notice.js';

/** Why a member has stopped although its data are readable. */
export type OutAs = 'quarantined' | 'forked' | 'removed';

const OUT_AS: readonly OutAs[] = ['quarantined', 'forked', 'removed'];

export interface PeerReport {
  /** Its directory has never taken part in a cluster, and was not restored. */
  readonly isEmpty: boolean;
  readonly genesis: Genesis | undefined;
  /** The names of the members that it hears from, including its own if it takes part. */
  readonly living: readonly string[];
  /** The incarnations of the members that it knows. */
  readonly incarnations: readonly string[];
  /** The ids of all removed members. */
  readonly removed: readonly string[];
  /** The incarnations of the members that it does not hear, and without which a keyspace has no majority. */
  readonly needed: readonly string[];
  readonly outAs?: OutAs | undefined;
  /** It has returned from a quarantine. */
  readonly hasReturned?: boolean | undefined;
}

export const NO_REPORT: PeerReport = {
  isEmpty: false,
  genesis: undefined,
  living: [],
  incarnations: [],
  removed: [],
  needed: [],
};

/** What a directory says about its data. A field is undefined if its file cannot be read. */
export interface HeldData {
  readonly branch: string | undefined;
  /** The ids of the shards of which it has a replica. */
  readonly shards: readonly number[] | undefined;
}

export interface Claim {
  /** The data that the applicant would set aside. */
  readonly held: HeldData | undefined;
  /** `gone`: no peer hears the member of this name, and its address leads to the applicant. `self`: that member itself asks. */
  readonly predecessor: 'gone' | 'self' | 'unknown';
}

/** The claim travels in the place of a boot id, which the proof covers. */
const CLAIM = 'self-heal ';

export const encodeClaim = (claim: Claim): string => CLAIM + JSON.stringify(claim);

/** Returns undefined for any other applicant. Throws MalformedBytesError. */
export function decodeClaim(bootId: string): Claim | undefined {
  if (!bootId.startsWith(CLAIM)) return undefined;
  const { held, predecessor } = parse(bootId.slice(CLAIM.length));
  return {
    held: optional(held, heldOf),
    predecessor: predecessor === 'gone' || predecessor === 'self' ? predecessor : 'unknown',
  };
}

export const encodeReport = (report: PeerReport): string => JSON.stringify(report);

/** Returns undefined for a malformed one. */
export function decodeReport(json: string): PeerReport | undefined {
  try {
    const { isEmpty, genesis, living, incarnations, removed, needed, outAs, hasReturned } = parse(json);
    return {
      isEmpty: isEmpty === true,
      genesis: optional(genesis, (given) => genesisOf(fields(given))),
      living: list(living, text),
      incarnations: list(incarnations, text),
      removed: list(removed, text),
      needed: list(needed, text),
      hasReturned: hasReturned === true,
      outAs: OUT_AS.find((known) => known === outAs),
    };
  } catch (error) {
    if (error instanceof MalformedBytesError) return undefined;
    throw error;
  }
}

function heldOf(value: unknown): HeldData {
  const { branch, shards } = fields(value);
  return { branch: optional(branch, text), shards: optional(shards, (ids) => list(ids, whole)) };
}

const optional = <T>(value: unknown, read: (value: unknown) => T): T | undefined =>
  value === undefined ? undefined : read(value);

function parse(json: string): Readonly<Record<string, unknown>> {
  try {
    return fields(JSON.parse(json));
  } catch {
    return malformed('no JSON object');
  }
}
