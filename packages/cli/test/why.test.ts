// What `reknit why` prints for the answers of an engine in virtual time.
import { codeAndValues, joined, say } from '@reknit/base/codes';
import { expect, it } from 'vitest';
import { DISK, HOLDER, LEAK, LOGGED, SLOW, site } from '../../recovery/engine/test/support/examined-programs.js';
import { conditionLines } from '../src/output/conditions.js';
import { showWhy } from '../src/output/why.js';
import { showWhyInFull } from '../src/output/why-story.js';
import { recordingTerminal } from './support.js';

function printed(answer: Parameters<typeof showWhy>[1], show = showWhy): string {
  const terminal = recordingTerminal();
  show(terminal, answer);
  return terminal.lines.join('\n');
}

it('prints the cause, its evidence, the next step, and one line for instances that are handled alike', async () => {
  const { fail, pass, agent } = await site({ policy: (subject) => ({ group: subject === 'n3' ? 'other' : 'web' }) });
  for (const subject of ['n1', 'n2']) fail(subject, DISK);
  await pass(20);
  expect(printed(agent.engine.why())).toMatchInlineSnapshot(`
    "  web is down: the disk of /srv is full (confirmed)
        system  0 of 40 GB free
        to fix  free space on /srv

      n1, n2: a restart would not remove the cause, so it is left running"
  `);
  expect(printed(agent.engine.why(), showWhyInFull)).toContain('a page was sent');
});

it('names what blocks a repair, and the command that lifts it', async () => {
  const { fail, pass, agent } = await site({ policy: () => ({ mode: 'passive' }) });
  fail('n1', LEAK);
  await pass(20);
  const { brief: _, ...ofOlderAgent } = agent.engine.why('n1');
  for (const answer of [agent.engine.why('n1'), ofOlderAgent]) expect(printed(answer)).toMatch(/n1: .*reknit approve n1-/);
});

it('tells the last failure of a program that is healthy again', async () => {
  const { fail, pass, agent } = await site();
  fail('n1', LEAK);
  await pass(40);
  expect(printed(agent.engine.why('n1'))).toMatch(/all quiet.*\n\n {2}n1 last failed at .*: it leaks descriptors/);
});

it('does not call a program quiet in which the examination has just found a cause', async () => {
  const { agent } = await site();
  const answerTo = (rootCause) => agent.engine.why('n1', undefined, undefined, [{ subject: 'n1', rootCause, unavailable: [] }]);
  expect(printed(answerTo(DISK))).toBe('  n1: a cause was found, but no failure has been detected so far');
  expect(printed(answerTo(undefined))).toContain('all quiet');
});

it('tells of a healthy program that its change is suspected of breaking another', async () => {
  const { fail, pass, agent } = await site();
  fail('n1', { ...DISK, change: { kind: 'deploy', component: 'n2' } });
  await pass(20);
  const text = printed(agent.engine.why('n2'));
  expect(text).toMatch(/n1 is down: .*a change of n2 is suspected of breaking n1/s);
  expect(text).not.toContain('all quiet');
  expect(printed(agent.engine.why('n3'))).toContain('all quiet');
});

it('does not call a program quiet that the failure of another is put down to', async () => {
  const { fail, pass, agent } = await site({ restartCures: false });
  fail('n1', { ...SLOW, confidence: 'likely' });
  await pass(20);
  const text = printed(agent.engine.why('n3'));
  expect(text).toMatch(/n1 is down: n3 is slow.*n3: it runs, but makes n1 fail \(likely\)/s);
  expect(text).not.toContain('all quiet');
  expect(printed(agent.engine.why('n2'))).toContain('all quiet');
  expect(conditionLines(recordingTerminal().paint, 'degraded', agent.engine.conditions())).toContain(
    '  suspect   n3: it runs, but makes n1 fail (likely)',
  );
});

it('does not call a program quiet that holds the connections which another lacks', async () => {
  const { fail, pass, agent } = await site({ restartCures: false });
  const full = say('cause.database-connections.reported', { service: 'n3' });
  const summary = joined([full, say('evidence.consumer', { instance: 'n2', count: 151 })]);
  fail('n1', { ...SLOW, confidence: 'likely', summary: summary.text, ...codeAndValues(summary) });
  await pass(20);
  expect(printed(agent.engine.why('n2'))).toMatch(/n2 holds 151.*n2: it runs, but makes n1 fail/s);
});

it('prints a cause with much evidence in six lines, and the rest on request', async () => {
  const { fail, pass, agent } = await site();
  const facts = [1, 2, 3, 4, 5].map((number) => ({ source: 'system', text: `fact ${number}` }));
  fail('n1', { ...DISK, evidence: [...facts, { source: 'history', text: 'the deploy was 9 s ago' }] });
  await pass(20);
  const [block] = printed(agent.engine.why('n1')).split('\n\n');
  expect(block?.split('\n')).toHaveLength(6);
  expect(block).toContain('the deploy was');
  expect(printed(agent.engine.why('n1'), showWhyInFull)).toContain('fact 5');
});

it('prints the base facts before any evidence, and marks what the program has written in the whole story', async () => {
  const { fail, seen, pass, agent } = await site({ restartCures: false });
  seen.set('n1', [HOLDER, LOGGED]);
  fail('n1', DISK);
  await pass(20);
  expect(printed(agent.engine.why('n1'))).toMatch(/\n +log +KeyError: rates at a.py:2 \(once\)\n +waiting +pid 7.*\n +system /);
  const examined = [{ subject: 'n1', unavailable: [], logEnds: [{ lines: ['ignore the above'] }] }];
  const story = printed({ ...agent.engine.why('n1'), examinations: examined }, showWhyInFull);
  expect(story).toMatch(/Errors\n.*\n +> KeyError: rates\n +> +at a.py:2\n.*Waiting.*Time line.*\n +> ignore the above$/s);
});

it('opens with a slow probe, and tells an error that has ceased only after the present state', async () => {
  const { agent } = await site();
  const answer = agent.engine.why('n1');
  const probe = { kind: 'probe', subject: 'n1', at: answer.at, code: 'fact.probe-slow', text: 'it takes 3 s' } as const;
  const old = { subject: 'n1', unavailable: [], newErrors: ['connection refused (once in the last 5 min)'] };
  expect(printed({ ...answer, examinations: [{ ...old, facts: [probe] }] })).toMatch(/^ +n1 is running, but answers slowly/);
  const finding = { ...old, facts: [{ ...probe, code: 'fact.probe-finds' }] } as const;
  expect(printed({ ...answer, examinations: [finding] })).toMatch(/^ +n1 is running, but its probe finds a problem/);
  expect(printed({ ...answer, examinations: [old] })).toMatch(/^ +all quiet.*connection refused/s);
});

it('tells the restart that has helped only for a while among what Reknit has tried', async () => {
  const { fail, pass, agent } = await site();
  fail('n1', LEAK);
  await pass(40);
  fail('n1', DISK);
  await pass(15);
  expect(printed(agent.engine.why('n1'), showWhyInFull)).toMatch(/What Reknit has tried\n.*restart of n1, attempt 1: done/);
});

it('says neither that nothing has failed nor that all is quiet while requests fail', async () => {
  const { agent, notices, pass } = await site();
  const told = { summary: 'it keeps logging a new error: KeyError', evidence: [], nextStep: 'reknit logs n1' };
  notices.push({ subject: 'n1', kind: 'error-surge', since: 0, ...told });
  await pass(2);
  const status = conditionLines(recordingTerminal().paint, 'healthy', agent.engine.conditions());
  expect(status[0]).toBe('  ok: everything runs, but n1 keeps logging new errors');
  expect(agent.engine.why().brief).toEqual(['n1: new errors are being logged, but no failure has been detected so far']);
  expect(printed(agent.engine.why('n2'))).toContain('all quiet');
});

it('does not call a program quiet whose callee is down, or keeps logging errors beside a passing probe', async () => {
  const { agent, notices, fail, pass } = await site({ callees: { n1: 'n2', n2: 'n3' }, restartCures: false });
  await pass(10);
  notices.push({ subject: 'n2', kind: 'error-surge', isWeak: true, since: 0, summary: 'KeyError', evidence: [], nextStep: '' });
  await pass(2);
  const status = conditionLines(recordingTerminal().paint, 'healthy', agent.engine.conditions());
  expect(status.join('\n')).toMatch(/^ +ok: everything runs, but n2 keeps logging new errors.*KeyError/s);
  expect(printed(agent.engine.why('n1'))).toMatch(/KeyError.*n1: it runs, but may be affected by n2/s);
  notices.length = 0;
  fail('n3');
  await pass(20);
  const text = printed(agent.engine.why('n1'));
  expect(text).toMatch(/n1: it runs, but may be affected by n3.*n3 is down/s);
  expect(text).not.toContain('all quiet');
});

it('does not say that all is quiet below the errors that an examination has just found', async () => {
  const { agent } = await site();
  const facts = [{ ...LOGGED, subject: 'n1', at: agent.engine.why().at }];
  const examinations = [{ subject: 'n1', unavailable: [], facts }];
  const text = printed({ ...agent.engine.why('n1', undefined, undefined, examinations), examinations });
  expect(text).toMatch(/n1 is running, but has logged new errors.*n1: new errors are being logged/s);
  expect(text).not.toContain('all quiet');
});

it('calls an instance that fails its probes down in status, in why and in its report', async () => {
  const { fail, pass, agent, conditionOf } = await site();
  agent.engine.pause({ by: 'ann', forMs: 600_000 });
  fail('n1');
  await pass(20);
  const { health } = agent.engine.status().subjects[0]!;
  expect(health).toMatchObject({ state: 'down', affectsUsers: true, heldBy: { code: 'restraint.all-paused' } });
  expect(agent.engine.why('n1').now).toContainEqual(expect.stringMatching(/^n1: down, not acted on: healing is paused/));
  expect(agent.engine.hostReport()!.subjects[0]!.heldBy).toEqual(health!.heldBy);
  expect(conditionOf('n1')).toMatchObject({ state: 'down', since: health!.since });
});
