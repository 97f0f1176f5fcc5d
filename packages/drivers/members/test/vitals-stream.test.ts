import { describe, expect, it } from 'vitest';
import type { LineHandlers } from '../src/node/http-lines.js';
import { VitalsStream } from '../src/node/vitals-stream.js';

const WALL = 1_700_000_000_000;

const line = (sinceMs: number, loopDelayMs?: number): string =>
  JSON.stringify({ sinceMs, wall: WALL + sinceMs, vitals: loopDelayMs && { loopDelayMs, logSyncMs: 0, suspectedPeers: [] } });

function opened() {
  let now = 0;
  const connections: (LineHandlers & { at: number; closed: boolean })[] = [];
  const heard: { at: number; loopDelayMs: number; clockOffset: number }[] = [];
  const stream = new VitalsStream({
    clock: { now: () => now },
    everyMs: 250,
    connect: (handlers) => {
      const connection = { at: now, closed: false, ...handlers };
      connections.push(connection);
      return () => void (connection.closed = true);
    },
    onVitals: ({ vitals: { loopDelayMs }, wall }) => heard.push({ at: now, loopDelayMs, clockOffset: wall! - WALL - now }),
  });
  const read = (at: number, ...lines: string[]): void => {
    now = at;
    connections.at(-1)!.onLines(lines);
  };
  const probed = (at: number): void => {
    now = at;
    stream.openIfDue();
  };
  probed(0);
  return { connections, heard, read, probed };
}

describe('the reader of a member’s vitals', () => {
  it('takes a late line neither for a wrong clock nor, after a stall, for a sign of life, and keeps its news', () => {
    const { heard, read } = opened();
    read(0, line(0, 1));
    read(450, line(250));
    read(5000, line(500, 2), line(750));
    read(5250, line(5000), line(5250));
    expect(heard).toEqual([
      { at: 0, loopDelayMs: 1, clockOffset: 0 },
      { at: 450, loopDelayMs: 1, clockOffset: 0 },
      { at: 5250, loopDelayMs: 2, clockOffset: 0 },
    ]);
  });

  it.each([
    ['is no JSON', 0, '<html>'],
    ['has no vitals', 0, line(0)],
    ['took too long to bound the clock’s error', 300, line(0, 1)],
  ])('closes a stream whose first line %s', (_what, at, first) => {
    const { connections, heard, read } = opened();
    read(at, first);
    expect([connections[0]!.closed, heard]).toEqual([true, []]);
  });

  it('keeps a stream that speaks, and replaces one that is silent while the member answers probes', () => {
    const { connections, read, probed } = opened();
    read(0, line(0, 1));
    read(9000, line(9000));
    probed(9500);
    probed(12_000);
    expect(connections).toMatchObject([{ closed: true }, { at: 12_000, closed: false }]);
  });

  it('backs off while its streams are refused', () => {
    const { connections, probed } = opened();
    for (let at = 0; at < 200_000; at += 250) {
      connections.at(-1)!.onEnd();
      probed(at);
    }
    expect(connections.map(({ at }) => at / 1000)).toEqual([0, 2, 6, 14, 30, 62, 122, 182]);
  });
});
