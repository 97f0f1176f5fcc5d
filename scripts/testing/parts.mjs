// Divides test files into parts, as `vitest --shard` does.
import { BaseSequencer } from 'vitest/node';
import { refuse } from './command-line.mjs';

/** @param index it counts from 1, and may be the text of `--part` */
export async function partOf(tests, { index, count }) {
  if (!/^[1-9]\d*$/.test(index) || Number(index) > count) refuse(`--part takes a number from 1 to ${count}, not "${index}".`);
  const sequencer = new BaseSequencer({ config: { root: process.cwd(), shard: { index: Number(index), count } } });
  const part = await sequencer.shard(tests.map((moduleId) => ({ moduleId })));
  return part.map(({ moduleId }) => moduleId).sort();
}
