import { ByteWriter } from '@reknit/base';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { FrameWriter } from '../src/peers/frame-writer.js';
import { beginPart, endPart, PartKind } from '../src/peers/frames.js';

const payload = fc.constantFrom(0, 5, 16_384, 16_385, 40_000).map((size) => new Uint8Array(size).fill(size % 251));
const frame = fc.array(fc.array(payload, { maxLength: 3 }), { maxLength: 3 });

test('a frame has the same bytes as if its large payloads had been copied, and they are not', async () => {
  await fc.assert(
    fc.property(fc.array(frame, { maxLength: 3 }), (frames) => {
      const writer = new FrameWriter();
      const taken = frames.map((parts) => {
        const plain = new ByteWriter();
        for (const each of [writer, plain]) {
          for (const payloads of parts) {
            const lengthAt = beginPart(each, PartKind.message);
            for (const bytes of payloads) each.raw(bytes);
            endPart(each, lengthAt);
          }
        }
        expect(writer.length).toBe(plain.length);
        return { chunks: writer.take(), plain, large: parts.flat().filter(({ length }) => length > 16_384) };
      });
      for (const { chunks, plain, large } of taken) {
        expect(Buffer.concat(chunks).equals(plain.view())).toBe(true);
        expect(large.every((bytes) => chunks.includes(bytes))).toBe(true);
      }
    }),
    { numRuns: 40 },
  );
});
