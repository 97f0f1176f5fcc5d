import { expect } from 'vitest';
import { type Checks, eventually, outcome, refused } from '../probe.js';

const NO_LEADER = 'UNAVAILABLE etcdserver: no leader';

export function outageChecks({ ownServers }: Checks): void {
  // Losing the quorum and getting it back takes seconds, so one check looks at all of it.
  ownServers.check('without a quorum a member serves only local reads and says so, and afterwards nothing is lost', async (t) => {
    const lease = await t.lease();
    await t.put('a', 'v', { lease });
    const [patient, demanding] = [await t.watch(), await t.watch(t.all, { hasleader: 'true' })];
    const others = t.servers.members.slice(1);
    await Promise.all(others.map((member) => t.servers.kill(member)));
    try {
      await eventually(async () =>
        expect(await t.call('Status')).toMatchObject({ leader: 0, errors: ['etcdserver: no leader'] }),
      );
      expect(await t.get('a', { serializable: true })).toMatchObject({ lease });
      expect(await outcome(t.client.call('Range', t.all, {}, 500))).toMatch(/^(DEADLINE_EXCEEDED|UNAVAILABLE) /);
      await refused(demanding.next(), NO_LEADER);
      // Reknit's status shows a lost leader at once, but it refuses such calls only after an election time-out.
      await refused(t.call('Range', t.all, { hasleader: 'true' }), NO_LEADER);
      const health = await fetch(`${t.url}/health`);
      expect([health.status, (await health.json()).health]).toEqual([503, 'false']);
    } finally {
      await Promise.all(others.map((member) => t.servers.start(member)));
    }
    await eventually(() => t.put('b'));
    expect((await patient.next()).events[0].kv.key).toBe(t.key('b'));
    expect(await t.connect(others[0]!.clientUrl).call('Range', t.all)).toMatchObject({ kvs: [{ lease }, {}] });
  });
}
