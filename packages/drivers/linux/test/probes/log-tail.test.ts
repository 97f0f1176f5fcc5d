import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  renameSync,
  truncateSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { LogTail, TailPosition } from '@reknit/diagnosis';
import { beforeEach, describe, expect, test } from 'vitest';
import { atEnd, scratchDirectory } from '../../../../../tests/support/scratch.js';
import { createLogTail } from '../../src/probes/log-tail.js';

let path: string;
beforeEach(() => {
  path = join(scratchDirectory(), 'web.log');
});

function open(from: TailPosition | 'end' = 'end'): LogTail {
  const tail = createLogTail(path, from);
  atEnd(() => tail.close());
  return tail;
}

function openAfter(text: string): LogTail {
  writeFileSync(path, text);
  return open();
}

describe('the tail of a log', () => {
  test('begins at the end, and gives whole lines', () => {
    const tail = openAfter('old\n');
    expect(tail.read().lines).toEqual([]);
    appendFileSync(path, 'one\ntw');
    expect(tail.read().lines).toEqual(['one']);
    appendFileSync(path, 'o\n');
    expect(tail.read().lines).toEqual(['two']);
  });

  test('begins where it was told to, or anew if that place is gone', () => {
    writeFileSync(path, 'one\ntwo\nthr');
    const before = open({ file: 0, offset: 0 });
    expect(before.read().lines).toEqual(['one', 'two']);
    const { position } = before.read();
    appendFileSync(path, 'ee\n');
    expect(open(position!).read().lines).toEqual(['three']);
    truncateSync(path, 0);
    appendFileSync(path, 'new\n');
    expect(open(position!).read().lines).toEqual(['new']);
  });

  test('a file that appears later is read from its beginning', () => {
    const tail = open();
    expect(tail.read()).toEqual({ lines: [], skippedBytes: 0, position: undefined });
    writeFileSync(path, 'first\n');
    expect(tail.read().lines).toEqual(['first']);
  });

  test('nothing is lost when the file is renamed and a new one takes its name', () => {
    const tail = openAfter('');
    appendFileSync(path, 'a\n');
    renameSync(path, `${path}.1`);
    appendFileSync(`${path}.1`, 'b\nlast words');
    expect(tail.read().lines).toEqual(['a', 'b']);
    writeFileSync(path, 'c\n');
    expect(tail.read().lines).toEqual(['last words', 'c']);
    appendFileSync(path, 'd\n');
    expect(tail.read().lines).toEqual(['d']);
  });

  test('what a program still writes to the renamed file is read, until it writes to the new one', () => {
    const tail = openAfter('');
    renameSync(path, `${path}.1`);
    writeFileSync(path, '');
    expect(tail.read().lines).toEqual([]);
    appendFileSync(`${path}.1`, 'late\n');
    expect(tail.read().lines).toEqual(['late']);
    appendFileSync(`${path}.1`, 'last\n');
    appendFileSync(path, 'new\n');
    expect(tail.read().lines).toEqual(['last', 'new']);
  });

  test('the rest of a line whose beginning was told is not told as another one when the file is replaced', () => {
    const tail = openAfter('');
    appendFileSync(path, 'z'.repeat(70_000));
    expect(tail.read().lines).toHaveLength(1);
    appendFileSync(path, 'FATAL in a dump');
    renameSync(path, `${path}.1`);
    writeFileSync(path, 'new\n');
    expect(tail.read().lines).toEqual(['new']);
  });

  test('a file that shrank begins anew', () => {
    const tail = openAfter('a long line before\n');
    truncateSync(path, 0);
    appendFileSync(path, 'after\n');
    expect(tail.read().lines).toEqual(['after']);
  });

  test('a file that is removed and written again is found again', () => {
    const tail = openAfter('a\n');
    unlinkSync(path);
    expect(tail.read().lines).toEqual([]);
    writeFileSync(path, 'b\n');
    expect(tail.read().lines).toEqual(['b']);
  });

  const noise = (lines: number): string => `${'x'.repeat(99)}\n`.repeat(lines);

  test('later reads catch up with a burst, also when the log is rotated meanwhile', () => {
    const tail = openAfter('');
    appendFileSync(path, `first\n${noise(50_000)}last\n`);
    const reads = [tail.read()];
    copyFileSync(path, `${path}.1`);
    writeFileSync(path, 'after\n');
    reads.push(tail.read(), tail.read(), tail.read());
    const lines = reads.flatMap((each) => each.lines);
    expect(lines.filter((line) => !line.startsWith('x'))).toEqual(['first', 'last', 'after']);
    expect(lines).toHaveLength(50_003);
  });

  test('of a flood the beginning is read, and what is skipped is reported', () => {
    const tail = openAfter('');
    appendFileSync(path, `first\n${noise(400_000)}`);
    const { lines, skippedBytes } = tail.read();
    expect(lines[0]).toBe('first');
    expect(skippedBytes).toBe(40_000_006 - 34 * 1024 * 1024);
    expect(new Set(tail.read().lines)).toEqual(new Set(['x'.repeat(99)]));
  });

  test('a line without an end does not grow in memory: its beginning is told once', () => {
    const tail = openAfter('');
    const told: string[] = [];
    for (let part = 0; part < 10; part++) {
      appendFileSync(path, 'y'.repeat(50_000));
      told.push(...tail.read().lines);
    }
    appendFileSync(path, '\nnext\n');
    told.push(...tail.read().lines);
    expect(told.map(({ length }) => length)).toEqual([65_536, 4]);
    expect(told.at(-1)).toBe('next');
  });

  test('characters of several bytes survive being read in two parts', () => {
    const tail = openAfter('');
    const bytes = Buffer.from('内存不足\n');
    appendFileSync(path, bytes.subarray(0, 4));
    expect(tail.read().lines).toEqual([]);
    appendFileSync(path, bytes.subarray(4));
    expect(tail.read().lines).toEqual(['内存不足']);
  });

  test('a directory has no lines', () => {
    mkdirSync(path);
    expect(open().read().lines).toEqual([]);
  });

  test('closed, it holds no file', () => {
    writeFileSync(path, '');
    const held = (): number => readdirSync('/proc/self/fd').length;
    const before = held();
    const tail = open();
    tail.read();
    renameSync(path, `${path}.1`);
    writeFileSync(path, '');
    tail.read();
    expect(held()).toBe(before + 1);
    tail.close();
    expect(held()).toBe(before);
  });
});
