// What the tests of databases that Reknit does not manage share: servers that end with the test, and probes with a login.
import { type SpawnOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Login, ProbeSpec } from '@reknit/diagnosis';
import { askProbe, createInstruments } from '@reknit/programs';
import { expect, onTestFinished } from 'vitest';
import { scratchDirectory } from './scratch.js';

export const PASSWORD = 'open-sesame:\\$ü';

export function serve([command, ...args]: readonly string[], options: SpawnOptions = {}, signal: NodeJS.Signals = 'SIGKILL') {
  const child = spawn(command!, args, { stdio: 'ignore', ...options });
  const ended = once(child, 'exit');
  const stop = async (): Promise<void> => {
    child.kill(signal);
    await ended;
  };
  onTestFinished(stop);
  return { pid: child.pid!, stop };
}

export function fileWith(text: string): { readonly file: string } {
  const file = join(scratchDirectory(), 'password');
  writeFileSync(file, text);
  return { file };
}

export function probeAt(server: Login['server'], address: string) {
  const base = { server, address, user: 'reknit', password: fileWith(PASSWORD), maxLagMs: 300_000 };
  const spec = (fields: Partial<Login> = {}): ProbeSpec => ({
    kind: 'tcp',
    name: server,
    address,
    login: { ...base, ...fields },
  });
  /** Returns the outcome, and what is wrong. */
  const ask = async (fields?: Partial<Login>): Promise<string> => {
    const { outcome, detail, isImpaired } = await askProbe(spec(fields), 30_000);
    expect(detail).not.toContain('sesame');
    return isImpaired ? `${outcome}: ${detail}` : outcome;
  };
  const eventually = (fields?: Partial<Login>) => expect.poll(() => ask(fields), { interval: 200, timeout: 60_000 });
  const sessions = async () => (await createInstruments().activityOf!(base))?.sessions ?? [];
  return { spec, ask, eventually, sessions };
}
