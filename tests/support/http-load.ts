// Requests without a break, none of which is repeated, to count those that a change of the service costs.
import { Agent, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

const CLIENTS = 4;
/** It leaves the processors to the programs under test. */
const PAUSE_MS = 20;

export interface LoadResult {
  readonly sent: number;
  /** The error or the status of each request that has failed. */
  readonly failures: readonly string[];
  /** The different bodies of the others. */
  readonly answers: readonly string[];
}

/** Resolves with the body of an answer with the status 200. @param agent by default, it has a connection of its own */
const send = (url: string, method: string = 'GET', agent: Agent | false = false): Promise<string> =>
  new Promise((resolve, reject) => {
    const sent = request(url, { method, agent }, (response) => {
      const settle = (chunks: readonly Buffer[]): void =>
        response.statusCode === 200 ? resolve(chunks.join('')) : reject(new Error(`status ${response.statusCode}`));
      response.toArray().then(settle, reject);
    });
    sent.on('error', reject).end();
  });

/** The load begins before the work and ends after it, so each client has sent a request on either side. */
export async function underLoad(
  url: string,
  connections: 'new' | 'kept-alive',
  work: () => Promise<unknown>,
): Promise<LoadResult> {
  const agent = connections === 'kept-alive' && new Agent({ keepAlive: true });
  const [failures, answers] = [[] as string[], new Set<string>()];
  let [sent, isOver] = [0, false];
  const sendOne = (): Promise<unknown> => {
    sent++;
    return send(url, 'GET', agent).then(
      (body) => answers.add(body),
      (error: Error) => failures.push(error.message),
    );
  };
  const runClient = async (): Promise<void> => {
    for (; !isOver; await sleep(PAUSE_MS)) await sendOne();
    await sendOne();
  };
  await Promise.all(Array.from({ length: CLIENTS }, sendOne));
  const clients = Array.from({ length: CLIENTS }, runClient);
  try {
    await work();
  } finally {
    isOver = true;
    await Promise.all(clients);
    if (agent) agent.destroy();
  }
  return { sent, failures, answers: [...answers] };
}
