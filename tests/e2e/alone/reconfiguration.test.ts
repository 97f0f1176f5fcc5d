// A live cluster of real processes goes through all protocols, and has a member replaced in between, while clients work.
import { CheckedWriter, longestPauseMs } from '@reknit/drill/kit';
import { expect, test } from 'vitest';
import { startCheckedLoad } from '../../support/checked-load.js';
import { clientAt } from '../../support/clients.js';
import { exitReasonOf, startMembers } from '../../support/members.js';
import { useBench } from '../../support/reknit-command.js';

test('raft → paxos → zab → raft with a member replaced in between, under checked load: nothing lost, nothing stale', async () => {
  const cluster = await startMembers(3, { protocol: 'raft' });
  const bench = useBench();
  const reknit = async (...words: string[]): Promise<string> => {
    const ended = await bench.command(...words, '--endpoints', cluster.endpoints.join());
    expect(ended, ended.output + ended.errors).toMatchObject({ code: 0 });
    return ended.output;
  };
  const expectCleanHistory = startCheckedLoad(cluster.endpoints);

  const switched = async (to: string): Promise<void> => {
    await reknit('protocol', 'switch', to);
    expect(JSON.parse(await reknit('member', 'list', '--json'))).toMatchObject({ protocol: to, plan: null });
  };
  await switched('paxos');
  const old = cluster.members[1]!;
  const next = await cluster.add();
  await reknit('member', 'swap', 'n2', '--peer-urls', next.peerUrl, '--no-wait');
  await next.start();
  await expect
    .poll(async () => JSON.parse(await reknit('member', 'list', '--json')), { interval: 200 })
    .toMatchObject({
      plan: null,
      members: expect.arrayContaining([expect.objectContaining({ name: 'n4', role: 'voter' })]),
    });
  await expect.poll(() => exitReasonOf(old)).toMatch(/was removed from its cluster/);
  await switched('zab');
  await switched('raft');

  await expectCleanHistory(1000);
  await expect(old.start()).rejects.toThrow(/was removed from its cluster/);
});

test('a switch under load is a short pause of writes: printed, because a shared machine is no judge', async () => {
  const cluster = await startMembers(3, { protocol: 'raft' });
  const endpoints = cluster.endpoints;
  const client = clientAt(endpoints);
  const targets = endpoints.map((endpoint) => clientAt(endpoint, { retry: 'none', timeoutMs: 2000 }));
  const writer = new CheckedWriter({
    targets,
    connect: (each) => ({ write: () => each.put('pauses', 'v') }),
    pauseMs: 0,
  }).start();
  const pauseDuring = async (work: () => Promise<unknown>): Promise<number> => {
    const from = performance.now();
    await work();
    return longestPauseMs([...writer.writes, { acknowledgedAt: performance.now() }], from);
  };
  const idle = await pauseDuring(() => new Promise((resolve) => setTimeout(resolve, 1000)));
  const measured: number[] = [];
  for (const [at, protocol] of (['paxos', 'zab', 'raft', 'zab', 'paxos', 'raft'] as const).entries())
    measured.push(await pauseDuring(() => client.configuration.change({ kind: 'switch', protocol }, { id: `switch ${at}` })));
  await writer.stop();
  const { protocol, epoch } = await client.configuration.show();
  expect([protocol, epoch]).toEqual(['raft', 7]);
  const sorted = measured.map(Math.round).sort((left, right) => left - right);
  console.log(
    `pauses of writes at six switches: median ${sorted[3]} ms, all ${sorted.join(' ')}; without one ${Math.round(idle)} ms`,
  );
});
