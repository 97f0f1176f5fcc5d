// A webhook inside a machine, which keeps what it gets.
import { vi } from 'vitest';
import { SOON } from './deployment.js';
import type { Machine } from './machine.js';

const SERVER = `require('http').createServer(async (request, answer) => {
  const body = Buffer.concat(await request.toArray()).toString() || '{}';
  require('fs').appendFileSync('/root/received', JSON.stringify({ ...JSON.parse(body), path: request.url }) + '\\n');
  answer.writeHead(request.url.includes('gone') ? 404 : 200).end();
}).listen(9900)`;

export interface Received {
  readonly path: string;
  /** A heartbeat has none. */
  readonly text?: string;
  readonly test?: true;
  readonly host?: string;
}

/** It listens on port 9900, and refuses a path with the word `gone`. It is no unit, so no watch finds it. */
export async function startReceiver(machine: Machine): Promise<void> {
  await machine.write('/root/receiver.cjs', SERVER);
  await machine.run('touch received; setsid node receiver.cjs >/dev/null 2>&1 &');
  await vi.waitFor(() => machine.run('ss -ltn | grep -q :9900'), SOON);
}

export const receivedOn = async (machine: Machine): Promise<readonly Received[]> =>
  (await machine.run('cat /root/received')).split('\n').flatMap((line) => (line === '' ? [] : JSON.parse(line)));

/** Returns the texts of the real pages. */
export const pagesOn = async (machine: Machine): Promise<readonly string[]> =>
  (await receivedOn(machine)).flatMap(({ text, test }) => (test ? [] : (text ?? [])));
