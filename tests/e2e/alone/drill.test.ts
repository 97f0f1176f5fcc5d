// A short drill: one fault of most classes and two of none, with real processes under checked load. Longer: reknit drill all --rounds 30
import { expect, test } from 'vitest';
import { jsonLines } from '../../support/json-shapes.js';
import { expectFailure, useBenchForEach } from '../../support/reknit-command.js';

const bench = useBenchForEach();

test('each class of fault is rightly named and dealt with, what is no fault is left alone, and nothing is lost', async () => {
  const faults = 'crash,hang,blocked-loop,crash-loop,full-disk,isolation,wrong-clock,short-pause,nothing';
  const ended = await bench.command('drill', faults, '--rounds', '1', '--seed', '5', '--data', 'drill', '--json');
  const lines = jsonLines('drill', ended.output);
  const rounds = lines.filter(({ kind }) => kind === 'round');
  const objections = rounds.flatMap(({ fault, objections: all = [] }) => all.map((text) => `${fault}: ${text}`));
  // The gate repeats only the first line of a failure, in which vitest shortens the values.
  expect(objections, objections.join('; ').replaceAll('\n', ' ')).toEqual([]);
  expect(Object.fromEntries(rounds.map(({ fault, diagnosedAs }) => [fault, diagnosedAs]))).toMatchObject({
    crash: 'crash',
    hang: 'hang',
    'blocked-loop': 'blocked-loop',
    'crash-loop': 'crash-loop',
    'full-disk': 'disk-full',
    isolation: 'full-partition',
    'wrong-clock': 'clock-jump',
  });
  expect(lines.at(-1)).toMatchObject({ kind: 'report', passed: true, rounds: 9, lost: 0, stale: 0, falseActions: 0 });
  expect(ended).toMatchObject({ code: 0, errors: '' });
  expect(bench.processes()).toEqual([]);
});

test('a shard that loses its majority is recovered from its survivor, and the lost members return', async () => {
  const ended = await bench.command('drill', 'shard-lost', '--seed', '1', '--data', 'drill', '--json');
  const lines = jsonLines('drill', ended.output);
  expect(lines).toMatchObject([{ kind: 'begin' }, { kind: 'recovered' }, { kind: 'recovery-report', objections: [] }]);
  expect(ended).toMatchObject({ code: 0, errors: '' });
  expect(bench.processes()).toEqual([]);
});

test('a fault that does not exist is refused, and a directory that is no drill is left alone', () => {
  expectFailure(bench.run('drill', 'flood'), 2, /^reknit: the fault is "flood"; use crash or hang or .*\n$/);
  expect(bench.run('drill', 'crash', '--rounds', '0')).toMatchObject({ code: 2 });
  expectFailure(bench.run('drill', 'crash', '--data', '/etc'), 2, /^reknit: \/etc .*\n$/);
});
