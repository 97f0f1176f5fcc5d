// The demo's second act at a terminal, and as JSON. tests/smoke/demo.test.ts runs it without a terminal.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { expect, test } from 'vitest';
import { leftBy } from '../../scenarios/demo.js';
import { jsonLines } from '../../support/json-shapes.js';
import { LAUNCHER, useBenchForEach } from '../../support/reknit-command.js';

const bench = useBenchForEach();

test.each([
  ['Enter approves the plan', '\n', 0, new RegExp(`approved by +${userInfo().username}`)],
  ['the demo approves if nobody answers', '', 0, /no answer within 10 s.*approved by +the demo/s],
  ['n rejects the plan', 'n\n', 1, /restarted +nothing.*has rejected the plan/s],
  ['Ctrl-C stops everything without an approval', '\u0003', 1, /Approve this plan(?!.*approve[sd]).*Stopped/s],
])('at a terminal, %s', async (_, keys, code, output) => {
  execFileSync('mkfifo', [bench.path('keys')]);
  bench.environment = { NO_COLOR: '1' };
  const command = `exec ${process.execPath} ${LAUNCHER} demo --once --seconds 1`;
  const demo = bench.startProgram('sh', '-c', `exec script --quiet --return --command '${command}' /dev/null <> keys`);
  await demo.said(/act 1/);
  // What is typed before the question is no answer.
  writeFileSync(bench.path('keys'), '\n');
  await demo.said(/Approve this plan/);
  writeFileSync(bench.path('keys'), keys);
  const ended = await demo.ended();
  expect(ended.output).toMatch(output);
  expect(ended.code, ended.output).toBe(code);
  expect(leftBy(bench)).toEqual([]);
});

test('--json prints one summary for both acts, as its last line', async () => {
  const lines = jsonLines('demo', (await bench.command('demo', '--once', '--seconds', '1', '--json')).output);
  expect(lines.filter(({ kind }) => kind === 'summary')).toEqual([lines.at(-1)]);
  const secondAct = { rootCause: { name: 'descriptors-exhausted' }, approvedBy: 'the demo', restarted: ['db-1'] };
  expect(lines.at(-1)).toMatchObject({ passed: true, lost: 0, secondAct });
});

test('--verbose prints the members, each check and all four times', async () => {
  const { output, code } = await bench.command('demo', '--once', '--acts', '1', '--seconds', '1', '--verbose');
  expect(output).toMatch(/member +pid +role.*identity: .*hash: .*MTTD.*MTTA.*MTTM.*MTTR/s);
  expect(code).toBe(0);
});
