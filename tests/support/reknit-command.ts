// The `reknit` command as a real process, in a directory and with a state of its own; what it leaves running is ended by its pid.
import { spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { attempt } from '@reknit/base';
import { commandLineOf, directoryOf, type Ended, findProcesses, killQuietly, Running } from '@reknit/drill/rig';
import type { HealthCondition } from '@reknit/health';
import type { Incident } from '@reknit/model';
import { beforeEach, expect } from 'vitest';
import { buildIfStale } from '../../packages/cli/bin/build-if-stale.mjs';
import { countOrphans } from './cpu-time.js';
import { freePortBlock } from './ports.js';
import { atEnd } from './scratch.js';

export { type Ended, killQuietly, type Running };

export const LAUNCHER: string = fileURLToPath(new URL('bin/reknit.mjs', import.meta.url));

// A tier is built before it starts. A file that runs from the sources needs a current command too.
if (process.env.TESTS_BUILT === undefined) buildIfStale(fileURLToPath(new URL('../..', import.meta.url)));

/** For a poll that runs a command each time. At the default pace it would keep a processor busy. */
export const COMMAND_PACE = { interval: 1200 } as const;

const WITHIN_MS = 180_000;
const newDirectory = (): string => mkdtempSync(join(tmpdir(), 'reknit-e2e-'));

/** The part of `status --json` that tests read. */
export interface Status {
  readonly health: string;
  readonly conditions: readonly HealthCondition[];
  readonly members: readonly (Record<'name' | 'endpoint' | 'role', string> & {
    readonly replica: Record<'protocol' | 'roundName' | 'phase', string>;
    readonly process: { pid: number; state: string };
  })[];
  readonly instances: readonly { name: string; state: string; pid: number }[];
  readonly openIncidents: readonly Record<'id' | 'subject' | 'phase', string>[];
  readonly agent: { pid: number; metricsUrl: string; store: readonly string[] };
  readonly pauses: readonly object[];
  readonly killSwitch: { path: string; state: string };
  readonly upgrade: unknown;
}

export class Workbench {
  directory: string = newDirectory();
  /** Added to that of every process that is started from now on. */
  environment: NodeJS.ProcessEnv = {};
  /** Whether they are started without the terminal that the tests may be run from. */
  isDetached = false;
  readonly #running: Set<Running> = new Set();

  path(...parts: readonly string[]): string {
    return join(this.directory, ...parts);
  }

  /** An object is written as JSON, which is YAML too. */
  write(name: string, content: string | object = ''): void {
    writeFileSync(this.path(name), typeof content === 'string' ? content : JSON.stringify(content));
  }

  writeSecret(): void {
    writeFileSync(this.path('secret'), randomBytes(32), { mode: 0o600 });
  }

  read(name: string): string {
    return readFileSync(this.path(name), 'utf8');
  }

  /** The complete lines of a file that may not exist yet. */
  lines(name: string): readonly string[] {
    return existsSync(this.path(name)) ? this.read(name).split('\n').slice(0, -1) : [];
  }

  agent(data: string = '.reknit'): number {
    return JSON.parse(this.read(`${data}/agent/agent.json`)).process.pid;
  }

  /** Runs a command to its end, and does not block. */
  command(...words: readonly string[]): Promise<Ended> {
    return this.start(...words).ended();
  }

  /** Runs a command to its end, and blocks. */
  run(...words: readonly string[]): Ended {
    const { status, stdout, stderr } = spawnSync(process.execPath, [LAUNCHER, ...words], {
      ...this.#options(),
      encoding: 'utf8',
      timeout: WITHIN_MS,
    });
    return { code: status, output: stdout, errors: stderr };
  }

  json<Answer>(...words: readonly string[]): Answer {
    return JSON.parse(this.run(...words, '--json').output);
  }

  status(...words: readonly string[]): Status {
    return this.json('status', ...words);
  }

  incidents(): readonly Incident[] {
    return this.json<{ incidents: Incident[] }>('incidents').incidents;
  }

  /** Resolves when `reknit up` is ready. Without flags it reads reknit.yaml. */
  async begin(...flags: readonly string[]): Promise<Running> {
    const running = this.start('up', ...(flags.length > 0 ? flags : ['-f', 'reknit.yaml']));
    await running.said(/Ctrl-C stops/);
    return running;
  }

  /** Three nodes that live and are led, in `c`. */
  async up(): Promise<Running> {
    const running = this.start('up', '--data', 'c', '--client-port', String(await freePortBlock()));
    await running.said(/Ctrl-C stops the cluster/);
    return running;
  }

  start(...words: readonly string[]): Running {
    return this.startScript(LAUNCHER, ...words);
  }

  startScript(script: string, ...words: readonly string[]): Running {
    return this.startProgram(process.execPath, script, ...words);
  }

  startProgram(program: string, ...words: readonly string[]): Running {
    const running = new Running(
      spawn(program, words, { ...this.#options(), detached: this.isDetached, stdio: ['ignore', 'pipe', 'pipe'] }),
    );
    this.#running.add(running);
    return running;
  }

  /** Every process whose command line names this directory, and this word. */
  processes(word: string = ''): readonly number[] {
    const isOurs = (line: string): boolean => line.includes(`${this.directory}/`) && line.includes(word);
    return findProcesses((pid) => isOurs(commandLineOf(pid)));
  }

  /** The proxies of programs, which name this directory only in their environment. */
  proxies(): readonly number[] {
    const isOurs = (pid: number): boolean =>
      attempt(() => readFileSync(`/proc/${pid}/environ`, 'utf8'))?.includes(`REKNIT_INSTANCE_LIST=${this.directory}/`) === true;
    return findProcesses(isOurs);
  }

  async close(): Promise<void> {
    for (const running of this.#running) await running.kill();
    countOrphans(this.processes());
    // The agent first: it would start its nodes again.
    for (const pid of [...this.processes(' agent --config '), ...this.processes()]) killQuietly(pid);
    for (const pid of this.proxies()) killQuietly(pid);
    killWorkingIn(this.directory);
    rmSync(this.directory, { recursive: true, force: true });
  }

  #options(): { readonly cwd: string; readonly env: NodeJS.ProcessEnv } {
    const { REKNIT_ENDPOINTS: _, REKNIT_DATA: __, ...env } = process.env;
    return { cwd: this.directory, env: { ...env, XDG_STATE_HOME: this.path('state'), ...this.environment } };
  }
}

/** Redis and the workers of nginx overwrite their command lines, so they are found by their working directory. */
export function killWorkingIn(directory: string): void {
  for (const pid of findProcesses((each) => `${directoryOf(each)}/`.startsWith(`${directory}/`))) killQuietly(pid);
}

/** `atEnd` closes it. */
export function useBench<Bench extends Workbench = Workbench>(bench = new Workbench() as Bench): Bench {
  atEnd(() => bench.close());
  return bench;
}

/** Each test finds a new directory in it, and no process or variable of an earlier test. */
export function useBenchForEach<Bench extends Workbench = Workbench>(bench = new Workbench() as Bench): Bench {
  rmdirSync(bench.directory);
  beforeEach(() => void useBench(Object.assign(bench, { directory: newDirectory(), environment: {} })));
  return bench;
}

/** Presses Ctrl-C, and resolves to the output. */
export async function expectCleanStop(running: Running): Promise<string> {
  expect(await running.kill('SIGINT')).toMatchObject({ code: 0, errors: '' });
  return running.output;
}

/** The command has exited with this code, and its errors hold this text. */
export function expectFailure(ended: Ended, code: number, text: string | RegExp): void {
  const errors = typeof text === 'string' ? expect.stringContaining(text) : expect.stringMatching(text);
  expect(ended).toMatchObject({ code, errors });
}

export function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
