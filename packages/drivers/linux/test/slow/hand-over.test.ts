// The files of a database follow a change of its user, and no other file does.
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { handOverData, requireUsableData } from '../../../redis/src/ownership.js';
import { type Cancellation, handOver, needsHandOver, type OwnedFiles } from '../../src/files/hand-over.js';

const [ROOT, ANN, BOB] = [0, 61_001, 61_002];
const NEVER = new AbortController().signal;
const ENTRIES = ['home', 'home/reknit.conf', 'home/appendonlydir', 'home/appendonlydir/1.aof', 'wal', 'wal/1'];

const as = (uid: number) => ({ uid, gid: uid });

function layOut(uid: number) {
  const top = fs.mkdtempSync(join(tmpdir(), 'reknit-hand-over-'));
  onTestFinished(() => fs.rmSync(top, { recursive: true }));
  fs.chmodSync(top, 0o755);
  const at = (name: string): string => join(top, name);
  for (const name of ENTRIES) {
    if (/\.|\d/.test(name)) fs.writeFileSync(at(name), '');
    else fs.mkdirSync(at(name), 0o700);
    fs.chownSync(at(name), uid, uid);
  }
  const files: OwnedFiles = { home: at('home'), marker: 'reknit.conf', others: () => [at('wal')] };
  const ownersOf = (names: readonly string[] = ENTRIES) => [...new Set(names.map((name) => fs.lstatSync(at(name)).uid))];
  return { at, files, ownersOf };
}

function abortedAfter(steps: number): Cancellation {
  let left = steps;
  return {
    get aborted() {
      return left-- <= 0;
    },
  };
}

describe.runIf(process.geteuid?.() === ROOT)('a hand-over', () => {
  test.each([
    [ROOT, ANN],
    [ANN, BOB],
    [ANN, ROOT],
  ])('from uid %i to %i ends with either user, wherever it is interrupted', async (from, to) => {
    for (let steps = 0, isWhole = false; !isWhole; steps++)
      for (const last of [from, to]) {
        const { at, files, ownersOf } = layOut(from);
        isWhole = await handOver(files, as(to), abortedAfter(steps)).then(
          () => true,
          () => false,
        );
        if (needsHandOver(files, as(last))) await handOver(files, as(last), NEVER);
        expect(ownersOf(), `after ${steps} steps`).toEqual([last]);
        expect(needsHandOver(files, as(last))).toBe(false);
        expect(fs.readdirSync(at('home'))).toEqual(['appendonlydir', 'reknit.conf']);
      }
  });

  test.each([ROOT, ANN])('from uid %i leaves alone what links in the data lead to', async (from) => {
    const { at, files, ownersOf } = layOut(from);
    fs.mkdirSync(at('etc'));
    fs.writeFileSync(at('etc/secret'), '');
    fs.symlinkSync(at('etc'), at('home/folder'));
    fs.symlinkSync(at('etc/secret'), at('home/file'));
    for (const link of ['home/folder', 'home/file']) fs.lchownSync(at(link), from, from);
    fs.linkSync(at('etc/secret'), at('home/hard'));
    fs.linkSync(at('home/appendonlydir/1.aof'), at('home/dump.rdb'));
    await handOver({ ...files, others: () => [at('wal'), at('home/folder')] }, as(BOB), NEVER);
    expect(ownersOf([...ENTRIES, 'home/folder', 'home/file'])).toEqual([BOB]);
    expect(ownersOf(['etc', 'etc/secret'])).toEqual([ROOT]);
  });

  test('does not give away a directory that Redis shares with other files', async () => {
    const { at, ownersOf } = layOut(ROOT);
    fs.writeFileSync(at('home/reknit.yaml'), '');
    expect(() => requireUsableData(at('home'), as(ANN))).toThrow('it also holds reknit.yaml');
    await expect(handOverData({ data: at('home'), scratch: undefined }, as(ANN), NEVER)).rejects.toThrow('reknit.yaml');
    expect(ownersOf()).toEqual([ROOT]);
  });

  test('is not due for a directory that root shares with the user', () => {
    const { at, files } = layOut(ANN);
    fs.chownSync(at('home'), ROOT, ANN);
    fs.chmodSync(at('home'), 0o770);
    expect(needsHandOver(files, as(ANN))).toBe(false);
  });
});
