import { EventEmitter } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SilenceMonitor } from '../src/node/silence-monitor.js';

test('a distant server seems silent only once, and a hanging one is still noticed', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let hangs = false;
  const settings = (_none: object, answer: () => void) => hangs || setTimeout(answer, 600);
  const session = Object.assign(new EventEmitter(), { socket: { bytesRead: 0 }, settings });
  const onHeardAgain = vi.fn();
  const monitor = new SilenceMonitor(session, { use: () => 'calls', onSilent: () => undefined, onHeardAgain });
  monitor.start();
  vi.advanceTimersByTime(20_000);
  expect(onHeardAgain).toHaveBeenCalledOnce();
  hangs = true;
  vi.advanceTimersByTime(2500);
  expect(monitor.silent).toBe(true);
});
