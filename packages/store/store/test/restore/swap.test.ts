import type { Disk } from '@reknit/runtime';
import { createWorld, type Machine } from '@reknit/runtime/simulated';
import { expect, test } from 'vitest';
import { commitSwap, finishSwap, stagingOf } from '../../src/index.js';

const OLD = ['agent/old', 'n1/old', 'wal/old'];
const NEW = ['agent/new', 'keyspaces/new', 'n1/new'];

function create(disk: Disk, directory: string, files: readonly string[]): void {
  for (const file of files) {
    const parent = `${directory}/${file.split('/')[0]}`;
    disk.makeDirectory(parent);
    disk.open(`${directory}/${file}`, 'create').close();
    disk.syncDirectory(parent);
  }
}

const filesIn = (disk: Disk, directory: string): string[] =>
  ['agent', 'keyspaces', 'n1', 'wal']
    .filter((name) => disk.exists(`${directory}/${name}`))
    .flatMap((name) => disk.list(`${directory}/${name}`).map((file) => `${name}/${file}`));

/** Runs the work on a disk whose machine fails before its call with this number. Returns whether the work got to its end. */
function interrupted(machine: Machine, how: 'kill' | 'crash', step: number, work: (disk: Disk) => void): boolean {
  let calls = 0;
  const { disk } = machine.boot();
  const failing = new Proxy(disk, {
    get(target, name: keyof Disk) {
      if (calls++ === step) throw new RangeError('the machine fails');
      return target[name]?.bind(target);
    },
  });
  try {
    work(failing);
    return true;
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  } finally {
    machine[how]();
  }
}

test.each(['kill', 'crash'] as const)(
  'a %s at any step of a restore and of its repetition leaves the old or the new data',
  (how) => {
    const outcomes = new Set<string>();
    for (let step = 0, ended = false; !ended; step++) {
      for (let seed = 1; seed <= 8; seed++) {
        const machine = createWorld({ seed }).machine('m');
        interrupted(machine, 'kill', -1, (disk) => {
          create(disk, '/data', OLD);
          create(disk, stagingOf('/data').entries, NEW);
        });
        ended = interrupted(machine, how, step, (disk) =>
          commitSwap(disk, '/data', { old: ['agent', 'n1', 'wal'], aside: 'aside' }),
        );
        interrupted(machine, how, 5 * seed, (disk) => finishSwap(disk, '/data'));
        const { disk } = machine.boot();
        finishSwap(disk, '/data');
        const isNew = ended || disk.exists('/data/aside');
        expect([filesIn(disk, '/data'), filesIn(disk, '/data/aside')]).toEqual(isNew ? [NEW, OLD] : [OLD, []]);
        outcomes.add(isNew ? 'new' : 'old');
      }
    }
    expect([...outcomes]).toEqual(['old', 'new']);
  },
);
