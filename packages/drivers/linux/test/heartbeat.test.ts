import type { DetectSpec, ProbeSpec } from '@reknit/diagnosis';
import type { Probe } from '@reknit/model';
import { createWorld } from '@reknit/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { httpGet } from '../../programs/test/support/driver-bench.js';
import { Heartbeat, heartbeatProbe, type PacedProbe } from '../src/probes/heartbeat.js';

const declared = (probe: ProbeSpec): DetectSpec => ({ kind: 'probe', probe, everyMs: 1000, timeoutMs: 500, failures: 3 });
const tcp = declared({ kind: 'tcp', name: 'tcp', address: '127.0.0.1:80' });
const http = declared(httpGet('http', 'http://127.0.0.1:80/health', 399));
const command = declared({ kind: 'command', name: 'command', command: 'true', args: [], env: {} });

test('the sign of life is the application’s answer, before the kernel’s, before one that costs a process', () => {
  expect(heartbeatProbe([command, tcp, http])).toBe(http);
  expect(heartbeatProbe([command, tcp])).toBe(tcp);
  expect(heartbeatProbe([command])).toBe(command);
  expect(heartbeatProbe([])).toBeUndefined();
});

describe('the pulse of a component', () => {
  const world = createWorld({ seed: 'pulse' });
  const { clock } = world.machine('a').boot();
  const seldom: PacedProbe = {
    kind: 'probe',
    probe: { kind: 'command', name: 'check', command: 'true', args: [], env: {} },
    everyMs: 10_000,
    timeoutMs: 5000,
    failures: 3,
  };
  const asked: { at: number; timeoutMs: number }[] = [];
  const heartbeat = new Heartbeat(clock, {
    ask: (_probe, timeoutMs) => {
      asked.push({ at: clock.now(), timeoutMs });
      return Promise.resolve({ outcome: 'good', detail: '' });
    },
  });
  const pulse = async (): Promise<Probe> => {
    const answers: Probe[] = [];
    void heartbeat.ask('web', seldom).then((answer) => answers.push(answer));
    for (let turn = 0; turn < 10; turn++) await Promise.resolve();
    for (; answers.length === 0; world.run(world.now + 10)) for (let turn = 0; turn < 10; turn++) await Promise.resolve();
    return answers[0]!;
  };

  test('is felt once a second, though its probe is asked at its own pace and with all of its time', async () => {
    let longest = 0;
    for (let last = clock.now(); last < 30_000; last = clock.now()) {
      expect((await pulse()).health).toBe('good');
      longest = Math.max(longest, clock.now() - last);
    }
    expect(longest).toBeLessThan(1100);
    expect(asked.length).toBeLessThanOrEqual(4);
    expect(asked.every(({ timeoutMs }) => timeoutMs === 5000)).toBe(true);
  });
});

test('a probe that a detector asks is not asked again for the pulse, until the detector gets no good answer in time', async () => {
  const world = createWorld({ seed: 'shared' });
  const { clock } = world.machine('a').boot();
  let asked = 0;
  let stallsAt = Number.POSITIVE_INFINITY;
  const heartbeat = new Heartbeat(clock, {
    ask: () => Promise.resolve({ outcome: ++asked === 1 ? 'good' : 'bad', detail: '' }),
  });
  const detectedAt = () => Math.floor(Math.min(clock.now(), stallsAt) / 1000) * 1000;
  const pulse = async (): Promise<Probe> => {
    const answers: Probe[] = [];
    void heartbeat.ask('web', http as PacedProbe, detectedAt).then((answer) => answers.push(answer));
    for (; answers.length === 0; world.run(world.now + 10)) for (let turn = 0; turn < 10; turn++) await Promise.resolve();
    return answers[0]!;
  };
  while (clock.now() < 20_000) expect((await pulse()).health).toBe('good');
  expect(asked).toBe(1);
  stallsAt = clock.now();
  while ((await pulse()).health === 'good') expect(clock.now() - stallsAt).toBeLessThan(1100);
  expect(asked).toBe(2);
});

test.each([
  ['bad', 22],
  ['refused', 1000],
] as const)('a start whose answer is %s is probed %i times in 20 s, and the next start at once', async (outcome, expected) => {
  const world = createWorld({ seed: 'start' });
  const paced = { ...(http as PacedProbe), everyMs: 10_000 };
  let count = 0;
  const heartbeat = new Heartbeat(world.machine('a').boot().clock, { ask: async () => ({ outcome, detail: `${++count}` }) });
  for (let look = 0; look < 1000; look++) {
    expect(await heartbeat.askAnew('web', paced)).toMatchObject({ outcome });
    world.run(world.now + 20);
  }
  expect(count).toBe(expected);
  heartbeat.forget('web');
  await heartbeat.askAnew('web', paced);
  expect(count).toBe(expected + 1);
});
