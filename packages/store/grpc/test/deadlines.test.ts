// Deadlines under clocks that the tests move: the loop may stand still at any moment, for any time.
import { connect } from 'node:net';
import * as fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import { type CallContext, Deadlines, type Method, TICK_MS, Ticker } from '../src/index.js';
import { BLOCK, field, GREETING, headers, PATH } from './framed-peer.js';
import { serve } from './support.js';

const COMPLETE = [...field(':authority', 'test'), ...BLOCK];

test('a deadline never fires early, whatever the loop did; in time the wheel is two ticks late at most', async () => {
  const set = fc.record({ kind: fc.constant('set' as const), delay: fc.nat(30_000), cleared: fc.boolean() });
  const pass = fc.record({ kind: fc.constant('pass' as const), time: fc.oneof(fc.nat(25), fc.nat(40_000)) });
  const turn = fc.record({ kind: fc.constant('turn' as const) });
  await fc.assert(
    fc.property(fc.nat(1_000_000), fc.array(fc.oneof(set, pass, turn), { maxLength: 60 }), (start, steps) => {
      let now = start / 7;
      const deadlines = new Deadlines(() => now);
      const waiting = new Set<number>();
      for (const step of steps) {
        if (step.kind === 'pass') now += step.time;
        else if (step.kind === 'set') {
          const due = now + step.delay;
          const expire = (): void => {
            expect(now).toBeGreaterThanOrEqual(due);
            expect(waiting.delete(due)).toBe(true);
          };
          if (waiting.has(due)) continue;
          const deadline = deadlines.set({ expire }, step.delay);
          if (step.cleared) deadlines.clear(deadline);
          else waiting.add(due);
        } else {
          deadlines.advance();
          expect([...waiting].filter((due) => due + 2 * TICK_MS <= now)).toEqual([]);
        }
        expect(deadlines.size).toBe(waiting.size);
      }
    }),
  );
});

test('a deadline that another one clears as it expires does not fire', () => {
  let now = 0;
  const deadlines = new Deadlines(() => now);
  deadlines.set({ expire: () => deadlines.clear(cleared) }, 5);
  const cleared = deadlines.set({ expire: () => expect.unreachable('it was cleared') }, 5);
  now = 100;
  deadlines.advance();
  expect(deadlines.size).toBe(0);
});

test('after a stall what lies in the sockets is read before deadlines are judged', () => {
  let now = 0;
  const timers: (() => void)[] = [];
  const soon: (() => void)[] = [];
  const ticker = new Ticker({
    now: () => now,
    after: (_delay, callback) => {
      timers.push(callback);
      return { cancel: () => undefined };
    },
    soon: (callback) => void soon.push(callback),
  });
  const answered = ticker.deadlines.set({ expire: () => expect.unreachable('its answer was at hand') }, 1000);
  ticker.wake();
  now = 4000;
  timers.shift()!();
  ticker.deadlines.clear(answered);
  soon.shift()!();
  expect([timers.length, soon.length]).toEqual([0, 0]);
});

afterEach(() => vi.restoreAllMocks());

test('a call that is read after a stall of the loop has all of its time', async () => {
  const real = performance.now.bind(performance);
  let stalled = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => real() + stalled);
  const outcome = Promise.withResolvers<boolean>();
  const contexts: CallContext[] = [];
  // A bidirectional handler runs as soon as the headers of its call are read, before those of the next call.
  const method: Method = {
    kind: 'bidirectional',
    handle: (context) => {
      if (contexts.push(context) === 1) stalled = 3_600_000;
      if (contexts.length === 3) context.onCancel(() => setImmediate(() => outcome.resolve(contexts[1]!.open)));
      return { onMessage: () => undefined, onEnd: () => undefined };
    },
  };
  const harness = await serve({ [PATH]: method });
  const [host, port] = harness.address.split(':');
  const socket = connect(Number(port), host);
  const call = (stream: number, timeout: string): Buffer => headers(stream, [...COMPLETE, ...field('grpc-timeout', timeout)]);
  // One write ensures that no timer runs between the stall at the first call and the calls behind it.
  socket.write(Buffer.concat([GREETING, call(1, '9H'), call(3, '30M'), call(5, '1m')]));
  expect(await outcome.promise).toBe(true);
  socket.destroy();
  await harness.stop();
});
