import { expect, test } from 'vitest';
import { type UnreadInput, type WaitingCall, type WorkerWaits, whyStalled } from '../src/diagnose/causes/index.js';

const call = (server: WaitingCall['server'], more: Partial<WaitingCall> = {}): WaitingCall => ({
  ...{ address: `${server}:1`, server, waitedMs: 40_000, isUnread: false, mayNeedNoAnswer: false, isUsual: false },
  ...more,
});
const input = (more: Partial<UnreadInput>): UnreadInput => ({
  address: 'queue:1',
  bytes: 90,
  waitedMs: 25_000,
  hasGrown: true,
  ...more,
});
const codeOf = (waits: Partial<WorkerWaits>) =>
  whyStalled({ since: 0, waitMsMin: 20_000 }, { calls: [], inputs: [], ...waits })?.code;

test.each<[string, Partial<WorkerWaits>, string]>([
  ['a statement of its transaction waits', { calls: [call('queue'), call('postgres', { mayNeedNoAnswer: true })] }, 'call'],
  ['its queue does not read its request', { calls: [call('queue', { isUnread: true, isUsual: true })] }, 'call'],
  ['a server that used to answer at once does not', { calls: [call('other')] }, 'call'],
  ['its input piles up after its last acknowledgement', { calls: [call('queue')], inputs: [input({})] }, 'input'],
  ['its input has filled the buffer', { inputs: [input({ hasGrown: false, bytes: 65_536 })] }, 'input'],
  ['it waits for a file lock', { lockMs: 20_000 }, 'lock'],
])('a silent worker is stalled if %s', (_, waits, kind) => {
  expect(codeOf(waits)).toBe(`clients.stalled-${kind}`);
});

test.each<[string, Partial<WorkerWaits>]>([
  ['it waits for nothing', {}],
  ['it waits for its queue', { calls: [call('queue', { waitedMs: 3_600_000 })] }],
  ['it waits in its usual long poll', { calls: [call('other', { isUsual: true })] }],
  ['its first long poll may still end', { calls: [call('other', { waitedMs: 30_000 })] }],
  ['its statement has only just begun', { calls: [call('postgres', { waitedMs: 5000 })] }],
  ['its last message to MySQL needed no answer', { calls: [call('sql', { mayNeedNoAnswer: true })] }],
  ['it ships its log while it waits for its queue', { calls: [call('queue'), call('other')] }],
  ['TLS has left a few bytes unread', { inputs: [input({ hasGrown: false, bytes: 500 })] }],
  ['heartbeats pile up beside its wait for its queue', { calls: [call('queue')], inputs: [input({ address: 'other:1' })] }],
])('a silent worker is not stalled if %s', (_, waits) => {
  expect(codeOf(waits)).toBeUndefined();
});
