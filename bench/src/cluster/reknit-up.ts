// This file runs `reknit up`. The programs that its agent starts outlive a kill, so the command is always asked to stop instead.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createInterface } from 'node:readline';

export interface RunningUp {
  /** The agent's pid. */
  readonly agent: number;
  readonly members: readonly number[];
  /** Ends all that it runs and removes the directory. */
  stop(): Promise<void>;
}

type Ready = Omit<RunningUp, 'stop'>;

/** Resolves once everything serves. `words` are the command and its flags. */
export async function reknitUp(file: string, words: readonly string[], directory: string): Promise<RunningUp> {
  const child = spawn(file, [...words, '--json', '--data', directory], { stdio: ['ignore', 'pipe', 'inherit'] });
  const end = (): boolean => child.kill('SIGINT');
  process.once('exit', end);
  const ended = once(child, 'exit');
  const ready = await firstReady(createInterface(child.stdout));
  if (ready === undefined) throw new Error(`${file} ${words.join(' ')} ended before all that it runs served`);
  // The rest of its output is drained, or it would block on a full pipe.
  child.stdout.resume();
  const stop = async (): Promise<void> => {
    end();
    await ended;
    process.off('exit', end);
    rmSync(directory, { recursive: true, force: true });
  };
  return { ...ready, stop };
}

async function firstReady(lines: AsyncIterable<string>): Promise<Ready | undefined> {
  for await (const line of lines) {
    const ready = readyIn(line);
    if (ready !== undefined) return ready;
  }
  return undefined;
}

/** Returns undefined for any other line. */
function readyIn(line: string): Ready | undefined {
  const said = JSON.parse(line) as { kind: string; agent: { pid: number }; nodes: readonly { pid: number }[] };
  return said.kind === 'ready' ? { agent: said.agent.pid, members: said.nodes.map(({ pid }) => pid) } : undefined;
}
