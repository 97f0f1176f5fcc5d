// What an operator does by hand, with real processes: restart, pause, resume, the kill switch.
import { rmSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { requireShape } from '../support/json-shapes.js';
import { expectFailure, killQuietly, type Status, useBenchForEach } from '../support/reknit-command.js';

const bench = useBenchForEach();

function processOf(name: string): Status['members'][number]['process'] {
  const { members } = bench.status();
  return members.find((member) => member.name === name)!.process;
}

test('a node is restarted on request, verified and told; what cannot be done is said in one line', async () => {
  await bench.up();
  const before = processOf('n2');
  const restarted = bench.run('restart', 'n2');
  expect(restarted, restarted.errors).toMatchObject({
    code: 0,
    output: expect.stringMatching(/✔ n2 is restarted .* and verified/),
  });
  const after = processOf('n2');
  expect(after.state).toBe('living');
  expect(after.pid).not.toBe(before.pid);
  const answer = bench.json<{ readonly incident: { readonly phase: { readonly kind: string } } }>('restart', 'n3');
  requireShape('restart', answer);
  expect(answer.incident.phase.kind).toBe('resolved');
  expect(bench.run('restart', 'n9')).toMatchObject({
    code: 2,
    errors: 'reknit: there is no component "n9"; there are n1, n2, n3\n',
  });
  bench.environment.REKNIT_ERRORS = 'json';
  const refused = ['restart n9', 'reload n1', 'scale web 2', 'incident abc', 'rebalance'].map((line) =>
    bench.run(...line.split(' ')),
  );
  delete bench.environment.REKNIT_ERRORS;
  expect(refused.map(({ code, errors }) => [code, JSON.parse(errors).code])).toEqual([
    [2, 'command.unknown-component'],
    [1, 'command.repair-refused'],
    [2, 'command.unknown-component'],
    [1, 'command.unknown-incident'],
    [2, 'command.no-fleet'],
  ]);
  expectFailure(bench.run('restart', 'n1', '--endpoints', '127.0.0.1:1'), 3, /^reknit: no agent.*\n$/);
  expectFailure(bench.run('pause', '--for', '10'), 2, /^reknit: --for is "10"; .*10m.*\n$/);
});

test('while healing is paused a killed node stays down and everybody can see why; when it is resumed the node is healed', async () => {
  const running = await bench.up();
  const { pid } = processOf('n1');
  const paused = bench.json<Pick<Status, 'pauses'>>('pause', 'n1', '--for', '10m');
  requireShape('pauses', paused);
  expect(paused.pauses).toMatchObject([{ subject: 'n1' }]);
  const killed = running.output.length;
  killQuietly(pid!);
  await running.said(/diagnose +n1/, killed);
  const held = bench.status();
  requireShape('status', held);
  expect(held.health).toBe('degraded');
  expect(held.members[0]!.process.state).not.toBe('living');
  expect(bench.run('status').output).toMatch(/paused +healing of n1, by .*reknit resume n1/);
  expect(bench.run('why', 'n1').output).toMatch(/paused/);
  expect(bench.json('resume')).toEqual({ format: 1, pauses: [] });
  await running.said(/resolved +n1/, killed);
  expect(processOf('n1').state).toBe('living');
});

test('while the kill switch is thrown nothing is done, and once it is released what is open is done', async () => {
  const running = await bench.up();
  const { killSwitch } = bench.status();
  expect(killSwitch.state).toBe('absent');
  writeFileSync(killSwitch.path, '');
  const killed = running.output.length;
  killQuietly(processOf('n2').pid!);
  await running.said(/diagnose +n2/, killed);
  expect(bench.run('status').output).toMatch(/kill switch +active: the agent only observes; release it with {2}rm /);
  expect(bench.run('why').output).toMatch(/kill switch .* is present/);
  expectFailure(bench.run('restart', 'n2'), 1, /^reknit: n2 is not restarted: .*kill switch.*\n$/);
  expectFailure(bench.run('restart', 'n3'), 1, /^reknit: a restart of n3 would leave 1 of 3, no majority.*--force.*\n$/);
  rmSync(killSwitch.path);
  await running.said(/resolved +n2/, killed);
});
