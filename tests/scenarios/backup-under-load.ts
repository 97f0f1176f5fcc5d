import { readdirSync } from 'node:fs';
import { openStorage, readCatalogue } from '@reknit/backup';
import { createClient } from '@reknit/client';
import { expect, test } from 'vitest';
import { stored, useBackupBench } from '../support/backup-bench.js';
import { keysOfCluster, Load } from '../support/backup-load.js';
import { planMembers, startMembers } from '../support/members.js';
import { ON_NODE } from '../support/on-node.js';
import type { Running } from '../support/reknit-command.js';

export function testBackupUnderLoad(protocol: string): void {
  test(`${protocol}: after the loss of everything, a revision of a backup under load equals the model`, async () => {
    const { bench, answer } = useBackupBench();
    const cluster = await startMembers(3, { protocol });
    await using client = createClient({ endpoints: cluster.endpoints, timeoutMs: 120_000 });
    const load = new Load();
    const write = (endpoints: string[]): Running => bench.startScript('writer.mjs', protocol, endpoints.join());
    const killed = write(cluster.endpoints);
    await stored(killed, 1);
    const revision = await load.run(client, 150);
    const loading = load.run(client, 150);
    await killed.kill();
    const next = write(cluster.endpoints);
    await stored(next, await loading);
    await next.kill();
    await cluster.close();

    const target = revision + 20;
    const restored = await planMembers(1, { flags: { protocol } });
    const [node] = restored.members;
    const source = ['--from', protocol, '--key-file', 'key', '--revision', String(target), '--scratch', '.'];
    const report = answer('restore', 'restore', ...source, '--data-dir', node!.dataDirectory, '--name', 'n1');
    expect(report.backup).toMatchObject({ revision: target, highestRevision: load.revision });
    await node!.start();
    await using reader = createClient({ endpoints: restored.endpoints, timeoutMs: 120_000 });
    const keys = await keysOfCluster(reader);
    expect(keys).toEqual(load.at(target));
    expect((await reader.leases.timeToLive(keys['leased/28']![4])).grantedTTL).toBe(3628);
    expect(readdirSync(bench.directory).filter((name) => name.includes('reknit-'))).toEqual([]);

    // The restored cluster goes on in the same place, on a new branch.
    const after = (await reader.kv.put({ key: 'after', value: '' })).header!.revision;
    expect(after).toBeGreaterThan(load.revision);
    const last = write(restored.endpoints);
    await stored(last, after);
    await last.kill();
    const { branches } = await readCatalogue(await openStorage({ to: bench.path(protocol) }, ON_NODE.clock));
    expect(branches.map(({ lastRevision }) => lastRevision)).toEqual([after, load.revision]);
  });
}
