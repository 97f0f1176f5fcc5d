// What operators do beside restarting, with real processes: compare replicas, have a node's data anew, approve and reject plans.
import type { Incident } from '@reknit/model';
import { expect, test } from 'vitest';
import { requireShape } from '../support/json-shapes.js';
import { expectFailure, killQuietly, useBenchForEach } from '../support/reknit-command.js';

type Answer = { readonly incident: Incident };

const bench = useBenchForEach();

const pidOf = (name: string): number => bench.status().members.find((member) => member.name === name)!.process.pid;

test('a node has its data anew from its peers under a new identity; all replicas then hold the same', async () => {
  await bench.up();
  const members = (): string => bench.run('member', 'list').output;
  const before = /n2 +([0-9a-f]{16})/.exec(members())?.[1];
  const repaired = bench.json<Answer>('repair', 'n2');
  requireShape('restart', repaired);
  expect(repaired.incident.phase.kind).toBe('resolved');
  expect(repaired.incident.runs.map(({ action, outcome }) => `${action} ${outcome}`)).toEqual(['rebuild succeeded']);
  const after = /n2 +([0-9a-f]{16}) +voter/.exec(members())?.[1];
  expect(after).toMatch(/^[0-9a-f]{16}$/);
  expect(after).not.toBe(before);
  const compared = bench.json<{ readonly verdict: string }>('check');
  requireShape('check', compared);
  expect(compared.verdict).toBe('equal');
});

test('in passive mode a dead node stays down until its plan is approved; another plan than the one that stands is refused', async () => {
  const running = await bench.up();
  const modes = bench.json('mode', 'passive', 'n3');
  requireShape('modes', modes);
  expect(modes).toMatchObject({ modes: [{ subject: 'n3', mode: 'passive' }] });
  killQuietly(pidOf('n3'));
  await running.said(/waits for an approval/);
  const waiting = bench.incidents().at(-1)!;
  expect(waiting.phase).toMatchObject({ kind: 'awaiting-approval', fingerprint: expect.stringMatching(/^[0-9a-f]{8}$/) });
  expectFailure(bench.run('approve', waiting.id, '--plan', '00000000'), 1, /^reknit: the plan has changed .*\n$/);
  const approved = bench.json<Answer>('approve', waiting.id, '--plan', (waiting.phase as { fingerprint: string }).fingerprint);
  requireShape('restart', approved);
  expect(approved.incident).toMatchObject({ phase: { kind: 'resolved' }, approval: { by: expect.any(String) } });
  expectFailure(bench.run('approve', waiting.id), 1, /n3 has no plan that waits/);
  expectFailure(bench.run('mode', 'maintenance'), 2, /a maintenance needs a duration/);
});

test('a rejected plan leaves the node down until somebody restarts it by hand, which is recognised', async () => {
  const running = await bench.up();
  bench.run('mode', 'passive');
  killQuietly(pidOf('n3'));
  await running.said(/waits for an approval/);
  const { id } = bench.incidents().at(-1)!;
  const rejected = bench.json<Answer>('reject', id, '--reason', 'its machine is being replaced');
  expect(rejected.incident.phase.kind).toBe('rejected');
  expect(bench.run('why', 'n3').output).toMatch(/its machine is being replaced/);
  expect(bench.run('restart', 'n3')).toMatchObject({ code: 0 });
  expect(bench.json<Answer>('incident', id).incident.phase).toMatchObject({ kind: 'resolved', by: 'operator' });
});
