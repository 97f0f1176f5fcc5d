// The JSON notice by which members tell each other about the genesis. Anything but exactly this shape throws MalformedBytesError,
// which ends the session.
import { MalformedBytesError, utf8Decode, utf8Encode } from '@reknit/base';
import type { RestoreOrigin } from '../restore/restored-record.js';
import type { Genesis } from '../storage/data-directory.js';
import { isProtocolName } from './protocol.js';

export interface GenesisNotice {
  readonly incarnation: string;
  /** The protocol with which the sender would begin the cluster. */
  readonly protocol: string;
  readonly genesis: Genesis | undefined;
  /** It is undefined unless a restore made the sender's directory. */
  readonly restored?: RestoreOrigin | undefined;
}

export const encodeGenesisNotice = (notice: GenesisNotice): Uint8Array => utf8Encode(JSON.stringify(notice));

export function decodeGenesisNotice(bytes: Uint8Array): GenesisNotice {
  const { incarnation, protocol, genesis, restored } = record(parse(bytes));
  return {
    incarnation: text(incarnation),
    protocol: text(protocol),
    genesis: genesis === undefined ? undefined : genesisOf(record(genesis)),
    ...(restored === undefined ? {} : { restored: originOf(record(restored)) }),
  };
}

function originOf({ sha256, revisions, jumpTo, revision: restored }: Readonly<Record<string, unknown>>): RestoreOrigin {
  if (revisions !== 'jump' && revisions !== 'keep') return malformed();
  return {
    sha256: text(sha256),
    revisions,
    jumpTo: revision(jumpTo),
    ...(restored === undefined ? {} : { revision: revision(restored) }),
  };
}

export function genesisOf({ branch, voters, protocol, started, jumpTo }: Readonly<Record<string, unknown>>): Genesis {
  if (typeof started !== 'boolean' || !isProtocolName(protocol)) return malformed();
  const entries = Object.entries(record(voters)).map(([id, incarnation]) => [id, text(incarnation)] as const);
  return {
    branch: text(branch),
    voters: Object.fromEntries(entries),
    protocol,
    started,
    ...(jumpTo === undefined ? {} : { jumpTo: revision(jumpTo) }),
  };
}

function parse(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(utf8Decode(bytes));
  } catch {
    return malformed();
  }
}

const record = (value: unknown): Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null ? { ...value } : malformed();

const text = (value: unknown): string => (typeof value === 'string' ? value : malformed());

const revision = (value: unknown): number => (typeof value === 'number' && Number.isSafeInteger(value) ? value : malformed());

function malformed(): never {
  throw new MalformedBytesError('a notice without a genesis record');
}
