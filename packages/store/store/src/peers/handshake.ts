// How two members come to trust a session, before anything else travels on it:
//   dialer  → Hello     who I am, whom I want, which cluster, my nonce
//   acceptor → Challenge who I am, my nonce, proof that I know the secret (over both nonces)
//   dialer  → Proof      the same from the other side
//   acceptor → Welcome   or Refused with the reason, which the dialer reports
// A dialer that does not take the acceptor for who it says it is sends an Objection with its proof instead: whoever was started with
// an emptied directory after its peers were replaced has nobody left to dial, and would wait for ever.
// Who joins a cluster does not know it yet: its Hello names no cluster, but its own name and peer URLs, and instead of Welcome
// it is told what it needs to be a member (Admitted). A member that is refused as unknown, by one that was away when it was let in,
// tells it who belongs to the cluster now (News).
// A session for snapshots (copy-link.ts) is greeted in the same way, but begins with CopyHello.
// Proof and Welcome end with the level that their sender speaks, so a peer that is too old is refused last, after every other objection.
// After Welcome the acceptor sends only Receipts, which say that bytes arrive.
// Proofs are HMAC-SHA256 over the whole exchange under the cluster secret, so neither side can be replayed or impersonated.

import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import {
  acceptedSecrets,
  ByteReader,
  ByteWriter,
  type ClusterSecret,
  currentSecret,
  FLOOR_LEVEL,
  unreachable,
  utf8Encode,
} from '@reknit/base';
import { PEER_PROTOCOL_VERSION } from './frames.js';

const MAGIC = 0x52454b4e;
/** An applicant sends this instead of a cluster id. */
export const NO_CLUSTER = 0n;
/** An applicant that joins by name sends this instead of a boot id. */
export const BY_NAME = 'by-name';
/** A self-healing member sends this instead of a boot id to get a Report. Nobody else is sent one. */
export const INQUIRY = 'inquiry';
export const NONCE_BYTES = 16;

export interface Introduction {
  readonly clusterId: bigint;
  readonly from: string;
  readonly to: string;
  readonly incarnation: string;
  /** It is random for each process start. */
  readonly bootId: string;
  readonly nonce: Uint8Array;
}

export type RefusalReason =
  | 'version'
  | 'cluster'
  | 'not-me'
  | 'unknown-member'
  | 'secret'
  | 'incarnation'
  | 'removed'
  | 'duplicate'
  | 'not-ready'
  | 'older';

/** The first frame says what the session is for. */
export type HelloKind = 'hello' | 'copy-hello';

export type HandshakeFrame =
  | { readonly kind: HelloKind; readonly version: number; readonly introduction: Introduction }
  | { readonly kind: 'challenge'; readonly introduction: Introduction; readonly proof: Uint8Array }
  | { readonly kind: 'proof'; readonly proof: Uint8Array; readonly level: number }
  | { readonly kind: 'welcome'; readonly level: number }
  | { readonly kind: 'receipt' }
  | { readonly kind: 'refused'; readonly reason: RefusalReason; readonly detail: string }
  | { readonly kind: 'admitted'; readonly admission: Uint8Array }
  | { readonly kind: 'report'; readonly report: string }
  | ({ readonly kind: 'news' } & News)
  | { readonly kind: 'objection'; readonly reason: RefusalReason; readonly detail: string; readonly proof: Uint8Array };

/** The cluster's members, as far as the sender knows them. */
export interface News {
  /** News from another branch is ignored. */
  readonly branch: string;
  readonly configuration: Uint8Array;
}

const KINDS = [
  'hello',
  'challenge',
  'proof',
  'welcome',
  'refused',
  'admitted',
  'news',
  'objection',
  'receipt',
  'copy-hello',
  'report',
] as const;

export function encodeHandshake(frame: HandshakeFrame): Uint8Array {
  const writer = new ByteWriter().u32(MAGIC).u8(KINDS.indexOf(frame.kind));
  switch (frame.kind) {
    case 'hello':
    case 'copy-hello':
      writer.u16(frame.version);
      writeIntroduction(writer, frame.introduction);
      break;
    case 'challenge':
      writeIntroduction(writer, frame.introduction);
      writer.bytes(frame.proof);
      break;
    case 'proof':
      writer.bytes(frame.proof).u32(frame.level);
      break;
    case 'welcome':
      // The first byte tells 0.7.0 that receipts will follow.
      writer.bool(true).u32(frame.level);
      break;
    case 'receipt':
      break;
    case 'refused':
      writer.string(frame.reason).string(frame.detail);
      break;
    case 'admitted':
      writer.bytes(frame.admission);
      break;
    case 'report':
      writer.string(frame.report);
      break;
    case 'news':
      writer.string(frame.branch).bytes(frame.configuration);
      break;
    case 'objection':
      writer.string(frame.reason).string(frame.detail).bytes(frame.proof);
      break;
  }
  return writer.copy();
}

/** Returns undefined if the bytes are not a Reknit handshake. Throws MalformedBytesError if they end too early. */
export function decodeHandshake(bytes: Uint8Array): HandshakeFrame | undefined {
  const reader = new ByteReader(bytes);
  if (reader.u32() !== MAGIC) return undefined;
  const kind = KINDS[reader.u8()];
  switch (kind) {
    case undefined:
      return undefined;
    case 'hello':
    case 'copy-hello':
      return { kind, version: reader.u16(), introduction: readIntroduction(reader) };
    case 'challenge':
      return { kind, introduction: readIntroduction(reader), proof: reader.bytesView().slice() };
    case 'proof':
      return { kind, proof: reader.bytesView().slice(), level: readLevel(reader) };
    case 'welcome':
      if (reader.remaining > 0) reader.bool();
      return { kind, level: readLevel(reader) };
    case 'receipt':
      return { kind };
    case 'refused':
      return { kind, reason: reader.string() as RefusalReason, detail: reader.string() };
    case 'admitted':
      return { kind, admission: reader.bytesView().slice() };
    case 'report':
      return { kind, report: reader.string() };
    case 'news':
      return { kind, branch: reader.string(), configuration: reader.bytesView().slice() };
    case 'objection':
      return { kind, reason: reader.string() as RefusalReason, detail: reader.string(), proof: reader.bytesView().slice() };
    default:
      return unreachable(kind);
  }
}

/** @param side keeps the two proofs of one exchange apart, so that one cannot be sent back as the other */
export function prove(
  secret: ClusterSecret,
  side: 'dialer' | 'acceptor',
  hello: Introduction,
  challenge: Introduction,
): Uint8Array {
  const writer = new ByteWriter().string(side).u16(PEER_PROTOCOL_VERSION);
  writeIntroduction(writer, hello);
  writeIntroduction(writer, challenge);
  return hmac(sha256, currentSecret(secret), writer.view());
}

/** Tells whether the other side's proof holds. During a rotation it may be made with either secret. */
export const isProvenBy = (
  proof: Uint8Array,
  secret: ClusterSecret,
  side: 'dialer' | 'acceptor',
  hello: Introduction,
  challenge: Introduction,
): boolean => acceptedSecrets(secret).some((candidate) => proofHolds(proof, prove(candidate, side, hello, challenge)));

/** The comparison takes the same time wherever the two differ. */
export function proofHolds(proof: Uint8Array, expected: Uint8Array): boolean {
  if (proof.length !== expected.length) return false;
  let difference = 0;
  for (let at = 0; at < expected.length; at++) difference |= proof[at]! ^ expected[at]!;
  return difference === 0;
}

/**
 * With this a node proves to an agent that it knows the secret and is the expected process. The proof includes the name, so a
 * process that takes a dead member's port cannot relay the proof of a living one.
 */
export function identityProof(
  secret: ClusterSecret,
  challenge: string,
  name: string,
  pid: number,
  startTime: number,
  incarnation: string,
  bootId: string,
): Uint8Array {
  return hmac(
    sha256,
    currentSecret(secret),
    utf8Encode(`reknit identity|${challenge}|${name}|${pid}|${startTime}|${incarnation}|${bootId}`),
  );
}

/** Versions up to 0.7.0 send none. */
const readLevel = (reader: ByteReader): number => (reader.remaining === 0 ? FLOOR_LEVEL : reader.u32());

function writeIntroduction(writer: ByteWriter, introduction: Introduction): void {
  writer.bigU64(introduction.clusterId).string(introduction.from).string(introduction.to);
  writer.string(introduction.incarnation).string(introduction.bootId).bytes(introduction.nonce);
}

function readIntroduction(reader: ByteReader): Introduction {
  return {
    clusterId: reader.bigU64(),
    from: reader.string(),
    to: reader.string(),
    incarnation: reader.string(),
    bootId: reader.string(),
    nonce: reader.bytesView().slice(),
  };
}
