// What pages and conditions say about jobs, ordered starts and changes.
import { expect, it } from 'vitest';
import { nextCommand } from '../../model/src/advice.js';
import { DISK, LEAK, observedSite, site } from './support/examined-programs.js';

it('a channel without settings hears that a failed job has run through', async () => {
  // The site waits until all its programs serve, which a job never does.
  let job = '';
  const policy = (subject: string) => (subject === job ? { oneShot: true, restart: 'never' as const } : {});
  const { crash, pass, pages, agent } = await site({ policy, hasPlainChannel: true });
  job = 'n1';
  crash(1);
  await pass(10);
  expect(pages).toMatchObject([{ subject: 'n1' }]);
  void agent.engine.restart('n1', { by: 'test', force: false });
  await pass(2);
  crash(0);
  await pass(15);
  expect(pages.slice(1)).toMatchObject([{ subject: 'n1', resolved: true }]);
});

it('an ordered start that does not get ready shows its cause, and is not paged within its limit', async () => {
  const { causes, skills, pass, pages, agent, conditionOf } = await site();
  Object.assign(skills, { isReady: (subject: string) => subject !== 'n1' });
  void agent.engine.restart('n1', { by: 'test', force: true });
  causes.set('n1', DISK);
  await pass(20);
  expect(conditionOf('n1')).toMatchObject({ expected: true, rootCause: DISK });
  expect(pages).toEqual([]);
});

it('a page begins with its subject, and advises no restart if a change is blamed', async () => {
  const { crash, causes, pass, pages, agent } = await site({ policy: () => ({ restart: 'never' }) });
  causes.set('n1', { ...DISK, change: { kind: 'deploy', component: 'n1' } });
  crash();
  await pass(10);
  expect(pages).toMatchObject([{ text: expect.stringMatching(/^n1 [a-z ]+: the disk/), next: 'reknit why n1' }]);
  expect(agent.engine.incidents().map(nextCommand)).toEqual(['reknit why n1']);
});

it.each([
  ['an unknown error, if it finds a newer one', 'new-error', { ...LEAK, name: 'new-error', summary: 'newer' }],
  ['an upstream that was away, if the proxy no longer logs that', 'dependency-down', undefined],
])('an examination that runs out of time does not keep %s', async (_, name, rootCause) => {
  const { fail, pass, late, more, outlookOf, agent } = await observedSite({ probeEveryMs: 1000 });
  fail('n1', { ...DISK, name, confidence: 'likely' });
  await pass(6);
  late.add('n1');
  more.set('n1', () => ({ rootCause, outlook: { ...outlookOf('n1'), signs: { ...outlookOf('n1').signs, isProxy: true } } }));
  await pass(6);
  expect((await Promise.all([agent.engine.examine('n1'), pass(1)]))[0].map((each) => each.rootCause)).toEqual([rootCause]);
});

it.each([
  ['in another program', 'cause.chain', 'reknit why n1'],
  ['behind a proxy', 'cause.relayed', 'reknit why n1'],
  ['in itself', undefined, 'reknit restart n1'],
])('a program that runs but never gets ready, for a cause %s, has the command for that', async (_, code, command) => {
  const { causes, skills, pass, pages, agent } = await site({ policy: () => ({ restart: 'never', startWithinMs: 10_000 }) });
  Object.assign(skills, { isReady: (subject: string) => subject !== 'n1' });
  causes.set('n1', { ...DISK, code });
  void agent.engine.restart('n1', { by: 'test', force: true }).catch(() => {});
  await pass(20);
  expect([pages.at(-1)?.next, agent.engine.incidents().map(nextCommand).at(-1)]).toEqual([command, command]);
});
