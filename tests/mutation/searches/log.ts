// Runs a random scenario on the log, and separately damages one file. Every acknowledged entry must then be present or reported as
// damaged, or the log must be refused with its files unchanged.
import { deepStrictEqual, ok } from 'node:assert/strict';
import { createWorld, SECTOR_BYTES } from '@reknit/runtime/simulated';
import type { GroupId, Wal } from '@reknit/wal';
import * as fc from 'fast-check';
import { runScenario, scenario } from '../../../packages/store/wal/test/crash-run.js';
import { allReadable, appendOf, Bench, contentOf, entryOf, identityOf } from '../../../packages/store/wal/test/support.js';
import { messageOf, serveSearch } from '../worker.js';

const KEEP_SECTOR = [0, 0.5, 1] as const;
const DAMAGES = ['flip', 'cut', 'zero', 'repeat', 'swap'] as const;
const ENTRIES = 10;
/** The payloads are large, so that a flipped bit usually hits content. */
const PAYLOAD_BYTES = 900;

serveSearch<'log'>(async (_search, seed) => {
  try {
    const [life] = await fc.sample(scenario, { seed, numRuns: 1 });
    runScenario(life!, KEEP_SECTOR[seed % KEEP_SECTOR.length]!);
    damageOnce(seed);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
});

function damageOnce(seed: number): void {
  const prng = createWorld({ seed }).prng('rot');
  const kind = DAMAGES[prng.below(DAMAGES.length)]!;
  // After a kill, a last batch with an empty sector cannot be told from a torn write.
  const { bench, content } = written(kind === 'flip' || kind === 'cut' ? 'killed' : 'closed');
  const segments = bench.segments();
  const path = segments[prng.below(segments.length)]!;
  const offset = prng.below(ENTRIES * (PAYLOAD_BYTES + 600));
  if (offset >= bench.files().get(path)!.length) return;
  const { disk } = bench.machine;
  const [sector, other] = [offset, prng.below(offset + 1)].map((at) => at - (at % SECTOR_BYTES)) as [number, number];
  if (kind === 'flip') disk.corrupt(path, offset, 1 << prng.below(8));
  else if (kind === 'cut') disk.cut(path, sector);
  else if (kind === 'zero') disk.eraseSector(path, sector);
  else if (kind === 'repeat') disk.repeatBlock(path, other, sector, SECTOR_BYTES);
  else disk.swapBlocks(path, other, sector, SECTOR_BYTES);
  const before = bench.fingerprint();
  const opened = bench.tryOpen();
  if (opened.ok) allThereOrNamed(opened.wal, content, kind === 'swap' ? 2 : 1);
  else deepStrictEqual(bench.fingerprint(), before);
}

/** One sector damages one entry at most. */
function allThereOrNamed(wal: Wal, content: readonly string[], sectors: number): void {
  const log = wal.groups.get(1 as GroupId)!;
  const { damaged } = log;
  ok(damaged.length <= sectors, `entries ${damaged.join()} are named as damaged`);
  deepStrictEqual(
    allReadable(log),
    content.filter((_, at) => !damaged.includes(at + 1)),
  );
}

function written(end: 'killed' | 'closed'): { bench: Bench; content: string[] } {
  const bench = new Bench({ segmentBytes: 16 * 1024 });
  const wal = bench.open();
  wal.createGroup(identityOf(1), { index: 0, round: 0 });
  for (let index = 1; index <= ENTRIES; index++) {
    const hardState = { round: index, vote: 'node-1', history: 0, commit: index - 1 };
    bench.write(wal, appendOf(1, { entries: [entryOf(index, index, String(index % 10).repeat(PAYLOAD_BYTES))], hardState }));
  }
  const content = contentOf(wal, 1);
  if (end === 'closed') wal.close();
  bench.machine.kill();
  return { bench, content };
}
