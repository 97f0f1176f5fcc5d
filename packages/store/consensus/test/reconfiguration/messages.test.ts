import { ByteReader, MalformedBytesError } from '@reknit/base';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type ConfigurationEpoch,
  type ControlMessage,
  decodeConfigurationEpoch,
  decodeControl,
  type Epoch,
  encodeConfigurationEpoch,
  encodeControl,
  type NodeId,
} from '../../src/index.js';
import { encoded } from '../support/base-sandbox.js';
import { afterIndex, describeCodec, index, kind, round } from '../support/codec.js';

const epochs = fc.nat(2 ** 40) as fc.Arbitrary<number> as fc.Arbitrary<Epoch>;
const ids = fc.array(fc.constantFrom(...(['n1', 'n2', 'n3', '0123456789abcdef'] as NodeId[])), { maxLength: 7 });

const stageOf = (epoch: fc.Arbitrary<Epoch>): fc.Arbitrary<ConfigurationEpoch> =>
  fc.record({
    epoch,
    protocol: fc.constantFrom('raft', 'paxos', 'zab'),
    voters: ids.filter(({ length }) => length > 0),
    learners: ids,
    plan: fc.string(),
    preferred: fc.option(fc.constant('n1' as NodeId), { nil: undefined }),
  });

const ends = fc
  .record({ epoch: epochs, index, next: stageOf(epochs) })
  .map(({ epoch, index, next }) => ({ epoch, index, next: { ...next, epoch: (epoch + 1) as Epoch } }));

const message: fc.Arbitrary<ControlMessage> = fc.oneof(
  fc.record({ kind: kind('stopped'), end: ends }),
  fc.record({ kind: kind('fetch'), epoch: epochs, from: index }),
  fc.record({ kind: kind('decided'), end: ends, entries: afterIndex.map(({ entries }) => entries) }),
  fc.record({ kind: kind('offer'), epoch: epochs, index, indexRound: round }),
  fc.record({ kind: kind('started'), epoch: epochs, decided: fc.boolean() }),
  fc.record({ kind: kind('prepare'), stage: stageOf(epochs) }),
  fc.record({ kind: kind('prepared'), plan: fc.string(), stored: index, refusal: fc.string() }),
  fc.record({ kind: kind('mend'), epoch: epochs, from: index }),
  fc.record({ kind: kind('mended'), epoch: epochs, entries: afterIndex.map(({ entries }) => entries) }),
);

describeCodec({ encode: encodeControl, decode: decodeControl }, message);

describe('a stage as bytes', () => {
  it('comes back as it went', async () => {
    await fc.assert(
      fc.property(stageOf(epochs), (stage) => {
        expect(decodeConfigurationEpoch(encodeConfigurationEpoch(stage))).toEqual(stage);
      }),
    );
  });

  it('of no voters is malformed', () => {
    const stage: ConfigurationEpoch = {
      epoch: 2 as Epoch,
      protocol: 'raft',
      voters: [],
      learners: [],
      plan: '',
      preferred: undefined,
    };
    expect(() => decodeConfigurationEpoch(encodeConfigurationEpoch(stage))).toThrow(MalformedBytesError);
  });
});

describe('decided entries', () => {
  it('that changed on their way are recognised', async () => {
    const some = fc.record({ kind: kind('decided'), end: ends, entries: afterIndex.map(({ entries }) => entries) });
    await fc.assert(
      fc.property(
        some.filter(({ entries }) => entries.some(({ payload }) => payload.length > 0)),
        (sent) => {
          const bytes = encoded({ encode: encodeControl }, sent);
          const last = sent.entries.findLast(({ payload }) => payload.length > 0)!;
          const at = lastIndexOf(bytes, last.payload);
          bytes[at] = (bytes[at]! + 1) % 256;
          expect(() => decodeControl(new ByteReader(bytes))).toThrow(MalformedBytesError);
        },
      ),
    );
  });
});

function lastIndexOf(bytes: Uint8Array, part: Uint8Array): number {
  for (let at = bytes.length - part.length; at >= 0; at--)
    if (part.every((byte, offset) => bytes[at + offset] === byte)) return at;
  throw new Error('not there');
}
