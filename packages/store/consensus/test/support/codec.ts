// The checks for the encoding of any protocol's messages.
import { ByteReader, MalformedBytesError } from '@reknit/base';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Entry, Index, Protocol, Round } from '../../src/index.js';
import { encoded } from './base-sandbox.js';

export const number = fc.maxSafeNat();
export const index = number as fc.Arbitrary<Index>;
export const round = number as fc.Arbitrary<Round>;

export const kind = <Kind extends string>(name: Kind): fc.Arbitrary<Kind> => fc.constant(name);

/** The messages that every protocol has. */
export const COMMON_MESSAGES = [
  fc.record({ kind: kind('pre-vote-answer'), round, granted: fc.boolean(), attempt: number }),
  fc.record({ kind: kind('outdated'), round }),
  fc.record({ kind: kind('offer-snapshot'), round, index, indexRound: round }),
  fc.record({ kind: kind('timeout-now'), round }),
  fc.record({ kind: kind('read'), round, id: number }),
  fc.record({ kind: kind('read-answer'), round, id: number, index: fc.option(index, { nil: undefined }) }),
] as const;

/** A place in a log and what follows it. */
export interface LogPart {
  readonly prevIndex: Index;
  readonly entries: readonly Entry[];
}

export const afterIndex: fc.Arbitrary<LogPart> = fc
  .record({
    prevIndex: fc.nat(2 ** 40) as fc.Arbitrary<number> as fc.Arbitrary<Index>,
    parts: fc.array(
      fc.record({
        round,
        kind: fc.constantFrom('normal', 'noop', 'stop-sign'),
        payload: fc.uint8Array({ maxLength: 40 }),
      }),
    ),
  })
  .map(({ prevIndex, parts }) => ({
    prevIndex,
    entries: parts.map((part, at) => ({ index: prevIndex + 1 + at, ...part }) as Entry),
  }));

/** @param message every kind of message that the protocol has */
export function describeCodec<Message>(
  protocol: Pick<Protocol<Message>, 'encode' | 'decode'>,
  message: fc.Arbitrary<Message>,
): void {
  describe('messages as bytes', () => {
    it('every message comes back as it went', async () => {
      await fc.assert(
        fc.property(message, (sent) => {
          const reader = new ByteReader(encoded(protocol, sent));
          expect(protocol.decode(reader)).toEqual(sent);
          expect(reader.remaining).toBe(0);
        }),
        { numRuns: 800 },
      );
    });

    it('payloads are views of what arrived, not copies', async () => {
      await fc.assert(
        fc.property(message, (sent) => {
          const bytes = encoded(protocol, sent);
          const { entries = [] } = protocol.decode(new ByteReader(bytes)) as { entries?: readonly Entry[] };
          for (const { payload } of entries) expect(payload.buffer).toBe(bytes.buffer);
        }),
      );
    });

    it('a message cut short is malformed, whatever is missing', async () => {
      await fc.assert(
        fc.property(message, fc.nat(), (sent, cut) => {
          const bytes = encoded(protocol, sent);
          expect(() => protocol.decode(new ByteReader(bytes.subarray(0, cut % bytes.length)))).toThrow(MalformedBytesError);
        }),
      );
    });

    it('foreign bytes are malformed or some message, and nothing else happens', async () => {
      await fc.assert(
        fc.property(fc.uint8Array({ maxLength: 80 }), (bytes) => {
          try {
            protocol.decode(new ByteReader(bytes));
          } catch (error) {
            expect(error).toBeInstanceOf(MalformedBytesError);
          }
        }),
        { numRuns: 1000 },
      );
    });
  });
}
