// Who makes a call, and how a log entry records that. The permission of a write is checked when its entry is applied, so that all
// members decide alike and a permission that was revoked in the meantime no longer counts.
//
// caller:           `u8 kind`, and for a user `string name | u64 token revision`
// write of a user:  `u8 operation | caller | request bytes`
import { ByteReader, ByteWriter, concatBytes, MalformedBytesError } from '@reknit/base';

export type Caller =
  | { readonly kind: 'anonymous' }
  /** A member itself, or a program that has proved the cluster's secret. It passes every check. */
  | { readonly kind: 'cluster' }
  | {
      readonly kind: 'user';
      readonly name: string;
      /** The auth revision that a JWT states. It is 0 for simple tokens and certificates, which other changes do not outdate. */
      readonly tokenRevision: number;
    };

export const ANONYMOUS: Caller = { kind: 'anonymous' };
export const CLUSTER: Caller = { kind: 'cluster' };

/** The positions are part of the log's format. */
const KINDS: readonly Caller['kind'][] = ['anonymous', 'cluster', 'user'];

export interface CallerRequest {
  /** An `Operation` for a write, or an `AuthChange` for a change of users and roles. */
  readonly operation: number;
  readonly caller: Caller;
  readonly request: Uint8Array;
}

export function encodeCallerRequest({ operation, caller, request }: CallerRequest): Uint8Array {
  const head = new ByteWriter().u8(operation).u8(KINDS.indexOf(caller.kind));
  if (caller.kind === 'user') head.string(caller.name).u64(caller.tokenRevision);
  return concatBytes([head.view(), request]);
}

/** The request is a view of the bytes. Throws MalformedBytesError. */
export function decodeCallerRequest(bytes: Uint8Array): CallerRequest {
  const from = new ByteReader(bytes);
  const operation = from.u8();
  const kind = KINDS[from.u8()];
  if (kind === undefined) throw new MalformedBytesError('a caller of an unknown kind');
  const caller: Caller = kind === 'user' ? { kind, name: from.string(), tokenRevision: from.u64() } : { kind };
  return { operation, caller, request: from.rawView(from.remaining) };
}
