// This is the simulated platform of the members' driver: HTTP answered by the members' own code, the kernel's view of a process,
// and free disk space. A stopped process leaves a request waiting, a dead one refuses it, and answers to a dead agent are
// dropped.
import { type Millis, utf8Decode, utf8Encode } from '@reknit/base';
import type { HttpResponse } from '@reknit/grpc';
import type { HttpQuestion } from '@reknit/linux';
import type { HttpOutcome, LineHandlers, NodePlatform } from '@reknit/members';
import { httpHandler } from '@reknit/store';
import { CLUSTER_SECRET } from '../cluster/simulated-member.js';
import { type AgentContext, latency, nameAt } from './agent-context.js';
import { clientTransport } from './client-transport.js';
import type { SupervisedMember } from './supervised-member.js';

const noMetrics = (): Promise<never> => Promise.reject(new Error('a simulated member gathers none'));

const pathOf = (url: string): string => url.slice(url.indexOf('/', 'http://'.length));

export function memberPlatform(options: AgentContext): NodePlatform {
  const { world, supervisedMembers, prng, life, onActivity } = options;
  const get = (url: string, timeoutMs: Millis): Promise<HttpOutcome> =>
    new Promise((resolve) => ask(options, { url, timeoutMs }, resolve));
  const ofPid = (pid: number): SupervisedMember | undefined =>
    supervisedMembers.find(({ member }) => member.process?.pid === pid);
  return {
    get,
    line: (url) => ({ get: (timeoutMs) => get(url, timeoutMs) }),
    stream: (url, handlers) => stream(options, url, handlers),
    ask: (question) =>
      new Promise((resolve) => {
        if (question.method === 'POST' && !life.mayAct()) return;
        ask(options, question, (outcome) => {
          if (outcome.kind === 'answered') resolve({ ...outcome, text: '', cut: false });
          else resolve(outcome.kind === 'no-answer' ? { kind: 'no-answer', cause: 'no connection' } : outcome);
        });
      }),
    room: (path) =>
      new Promise((resolve) => {
        const { disk } = supervisedMembers.find(({ name }) => path.startsWith(`/${name}/`))!.member.machine;
        const freeBytes = disk.freeBytes();
        const hear = life.hears(resolve);
        world.after(latency(prng), () => {
          onActivity();
          hear({ freeBytes, totalBytes: freeBytes + disk.usedBytes() });
        });
      }),
    findPidByLaunch: (token) =>
      supervisedMembers.map((supervisedMember) => supervisedMember.launchedBy(token)).find((process) => process !== undefined)
        ?.pid,
    readEffort: (pid) => {
      const supervisedMember = ofPid(pid);
      return supervisedMember === undefined ? undefined : { ranMs: supervisedMember.ranMs, queuedMs: 0 };
    },
    lookAt: () => [],
    randomBytes: (length) => prng.bytes(length),
    transport: clientTransport(options),
    secret: CLUSTER_SECRET,
  };
}

/** Lines keep their order, because all take the same time. A dead member's stream just falls silent. */
function stream(
  { world, prng, supervisedMembers, life, onActivity }: AgentContext,
  url: string,
  { onLines, onEnd }: LineHandlers,
): () => void {
  const { member } = supervisedMembers.find(({ name }) => name === nameAt(url))!;
  const delay = latency(prng);
  let open = true;
  const hear = life.hears((line: string | undefined) => {
    onActivity();
    if (line === undefined) onEnd();
    else onLines([line]);
  });
  const end = (): void => void world.after(delay, () => hear(undefined));
  const write = (text: string): boolean => {
    world.after(delay, () => hear(text.trimEnd()));
    return open && life.alive;
  };
  const request = { method: 'GET', path: pathOf(url), headers: {}, body: new Uint8Array(), openStream: () => ({ write, end }) };
  world.after(delay, () => {
    const serving = member.member;
    if (serving === undefined) end();
    else member.machine.arrive(() => httpHandler(serving, noMetrics)(request, end));
  });
  return () => {
    open = false;
  };
}

function ask(
  { world, prng, supervisedMembers, life, onActivity }: AgentContext,
  { url, method = 'GET', body = '', timeoutMs }: Omit<HttpQuestion, 'bodyBytesMax'>,
  resolve: (outcome: HttpOutcome) => void,
): void {
  const supervised = supervisedMembers.find(({ name }) => name === nameAt(url))!;
  const { member } = supervised;
  if (pathOf(url) === '/reknit/vitals') supervised.probes++;
  let open = true;
  const hear = life.hears((outcome: HttpOutcome) => {
    onActivity();
    resolve(outcome);
  });
  const settle = (outcome: HttpOutcome): void => {
    if (open) hear(outcome);
    open = false;
  };
  const answer = ({ status, body: said }: HttpResponse): void => {
    const text = typeof said === 'string' ? said : utf8Decode(said);
    world.after(latency(prng), () => settle({ kind: 'answered', status, body: text }));
  };
  const request = { method, path: pathOf(url), headers: {}, body: utf8Encode(body) };
  world.after(timeoutMs, () => settle({ kind: 'silent' }));
  world.after(latency(prng), () => {
    const serving = member.member;
    if (serving === undefined) return world.after(latency(prng), () => settle({ kind: 'refused' }));
    member.machine.arrive(() => httpHandler(serving, noMetrics)(request, answer));
  });
}
