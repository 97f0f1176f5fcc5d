// Reads the fields of the cluster's record. Each function throws MalformedBytesError.
import { MalformedBytesError } from '@reknit/base';
import type { NodeId, ProtocolName } from '@reknit/consensus';

export const fields = (value: unknown): Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value) ? { ...value } : malformed('a record is missing');

export const list = <T>(value: unknown, each: (item: unknown) => T): readonly T[] =>
  Array.isArray(value) ? value.map(each) : malformed('a list is missing');

export const text = (value: unknown): string => (typeof value === 'string' ? value : malformed('a text is missing'));

export const whole = (value: unknown): number =>
  typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 ? value : malformed('a number is missing');

export const nodeOf = (value: unknown): NodeId => {
  const id = text(value);
  return /^[0-9a-f]{16}$/.test(id) ? (id as NodeId) : malformed(`${id} is not a member id`);
};

/** Only the name is checked here. The pre-flight checks whether this version can run the protocol. */
export const protocolOf = (value: unknown): ProtocolName => {
  const name = text(value);
  return name === 'raft' || name === 'paxos' || name === 'zab' ? name : malformed(`no protocol ${name}`);
};

export function malformed(what: string): never {
  throw new MalformedBytesError(`not a configuration of this version: ${what}`);
}
