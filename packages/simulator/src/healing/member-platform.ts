// This is the simulated platform of the members' driver: HTTP answered by the members' own code, the kernel's view of a process,
// and free disk space. A stopped process leaves a request waiting, a dead one refuses it, and answers to a dead agent are
// dropped.
import { type Millis, utf8Decode, utf8Encode } from '@reknit/base';
import type { HttpOutcome, HttpQuestion, NodePlatform } from '@reknit/drivers';
import type { HttpResponse } from '@reknit/grpc';
import { httpHandler } from '@reknit/store';
import { type AgentContext, latency, nameAt } from './agent-context.js';
import { clientTransport } from './client-transport.js';
import type { SupervisedMember } from './supervised-member.js';

const noMetrics = (): Promise<never> => Promise.reject(new Error('a simulated member gathers none'));

export function memberPlatform(options: AgentContext): NodePlatform {
  const { world, supervisedMembers, prng, life, onActivity } = options;
  const get = (url: string, timeoutMs: Millis): Promise<HttpOutcome> =>
    new Promise((resolve) => ask(options, { url, timeoutMs }, resolve));
  const ofPid = (pid: number): SupervisedMember | undefined =>
    supervisedMembers.find(({ member }) => member.process?.pid === pid);
  return {
    get,
    line: (url) => ({ get: (timeoutMs) => get(url, timeoutMs) }),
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
  };
}

function ask(
  { world, prng, supervisedMembers, life, onActivity }: AgentContext,
  { url, method = 'GET', body = '', timeoutMs }: Omit<HttpQuestion, 'bodyBytesMax'>,
  resolve: (outcome: HttpOutcome) => void,
): void {
  const { member } = supervisedMembers.find(({ name }) => name === nameAt(url))!;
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
  const request = { method, path: url.slice(url.indexOf('/', 'http://'.length)), headers: {}, body: utf8Encode(body) };
  world.after(timeoutMs, () => settle({ kind: 'silent' }));
  world.after(latency(prng), () => {
    const serving = member.member;
    if (serving === undefined) return world.after(latency(prng), () => settle({ kind: 'refused' }));
    member.machine.arrive(() => httpHandler(serving, noMetrics)(request, answer));
  });
}
