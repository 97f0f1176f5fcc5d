// Self-healing members as real processes: the way on from a survivor, and copied volumes beside members of the last release.
import { cpSync } from 'node:fs';
import { createClient } from '@reknit/client';
import { type Member, reknitNode } from '@reknit/drill/kit';
import { expect, test } from 'vitest';
import { planMembers } from '../support/members.js';
import { COMMAND_PACE, expectFailure, useBenchForEach } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';

const flags = { 'self-heal': true, 'election-timeout': 5000, 'heartbeat-interval': 250 };
const WITHIN_MS = 900_000;
const bench = useBenchForEach();
const clientOf = ({ endpoint }: Member) => createClient({ endpoints: endpoint, timeoutMs: 60_000 });

test(
  'one command continues from the survivor, and --force-new-cluster on every member then splits nothing',
  async () => {
    const cluster = await (await planMembers(3, { flags })).start();
    const [survivor, ...lost] = cluster.members as [Member, Member, Member];
    const recover = (...words: string[]) => bench.command('member', 'recover', 'n1', '--endpoints', survivor.endpoint, ...words);
    await using client = clientOf(survivor);
    await client.put('order', 'paid');
    expectFailure(await recover('--confirm-off'), 1, 'has a leader');

    await Promise.all(lost.map((member) => member.kill()));
    for (const member of lost) member.erase();
    await Promise.all(lost.map((member) => member.spawn().logged('no majority answers')));
    // A survivor that led resigns only after its election time-out, and until then the command refuses.
    await expect.poll(async () => (await recover()).errors, COMMAND_PACE).not.toContain('has a leader');
    expect(await recover()).toMatchObject({ code: 2, output: expect.stringContaining('what only n2, n3 held') });
    bench.environment = { ETCD_INITIAL_CLUSTER_TOKEN: 'another' };
    expect(await recover('--confirm-off')).toMatchObject({
      code: 1,
      errors: expect.stringContaining('the cluster secret does not hold'),
    });
    bench.environment = {};
    expect(await recover('--confirm-off')).toMatchObject({ code: 0 });

    await cluster.kill();
    await cluster.start({ 'force-new-cluster': true });
    for (const member of cluster.members) {
      await member.logged('ignoring --force-new-cluster');
      await using reader = clientOf(member);
      expect(await reader.get('order')).toBe('paid');
      expect((await reader.configuration.show()).members.map(({ role }) => role)).toEqual(['voter', 'voter', 'voter']);
    }

    await cluster.kill();
    await survivor.start({ 'force-new-cluster': true });
    expect((await client.configuration.show()).members).toHaveLength(1);
  },
  WITHIN_MS,
);

test(
  'in a cluster with a member of the last release, its copy is kept out in either version',
  async () => {
    const command = reknitNode(releasedLauncher(LAST_RELEASE)!);
    const [cluster, rehearsal] = [await planMembers(3, { flags }), await planMembers(3, { flags })];
    const [old, oldCopy] = (await planMembers(2, { command })).members as [Member, Member];
    const [original, ...peers] = cluster.members as [Member, Member, Member];
    await Promise.all([old.spawn(original.words()).ready(), ...peers.map((peer) => peer.start())]);
    const copy = rehearsal.named('n1');
    await old.kill('SIGTERM');
    cpSync(original.dataDirectory, copy.dataDirectory, { recursive: true });
    await old.spawn(original.words()).ready();
    await using client = clientOf(original);

    await copy.spawn().logged('has a copy of its data');
    expect(await copy.kill('SIGTERM')).toBe(0);
    await oldCopy.spawn(copy.words()).logged('has a copy of its data');
    for (const peer of peers) await peer.logged('a second process runs');
    for (let write = 0; write < 20; write++) await client.put('order', `${write}`);
    expect(old.output).not.toContain('has a copy of its data');
  },
  WITHIN_MS,
);
