// The checksum of a large entry is carried from where its payload came from. Those of its sectors are computed from what is written.
import { carriedCrc32c, copyOf } from '@reknit/base';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { carriedBytes, checksummedRuns, flipIn, flips } from '../../../../../tests/support/large-bytes.js';
import { searchSize } from '../../../../../tests/support/search-size.js';
import type { GroupId, Wal } from '../../src/index.js';
import { appendOf, Bench, entryOf, slotOf } from '../support.js';

const SECTOR = 512;
const RUNS = { numRuns: searchSize({ short: 15, long: 500 }) };

describe.each(['entry', 'slot'] as const)('a large %s', (form) => {
  /** Each payload is a batch of its own, in a log that has ended. The place is that of the first payload. */
  function written(...payloads: readonly Uint8Array[]): { bench: Bench; path: string; offset: number } {
    const { bench, wal } = new Bench({ segmentBytes: 512 * 1024 }).create();
    bench.write(wal, appendOf(1, { hardState: { round: 1, vote: undefined, history: 0, commit: 0 } }));
    for (const [at, payload] of payloads.entries())
      bench.write(wal, appendOf(1, { entries: [form === 'slot' ? slotOf(at + 1, 1, 1, payload) : entryOf(at + 1, 1, payload)] }));
    bench.machine.kill();
    const path = bench.segments()[0]!;
    return { bench, path, offset: Buffer.from(bench.files().get(path)!).indexOf(payloads[0]!) };
  }

  const logOf = (wal: Wal) => wal.groups.get(1 as GroupId)!;

  it('is stored as if its checksum had been computed, and carries it on when it is read back', async () => {
    await fc.assert(
      fc.property(carriedBytes, (make) => {
        const payload = make();
        const { bench } = written(payload);
        expect(bench.fingerprint()).toEqual(written(copyOf(payload)).bench.fingerprint());
        const read = logOf(bench.open()).read(1, 1, 0)[0]!.payload;
        expect(Buffer.compare(read, payload)).toBe(0);
        expect(checksummedRuns(() => carriedCrc32c(read, 0))).toEqual([]);
      }),
      RUNS,
    );
  });

  it('is not read once a byte has rotted, neither from the open log nor after a restart', async () => {
    await fc.assert(
      fc.property(carriedBytes, flips, fc.boolean(), (make, { at, mask }, isOpen) => {
        const payload = make();
        const { bench, path, offset } = written(payload, Uint8Array.of(1));
        const open = isOpen ? logOf(bench.open()) : undefined;
        if (open !== undefined) expect(open.read(1, 1, 0).length).toBe(1);
        bench.machine.disk.corrupt(path, offset + (at % payload.length), mask);
        const log = open ?? logOf(bench.open());
        if (!isOpen) expect(log.damaged).toEqual([1]);
        expect([log.read(1, 1, 0).length, log.read(2, 2, 0).length]).toEqual([0, 1]);
      }),
      RUNS,
    );
  });

  it('in the last batch is torn if a sector is missing, and suspect if another one has changed', async () => {
    await fc.assert(
      fc.property(carriedBytes, flips, fc.constantFrom('missing', 'changed', 'both'), (make, { at, mask }, damage) => {
        const payload = make();
        const { bench, path, offset } = written(payload);
        const sector = (Math.ceil(offset / SECTOR) + (at % (Math.floor(payload.length / SECTOR) - 2))) * SECTOR;
        if (damage !== 'changed') bench.machine.disk.eraseSector(path, sector);
        if (damage !== 'missing') bench.machine.disk.corrupt(path, sector + SECTOR + (at % (SECTOR - 1)), mask);
        const opened = bench.tryOpen();
        if (damage === 'missing') expect(opened.ok && logOf(opened.wal).lastIndex).toBe(0);
        else expect(opened).toMatchObject({ ok: false, damage: [{ kind: 'suspect' }] });
      }),
      RUNS,
    );
  });

  it('is not read if it changed in memory before it was written', async () => {
    await fc.assert(
      fc.property(carriedBytes, flips, (make, flip) => {
        const payload = make();
        // The ends are read again, so only what lies between them is protected.
        flipIn(payload.subarray(8192, -8192), flip);
        const log = logOf(written(payload, Uint8Array.of(1)).bench.open());
        expect([log.read(1, 1, 0).length, log.read(2, 2, 0).length]).toEqual([0, 1]);
      }),
      RUNS,
    );
  });
});
