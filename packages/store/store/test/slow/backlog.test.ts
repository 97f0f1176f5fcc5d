import { expect, it } from 'vitest';
import { bytes } from '../support/etcd-calls.js';
import { describeOverProtocols } from '../support/over-protocols.js';
import { IDLE_OBSERVER, TestCluster } from '../support/test-cluster.js';

const PUTS = 60;
const VALUE = new Uint8Array(100_000);

describeOverProtocols('a backlog of decided entries', () => {
  it('is applied whole, over several turns, so that its member goes on answering', () => {
    const cluster = new TestCluster(3).started();
    const member = cluster.leader();
    const put = (at: number) => member.begin('KV/Put', { key: bytes(`${at}`), value: VALUE });
    for (let at = 0; at < PUTS; at++) expect(cluster.settle(put(at)).failure).toBeUndefined();
    // Nothing has been flushed, so the next start applies all of the log.
    const follower = cluster.follower();
    follower.machine.kill();
    // The entries of one turn all begin at the same applied position.
    const turns = new Map<number, number>();
    const spaceOf = () => follower.group.space;
    const applied = (keyspace: string): void => {
      const { index } = spaceOf().applied;
      if (keyspace === 'default') turns.set(index, (turns.get(index) ?? 0) + 1);
    };
    follower.start({ observer: { ...IDLE_OBSERVER, applied } });
    cluster.until(() => follower.member.started && spaceOf().counts.puts === PUTS, 'all applied');
    expect(Math.max(...turns.values())).toBeLessThan(PUTS / 2);
  });
});
