import { expect, test } from 'vitest';
import {
  type Address,
  FAULTS_MAX,
  formatAddress,
  isGuided,
  parseAddress,
  partAfterApproval,
  startOf,
  TIME_MS_MAX,
  withFault,
} from '../src/model/address.js';
import { fault } from '../src/model/faults.js';
import { computeRun, stopAfter, stopBefore } from '../src/model/run.js';
import { SCENE_NAMES } from '../src/model/scenes.js';

const parsed = (hash: string): Address => parseAddress(hash) as Address;

test.each([
  ...SCENE_NAMES.map((name) => `#scene=${name}`),
  '#scene=free&seed=7&faults=300.crash.1,300.isolate.23,350.write,360.drop.45&t=420',
  '#scene=election&faults=&t=5',
  '#scene=phi&faults=100.drop.12',
  '#scene=ring&faults=0.leave.1,0.leave.2,0.leave.3,0.leave.4,9.join.6',
])('%s is written as it was read, and gives the same run twice', async (hash) => {
  expect(formatAddress(parsed(hash))).toBe(hash);
  expect(JSON.stringify(await computeRun(parsed(hash)))).toBe(JSON.stringify(await computeRun(parsed(hash))));
});

test('an empty address is the first scene, and only an unchanged scene is guided', () => {
  expect(parsed('')).toEqual(startOf('recovery'));
  const hashes = ['#t=9', '#faults=240.freeze.1%2C480.resume.1', '#seed=2', '#faults=240.freeze.1'];
  expect(hashes.map((hash) => isGuided(parsed(hash)))).toEqual([true, true, false, false]);
});

test('faults are put in order, and a time after the end is the end', () => {
  expect(formatAddress(parsed('#faults=9.heal,3.write&t=9999'))).toBe('#scene=election&faults=3.write,9.heal&t=600');
});

test.each([
  ['length', `#faults=${'1.heal,'.repeat(200_000)}`],
  ['faults', `#faults=${'1.heal,'.repeat(FAULTS_MAX + 1)}`],
  ...['#speed=1', '#t=1&t=2', '#%', '#__proto__=1'].map((hash) => ['field', hash]),
  ...['', 'constructor', '<b>'].map((word) => ['scene', `#scene=${word}`]),
  ...['', '-1', '1.5', '1000000'].map((word) => ['seed', `#seed=${word}`]),
  ...['1e9', 'NaN', '10001'].map((word) => ['time', `#t=${word}`]),
  ...['crash', '1.crash', '1.crash.6', '1.cut.11', '1.heal.1', '10001.heal', '1.valueof', '1.join.5', '1.isolate.12345'].map(
    (text) => ['fault', `#faults=${text}`],
  ),
  ['fault', '#faults=1.kill'],
  ...['1.crash.4', '1.heal', '180001.kill'].map((text) => ['fault', `#scene=recovery&faults=${text}`]),
  ['fault', '#scene=ring&faults=1.crash.1'],
  ['fault', '#scene=phi&faults=1.freeze.2'],
])('a wrong %s is refused with a short quote (%#)', (problem, hash) => {
  expect(parseAddress(hash!)).toEqual({ problem, quote: expect.stringMatching(/^.{0,41}$/) });
});

test('the largest address is accepted, and its run is bounded', () => {
  const faults = Array.from({ length: FAULTS_MAX }, (_, at) => `${100 * (at + 1)}.write`);
  const run = computeRun(parsed(`#scene=free&faults=${faults.join('%2C')}`));
  expect(run.duration).toBe(TIME_MS_MAX);
  const lanes = run.model === 'consensus' ? run.lanes : [];
  expect(lanes.map(({ frames }) => frames.at(-1)!.members[0]!.log.length)).toEqual([100, 100, 100]);
});

test('a step goes to the next thing that happens, and a step back undoes it', () => {
  const run = computeRun(startOf('election'));
  expect([0, 111, 113, 600].map((time) => stopAfter(run, time))).toEqual([111, 116, 116, 600]);
  expect([0, 111, 113, 116].map((time) => stopBefore(run, time))).toEqual([0, 0, 111, 111]);
});

test("a user's fault cancels the scene's later faults, and keeps the user's own", () => {
  const once = withFault(startOf('recovery'), fault(9000, 'crash', 1));
  expect(formatAddress(once)).toBe('#scene=recovery&faults=0.passive,2000.freeze.3,8000.approve.3,9000.crash.1');
  expect(formatAddress(withFault(once, fault(0, 'fail', 3)))).toBe('#scene=recovery&faults=0.passive,0.fail.3,9000.crash.1');
});

test("a change of the mode keeps the scene's faults", () => {
  const start = startOf('recovery');
  expect(withFault(start, fault(0, 'active')).faults).toEqual(expect.arrayContaining([...start.faults]));
});

test('only the approval that the guide waits for continues the guide', () => {
  const acts = [fault(7000, 'approve', 3), fault(7000, 'approve', 2), fault(7000, 'crash', 3)];
  expect(acts.map((act) => partAfterApproval(startOf('recovery'), act))).toEqual([9700, undefined, undefined]);
  expect(partAfterApproval(parsed('#scene=recovery&seed=2'), acts[0]!)).toBeUndefined();
});
