// What the drivers of a virtual agent use in place of sockets and /proc. Answers come on the agent's clock, so a dead agent gets none.

import type { Millis } from '@reknit/base';
import type { Instruments, ProbeAnswer } from '@reknit/diagnosis';
import type { HttpOutcome, NodePlatform } from '@reknit/members';
import type { Runtime } from '@reknit/runtime';
import type { HostMachine } from './machine.js';
import { SECRET } from './solo-member.js';
import type { Question, Store } from './store.js';
import { transportOver } from './transport.js';

const ANSWER_MS: Millis = 1;
const ROOM = { freeBytes: 2 ** 39, totalBytes: 2 ** 40 };

export function platformsOf(host: HostMachine, store: Store, { clock, random }: Runtime) {
  const after = <Value>(delayMs: Millis, value: Value): Promise<Value> =>
    new Promise((resolve) => void clock.after(delayMs, () => resolve(value)));
  const send = (question: Question, timeoutMs: Millis): Promise<HttpOutcome> =>
    new Promise((resolve) => {
      const timer = clock.after(timeoutMs, () => resolve({ kind: 'no-answer' }));
      const answer = (outcome: HttpOutcome): void => {
        timer.cancel();
        resolve(after(ANSWER_MS, outcome));
      };
      store.ask(host.name, question, answer, clock.wall());
    });
  const get = (url: string, timeoutMs: Millis): Promise<HttpOutcome> => send({ url }, timeoutMs);
  const { disk } = host.machine;
  const room = async () =>
    Number.isFinite(disk.capacityBytes) ? { freeBytes: disk.freeBytes(), totalBytes: disk.capacityBytes } : ROOM;
  const instruments: Instruments = {
    ask: (probe, timeoutMs) => {
      if (probe.kind === 'http' && probe.url.includes('/reknit/')) return get(probe.url, timeoutMs).then(probeAnswerOf);
      const answer = host.answer(probe);
      if (answer !== undefined) return after(ANSWER_MS, answer);
      return after(timeoutMs, { outcome: 'silent', detail: `connected, and no answer within ${timeoutMs} ms` });
    },
    scrape: async () => ({ kind: 'none', detail: 'it has no metrics' }),
    tail: () => ({ read: () => ({ lines: [], skippedBytes: 0, position: undefined }), close: () => undefined }),
    room,
  };
  const nodes: NodePlatform = {
    get,
    line: (url) => ({ get: (timeoutMs) => get(url, timeoutMs) }),
    ask: async (question) => {
      const outcome = await send(question, question.timeoutMs);
      if (outcome.kind === 'answered') return { ...outcome, text: '', cut: false };
      return outcome.kind === 'refused' ? outcome : { kind: 'no-answer', cause: 'no connection' };
    },
    room,
    findPidByLaunch: (token) => host.launchedWith(token),
    readEffort: () => ({ ranMs: 0, queuedMs: 0 }),
    lookAt: () => [],
    randomBytes: (length) => random.bytes(length),
    secret: SECRET,
    transport: transportOver(store.dialFrom(host.name), clock),
  };
  return { instruments, nodes, processes: host.processPlatform() };
}

function probeAnswerOf(outcome: HttpOutcome): ProbeAnswer {
  if (outcome.kind === 'answered') return { outcome: 'good', detail: `${outcome.status}` };
  return outcome.kind === 'refused'
    ? { outcome: 'refused', detail: 'connection refused' }
    : { outcome: 'silent', detail: 'no connection' };
}
