import { describe, expect, it } from 'vitest';
import { httpHandler } from '../src/index.js';
import { TestCluster, type TestMember } from './support/test-cluster.js';

function follow({ member }: TestMember, everyMs = '250') {
  const reader = { lines: [] as { vitals?: { voters: unknown } }[], reads: true, ended: false, answered: false };
  const write = (line: string): boolean => reader.lines.push(JSON.parse(line)) > 0 && reader.reads;
  const openStream = () => ({ write, end: () => void (reader.ended = true) });
  const request = { method: 'GET', path: `/reknit/vitals?everyMs=${everyMs}`, headers: {}, body: new Uint8Array(), openStream };
  httpHandler(member, () => Promise.reject(new Error('no metrics')))(request, () => void (reader.answered = true));
  return reader;
}

describe('the stream of vitals', () => {
  it('has a line in each interval, needs no timer, and repeats the vitals only when they change', () => {
    const cluster = new TestCluster(3).started();
    const timersIn = (duration: number): number => {
      const before = cluster.world.traceCounts().timer;
      cluster.run(duration);
      return cluster.world.traceCounts().timer - before;
    };
    cluster.run(30_000);
    const without = timersIn(10_100);
    const { lines } = follow(cluster.leader());
    expect(timersIn(10_100)).toBeLessThanOrEqual(without + 3);
    expect(lines).toHaveLength(41);
    expect(lines.filter(({ vitals }) => vitals !== undefined)).toEqual([lines[0]]);

    cluster.others(cluster.leader())[0]!.machine.pause();
    cluster.run(500);
    expect(lines.findLast(({ vitals }) => vitals !== undefined)?.vitals?.voters).toEqual({ all: 3, reached: 2 });
  });

  it('ends when its reader is gone, and when the member closes', () => {
    const cluster = new TestCluster(1).started();
    const [gone, staying] = [follow(cluster.leader()), follow(cluster.leader())];
    gone.reads = false;
    cluster.run(1000);
    expect([gone.ended, gone.lines.length, staying.ended]).toEqual([true, 2, false]);
    cluster.leader().member.close();
    expect(staying.ended).toBe(true);
  });

  it('gives a single answer for an interval that it cannot keep, and to the ninth reader', () => {
    const leader = new TestCluster(1).started().leader();
    for (const everyMs of ['', '0', '-1', '99', '1e9', 'often']) expect(follow(leader, everyMs).answered).toBe(true);
    expect(Array.from({ length: 9 }, () => follow(leader).answered).indexOf(true)).toBe(8);
  });
});
