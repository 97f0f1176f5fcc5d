// `reknit simulate` on several threads, as it is built: tests of sources run it on one.
import { expect, test } from 'vitest';
import { useBenchForEach } from '../support/reknit-command.js';

const bench = useBenchForEach();

test('seeds give the same reports in the same order, on however many threads they run', () => {
  const runs = (workers: string): readonly string[] => {
    const small = ['--for', '200ms', '--faults', 'none', '--workloads', 'none'];
    const { code, output } = bench.run('simulate', '--seed', '1', '--seeds', '5', ...small, '--json', '--workers', workers);
    expect(code).toBe(0);
    return output.split('\n').filter((line) => line.includes('"kind":"simulation"'));
  };
  const alone = runs('1');
  expect(alone).toHaveLength(5);
  expect(runs('3')).toEqual(alone);
});
