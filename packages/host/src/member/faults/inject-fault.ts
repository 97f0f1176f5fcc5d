// The client of a member's fault switches, for drills.
import { request } from 'node:http';
import { parseJson } from '@reknit/base';
import type { Fault } from './fault.js';
import { FAULT_SWITCHES_PATH, proveFault } from './fault-switches.js';

/** A local member answers within a millisecond. One that takes longer than this is in no state for a drill. */
const ANSWER_WITHIN_MS = 2000;

/**
 * Injects a fault into the member at `clientUrl` (`http://host:port`). Rejects with the member's reason if it refuses, for
 * example because it runs without --fault-switches.
 */
export async function injectFault(clientUrl: string, secret: Uint8Array, fault: Fault): Promise<void> {
  const url = `${clientUrl}${FAULT_SWITCHES_PATH}`;
  const { challenge } = await ask(url, 'GET');
  if (typeof challenge !== 'string') throw new Error(`${clientUrl} gave no challenge: it is not a member with fault switches`);
  const { kind, ...parts } = fault;
  const values = Object.entries(parts).map(([name, value]): [string, string] => [name, `${value}`]);
  const query = new URLSearchParams([
    ['fault', kind],
    ...values,
    ['challenge', challenge],
    ['proof', proveFault(secret, challenge, fault)],
  ]);
  await ask(`${url}?${query}`, 'POST');
}

/** Uses a new connection each time, because a pooled one may lead to a process that has ended. */
async function ask(url: string, method: 'GET' | 'POST'): Promise<Readonly<Record<string, unknown>>> {
  const { status, text } = await answerTo(url, method);
  const answer = parse(text);
  if (status === 200) return answer;
  throw new Error(`the fault switch was not set: ${typeof answer.error === 'string' ? answer.error : `${status} ${text}`}`);
}

function answerTo(url: string, method: 'GET' | 'POST'): Promise<{ readonly status: number; readonly text: string }> {
  return new Promise((resolve, reject) => {
    const asked = request(url, { method, agent: false, signal: AbortSignal.timeout(ANSWER_WITHIN_MS) }, (response) => {
      const pieces: Buffer[] = [];
      response.on('data', (piece: Buffer) => pieces.push(piece));
      response.on('error', reject);
      response.on('end', () => resolve({ status: response.statusCode ?? 0, text: Buffer.concat(pieces).toString('utf8') }));
    });
    asked.on('error', reject);
    asked.end();
  });
}

const parse = (text: string): Readonly<Record<string, unknown>> => Object(parseJson(text));
