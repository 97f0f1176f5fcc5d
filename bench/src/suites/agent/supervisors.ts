// Starts what the suite `agent` compares, and finds all of its processes by a variable that they inherit.
import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { attempt } from '@reknit/base';

export const IDLE_PROGRAM: readonly string[] = ['sleep', 'infinity'];
export const SERVER: readonly string[] = [process.execPath, fileURLToPath(new URL('counting-server.js', import.meta.url))];

export interface Supervisor {
  readonly name: string;
  /** Its directory, which is also the value of the variable. */
  readonly home: string;
  /** It also runs when the benchmark is interrupted. */
  readonly stop: () => void;
}

/** @param reknit the program and the script of the command */
export function startReknit(reknit: readonly string[], home: string, components: object): Supervisor {
  const data = ['--data', join(home, 'data')];
  mkdirSync(home, { recursive: true });
  // JSON is YAML.
  writeFileSync(join(home, 'reknit.yaml'), JSON.stringify({ components }));
  const stop = atExit(() => run([...reknit, 'down', ...data], home));
  run([...reknit, 'up', '-d', '-f', join(home, 'reknit.yaml'), ...data], home);
  return { name: 'reknit', home, stop };
}

export function killAgent({ home }: Supervisor): void {
  process.kill(JSON.parse(readFileSync(join(home, 'data/agent/agent.json'), 'utf8')).process.pid, 'SIGKILL');
}

/** Returns undefined unless pm2 is in PATH. */
export function startPm2(home: string): Supervisor | undefined {
  mkdirSync(home, { recursive: true });
  // Without this file its first command asks for a newer version.
  writeFileSync(join(home, 'touch'), '');
  const stop = atExit(() => run(['pm2', 'kill'], home));
  const version = attempt(() => run(['pm2', '--version'], home).trim().split('\n').at(-1));
  if (version === undefined) return undefined;
  run(['pm2', 'start', IDLE_PROGRAM[0]!, '--', ...IDLE_PROGRAM.slice(1)], home);
  return { name: `pm2 ${version}`, home, stop };
}

export function startBareLoop(home: string, urls: readonly string[]): Supervisor {
  const script = fileURLToPath(new URL('bare-loop.js', import.meta.url));
  const child = spawn(process.execPath, [script, ...urls], { env: environmentOf(home), stdio: 'inherit' });
  return { name: 'bare loop', home, stop: atExit(() => child.kill()) };
}

export function processesOf({ home }: Supervisor): Record<'own' | 'programs', readonly number[]> {
  const read = (pid: number, name: string): string => attempt(() => readFileSync(`/proc/${pid}/${name}`, 'utf8')) ?? '';
  const isMarked = (pid: number): boolean => read(pid, 'environ').includes(`BENCH_HOME=${home}\0`);
  const isProgram = (pid: number): boolean =>
    [IDLE_PROGRAM, SERVER].some((words) => read(pid, 'cmdline').endsWith(`${words.join('\0')}\0`));
  const all = readdirSync('/proc').map(Number).filter(Number.isInteger).filter(isMarked);
  return { own: all.filter((pid) => !isProgram(pid)), programs: all.filter(isProgram) };
}

/** Neither system touches the user's own state, and pm2 does not ask its makers for a newer version. */
const environmentOf = (home: string): NodeJS.ProcessEnv => ({
  ...process.env,
  BENCH_HOME: home,
  XDG_STATE_HOME: home,
  PM2_HOME: home,
  PM2_DISABLE_VERSION_CHECK: 'true',
});

const run = ([file, ...words]: readonly string[], home: string): string =>
  execFileSync(file!, words, { env: environmentOf(home), encoding: 'utf8' });

/** It comes before the listener that removes the directories. */
function atExit(stop: () => unknown): () => void {
  const once = (): void => {
    process.off('exit', once);
    attempt(stop);
  };
  process.prependListener('exit', once);
  return once;
}
