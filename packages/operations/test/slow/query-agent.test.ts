// How long a command waits for an agent that accepts and says nothing. The process and the socket are real; the waiting is virtual.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';
import { createNodeProcesses } from '@reknit/runtime/node';
import { expect, onTestFinished, test, vi } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { queryAgent } from '../../src/cluster/agent/query-agent.js';

vi.mock('node:os', { spy: true });

async function silentAgent(state: 'running' | 'stopped'): Promise<{ readonly dataDir: string; readonly pid: number }> {
  const dataDir = scratchDirectory();
  const [address, secretFile] = [join(dataDir, 'socket'), join(dataDir, 'secret')];
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket)).listen(address);
  const child = spawn('sleep', ['600']);
  onTestFinished(() => {
    vi.useRealTimers();
    vi.restoreAllMocks();
    child.kill('SIGKILL');
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  await once(server, 'listening');
  const processes = createNodeProcesses();
  const process = processes.identify(child.pid!)!;
  if (state === 'stopped') child.kill('SIGSTOP');
  await expect.poll(() => processes.state(process)).toBe(state);
  mkdirSync(join(dataDir, 'agent'));
  writeFileSync(secretFile, randomBytes(32), { mode: 0o600 });
  writeFileSync(join(dataDir, 'agent', 'agent.json'), JSON.stringify({ process, address: `unix:${address}`, secretFile }));
  return { dataDir, pid: process.pid };
}

test.each([
  { state: 'stopped', startMs: 300, load: 3, waitsMs: 100 },
  { state: 'running', startMs: 300, load: 0.5, waitsMs: 1700 },
  { state: 'running', startMs: 1500, load: 0.5, waitsMs: 1000 },
  { state: 'running', startMs: 1500, load: 3, waitsMs: 3000 },
  { state: 'running', startMs: 1500, load: 30, waitsMs: 5000 },
] as const)('a $state agent is called silent $waitsMs ms after a start of $startMs ms, at $load tasks a core', async (given) => {
  const { state, startMs, load, waitsMs } = given;
  vi.mocked(loadavg).mockReturnValue([load * availableParallelism(), 0, 0]);
  const { dataDir, pid } = await silentAgent(state);
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  vi.spyOn(performance, 'now').mockReturnValue(startMs);
  const replies: unknown[] = [];
  void queryAgent(dataDir, (agent) => agent.status()).then((reply) => replies.push(reply));
  await vi.advanceTimersByTimeAsync(waitsMs - 1);
  expect(replies).toEqual([]);
  await vi.advanceTimersByTimeAsync(1);
  expect(replies).toEqual([{ silentPid: pid }]);
});
