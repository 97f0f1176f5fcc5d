// A large frame's checksum is put together from those that its chunks carry.
import { concatBytes, crc32c } from '@reknit/base';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { carriedBytes, checksummedRuns, flipIn, flips, patternOf, sumOf } from '../../../../tests/support/large-bytes.js';
import { MAX_FRAME_BYTES } from '../../src/index.js';
import { FrameReader, frameHeader } from '../../src/node/frame-codec.js';

const wireOf = (...chunks: readonly Uint8Array[]): Uint8Array =>
  concatBytes([frameHeader(chunks, sumOf(chunks.map(({ length }) => length))), ...chunks]);

function received(wire: Uint8Array, readBytes: number): readonly Uint8Array[] {
  const frames: Uint8Array[] = [];
  const reader = new FrameReader({ receiving: true, frameBytesMax: MAX_FRAME_BYTES, onFrame: (frame) => frames.push(frame) });
  for (let at = 0; at < wire.length; at += readBytes) if (!reader.push(wire.slice(at, at + readBytes))) break;
  return frames;
}

const readSizes = fc.integer({ min: 1000, max: 200_000 });

test('it has the checksum of its bytes, and is not delivered once any of them has changed on the wire', async () => {
  await fc.assert(
    fc.property(carriedBytes, carriedBytes, readSizes, flips, (first, second, readBytes, flip) => {
      const wire = wireOf(patternOf(40, 1), first(), patternOf(13, 2), second());
      expect(new DataView(wire.buffer).getUint32(4, true)).toBe(crc32c(wire.subarray(8)));
      expect(received(wire, readBytes).map((frame) => Buffer.compare(frame, wire.subarray(8)))).toEqual([0]);
      flipIn(wire, flip);
      expect(received(wire, readBytes).length).toBe(0);
    }),
  );
});

test('a value that is passed on is not read again, and is refused if it has changed in between', async () => {
  await fc.assert(
    fc.property(readSizes, flips, (readBytes, flip) => {
      const value = received(wireOf(patternOf(100_000, flip.at)), readBytes)[0]!.subarray(50);
      expect(checksummedRuns(() => wireOf(value))).toEqual([]);
      expect(received(wireOf(value), readBytes).length).toBe(1);
      flipIn(value, flip);
      expect(received(wireOf(value), readBytes).length).toBe(0);
    }),
    { numRuns: 30 },
  );
});

test('lent frames arrive whole in reused memory, and are not delivered once they have changed on the wire', async () => {
  await fc.assert(
    fc.property(readSizes, flips, (readBytes, flip) => {
      const sent = [300_000, 7, 250_000, 0, 310_000, 280_000].map((length, at) => patternOf(length, at));
      const wire = concatBytes(sent.map((frame) => wireOf(frame)));
      const buffers = new Set<ArrayBufferLike>();
      const countWhole = (): number => {
        let count = 0;
        const onFrame = (frame: Uint8Array): void => {
          expect(Buffer.compare(frame, sent[count++]!)).toBe(0);
          if (frame.length > readBytes) buffers.add(frame.buffer);
        };
        const reader = new FrameReader({ receiving: true, lendsFrames: true, frameBytesMax: MAX_FRAME_BYTES, onFrame });
        for (let at = 0; at < wire.length; at += readBytes) if (!reader.push(wire.slice(at, at + readBytes))) break;
        return count;
      };
      expect([countWhole(), buffers.size]).toEqual([sent.length, 1]);
      flipIn(wire, flip);
      expect(countWhole()).toBeLessThan(sent.length);
    }),
    { numRuns: 10 },
  );
});
