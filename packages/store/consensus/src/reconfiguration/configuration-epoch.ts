// A configuration epoch says who votes, who learns and which protocol runs, from one stop-sign to the next. Fields and variables
// that hold one are called `stage`, because `epoch` is its number.
import { ByteReader, ByteWriter, MalformedBytesError } from '@reknit/base';
import type { ProtocolName } from '../replica.js';
import type { Epoch, Index, NodeId } from '../types.js';

export interface ConfigurationEpoch {
  readonly epoch: Epoch;
  readonly protocol: ProtocolName;
  /** There is at least one voter. */
  readonly voters: readonly NodeId[];
  /** The learners at the start of the epoch. Decided entries may change them later. */
  readonly learners: readonly NodeId[];
  /** The id of the change that led here, which makes a repeated request harmless. It is empty in the first epoch. */
  readonly plan: string;
  /** This voter campaigns as soon as it has begun the epoch. The others wait for a normal time-out. */
  readonly preferred: NodeId | undefined;
}

/** An epoch ended with the stop-sign at `index`. Whatever it decided beyond that index is void. */
export interface EpochEnd {
  readonly epoch: Epoch;
  readonly index: Index;
  readonly next: ConfigurationEpoch;
}

const FORMAT = 1;
/** The positions in this list are stored, and must never change. */
const PROTOCOLS: readonly ProtocolName[] = ['raft', 'paxos', 'zab'];
/** This is far above the size of any group. It bounds what a malformed message can make us read. */
const MEMBERS_MAX = 1024;

/** The payload of a stop-sign. */
export function encodeConfigurationEpoch(stage: ConfigurationEpoch): Uint8Array {
  const writer = new ByteWriter();
  writeConfigurationEpoch(stage, writer);
  return writer.copy();
}

/** Throws MalformedBytesError. */
export const decodeConfigurationEpoch = (payload: Uint8Array): ConfigurationEpoch =>
  readConfigurationEpoch(new ByteReader(payload));

export function writeConfigurationEpoch(
  { epoch, protocol, voters, learners, plan, preferred }: ConfigurationEpoch,
  writer: ByteWriter,
): void {
  writer.u8(FORMAT).u64(epoch).u8(PROTOCOLS.indexOf(protocol));
  writeIds(voters, writer);
  writeIds(learners, writer);
  writer.string(plan).string(preferred ?? '');
}

export function readConfigurationEpoch(reader: ByteReader): ConfigurationEpoch {
  const format = reader.u8();
  if (format !== FORMAT) throw new MalformedBytesError(`a stage of format ${format}`);
  const epoch = reader.u64() as Epoch;
  const protocol = PROTOCOLS[reader.u8()];
  if (protocol === undefined) throw new MalformedBytesError('a stage of unknown protocol');
  const voters = readIds(reader);
  if (voters.length === 0) throw new MalformedBytesError('a stage without voters');
  const learners = readIds(reader);
  const plan = reader.string();
  const preferred = reader.string();
  return { epoch, protocol, voters, learners, plan, preferred: preferred === '' ? undefined : (preferred as NodeId) };
}

export const isMemberOf = ({ voters, learners }: ConfigurationEpoch, id: NodeId): boolean =>
  voters.includes(id) || learners.includes(id);

function writeIds(ids: readonly NodeId[], writer: ByteWriter): void {
  writer.u32(ids.length);
  for (const id of ids) writer.string(id);
}

function readIds(reader: ByteReader): readonly NodeId[] {
  const count = reader.u32();
  if (count > MEMBERS_MAX) throw new MalformedBytesError(`a stage of ${count} members`);
  // Ids from the wire get their brand here.
  return Array.from({ length: count }, () => reader.string() as NodeId);
}
