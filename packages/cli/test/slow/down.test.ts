// `reknit down` and a process that no signal ends, like one that is stuck in the kernel. The process is real; the waiting is virtual.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { agentConfigPath, componentsDirectory } from '@reknit/host/agent';
import { createNodeProcesses } from '@reknit/runtime/node';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { capture } from '../../../../tests/support/output.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { down } from '../../src/commands/down.js';
import { status } from '../../src/commands/status.js';
import { scriptedAgent, writeDeployment } from '../scripted-agent.js';

let dataDir: string;
let output: string;
beforeEach(() => {
  dataDir = scratchDirectory();
  output = '';
  capture('stdout', (text) => (output += text));
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

/** Starts a process as an agent of the directory would. @returns its pid */
async function startInstance(): Promise<number> {
  const env = { ...process.env, REKNIT_INSTANCE: `web-1@${componentsDirectory(dataDir)}` };
  const child = spawn('sleep', ['600'], { detached: true, env, stdio: 'ignore' });
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child, 'spawn');
  return child.pid!;
}

/** From now on no signal arrives, and each look at the clock takes a second. */
function outlastSignals(): void {
  let now = performance.now();
  vi.spyOn(process, 'kill').mockReturnValue(true);
  vi.spyOn(performance, 'now').mockImplementation(() => (now += 1000));
}

test('without an agent it stops what is left, and exits with 0', async () => {
  writeDeployment(dataDir, {});
  const processes = createNodeProcesses();
  const instance = processes.identify(await startInstance())!;
  expect(await down({})).toBe(0);
  expect([processes.state(instance), output]).toEqual(['gone', expect.stringContaining('Stopped.')]);
});

test('without an agent it fails if a process survives, and names it', async () => {
  writeDeployment(dataDir, {});
  const pid = await startInstance();
  outlastSignals();
  await expect(down({})).rejects.toMatchObject({ code: 'failed', message: `not everything has stopped; see  ps -lp ${pid}` });
  expect(output).not.toContain('Stopped.');
});

test('it fails if a process survives the stop of its agent, and names it', async () => {
  const process = createNodeProcesses().identify(await startInstance())!;
  await scriptedAgent(dataDir, {
    // An agent exits after the stop, whatever has come of it.
    status: {
      process: { ...process, startTime: 0 },
      subjects: [{ subject: 'web-1', endpoint: '', state: 'living', restarts: 0, process }],
    },
    execute: async () => {
      outlastSignals();
      return { outcomes: { 'web-1': 'still-there' } };
    },
  });
  const message = expect.stringContaining(`process ${process.pid} has not exited`);
  await expect(down({})).rejects.toMatchObject({ code: 'failed', message });
  expect(output).not.toContain('Stopped.');
});

test('status names it while programs run without an agent', async () => {
  writeDeployment(dataDir, {});
  await startInstance();
  expect(await status({})).toBe(3);
  expect(output).toMatch(/still run, unsupervised.*reknit down/);
});

test('in a deleted directory it names the processes to end, and so does a start', async () => {
  const agent = spawn('sh', ['-c', 'read line', 'agent', '--config', agentConfigPath(dataDir)]);
  onTestFinished(() => void agent.kill());
  const cure = `kill ${agent.pid} ${await startInstance()} `;
  await expect(down({ data: dataDir })).rejects.toThrow(cure);
  mkdirSync(`${dataDir}/agent`);
  expect(() => writeDeployment(dataDir, {})).toThrow(cure);
});
