// Finds the module of a custom kind, and talks to the process that runs it (module-main.ts). That process is killed when it
// hangs, and started again after a pause. Calls are skipped in the meantime.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { isAbsolute, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Millis } from '@reknit/base';
import type { ProbeAnswer } from '@reknit/diagnosis';
import { answerTimeout } from '@reknit/linux';
import type { Timer } from '@reknit/runtime';
import { nodeProgram } from '@reknit/runtime/proc';
import { killGroup } from '../probes/ask-command.js';
import { type CallRequest, type DescribeRequest, type Description, oneLine, type Refusal, skipped } from './run-kind.js';

export type ModuleCall = CallRequest & { readonly id: number };
export type ModuleMessage =
  { readonly loaded: true } | { readonly failure: string } | { readonly id: number; readonly answer: ProbeAnswer };

const MAIN = new URL('module-main.js', import.meta.url);
/** The time to load a module, and the time by which a call may be overdue before its process counts as hung. */
const HUNG_AFTER_MS: Millis = 10_000;
const RESTART_AFTER_MS: Millis = 5000;

/** Returns the absolute path of a file or package as seen from the directory, or undefined if there is none. */
export function resolveModule(specifier: string, directory: string): string | undefined {
  try {
    const path = createRequire(join(directory, 'reknit.yaml')).resolve(specifier);
    return isAbsolute(path) ? path : undefined;
  } catch (error) {
    if (Object(error).code !== 'ERR_PACKAGE_PATH_NOT_EXPORTED') return undefined;
    // A package may export only for `import`, and `require.resolve` takes conditions only as a flag.
    const args = ['--conditions=import', '--print', 'require.resolve(process.argv[1])', '--', specifier];
    const { status, stdout } = spawnSync(nodeProgram(), args, { cwd: directory, encoding: 'utf8' });
    return status === 0 ? stdout.trimEnd() : undefined;
  }
}

/** @throws if the module cannot be loaded, is malformed, throws or hangs */
export function describeModule(path: string, request: DescribeRequest): Description | Refusal {
  const { output, error, status, signal } = spawnSync(nodeProgram(), [fileURLToPath(MAIN), path], {
    input: JSON.stringify(request),
    stdio: ['pipe', 'ignore', 'ignore', 'pipe'],
    encoding: 'utf8',
    timeout: HUNG_AFTER_MS,
    killSignal: 'SIGKILL',
  });
  const text = output?.[3];
  if (!text && Object(error).code === 'ETIMEDOUT') throw new Error(`it did not answer within ${HUNG_AFTER_MS / 1000} s`);
  if (!text) throw new Error(`it exited without an answer (${signal ?? status ?? error?.message})`);
  const answer: Description | Refusal | { readonly failure: string } = JSON.parse(text);
  if ('failure' in answer) throw new Error(oneLine(answer.failure));
  return answer;
}

interface Running {
  readonly child: ChildProcess;
  /** Resolves when the module has loaded or failed. */
  readonly settled: Promise<void>;
  /** Receives the answer of each open call, by its id. */
  readonly calls: Map<number, (answer: ProbeAnswer) => void>;
  isLoaded: boolean;
}

export class ModuleProcess {
  readonly #path: string;
  #running: Running | undefined;
  #failure: { readonly why: string; readonly at: Millis } | undefined;
  #lastId = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** Never rejects. A probe does not wait for the module to load, because its silence would count against the instance. */
  async call(request: CallRequest): Promise<ProbeAnswer> {
    const isPausing = this.#failure !== undefined && performance.now() < this.#failure.at + RESTART_AFTER_MS;
    if (this.#running === undefined && !isPausing) this.#running = this.#start();
    if (request.call !== 'probe') await this.#running?.settled;
    if (this.#running?.isLoaded) return await this.#send(this.#running, request);
    if (this.#failure !== undefined) return skipped(this.#failure.why);
    return { outcome: 'good', detail: 'its driver is loading', skipped: 'loading' };
  }

  #start(): Running {
    // It leads a process group, so that the commands that the module runs are killed with it.
    const child = spawn(nodeProgram(), [fileURLToPath(MAIN), this.#path], {
      detached: true,
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    });
    let settle = (): void => {};
    const running: Running = { child, settled: new Promise((resolve) => (settle = resolve)), calls: new Map(), isLoaded: false };
    const kill = (): void => killGroup(child);
    const fail = (why: string): void => {
      if (this.#running !== running) return;
      this.#running = undefined;
      this.#failure = { why, at: performance.now() };
      loading.cancel();
      process.off('exit', kill);
      kill();
      settle();
      for (const answer of running.calls.values()) answer(skipped(why));
    };
    const loading = answerTimeout(HUNG_AFTER_MS, () => fail(`it did not load within ${HUNG_AFTER_MS / 1000} s`));
    process.on('exit', kill);
    child.on('error', (error) => fail(error.message));
    child.on('close', (code, signal) => fail(`its process exited (${signal ?? code})`));
    child.on('message', (message: ModuleMessage) => {
      const fields = Object(message);
      if ('failure' in fields) return fail(fields.failure);
      if (!('loaded' in fields)) return running.calls.get(fields.id)?.(fields.answer);
      loading.cancel();
      running.isLoaded = true;
      settle();
    });
    child.unref();
    child.channel?.unref();
    return running;
  }

  #send({ child, calls }: Running, request: CallRequest): Promise<ProbeAnswer> {
    const id = ++this.#lastId;
    return new Promise((resolve) => {
      let timer: Timer = answerTimeout(request.timeoutMs, () => {
        resolve(skipped(`its ${request.call} did not return in time`));
        const hung = setTimeout(() => killGroup(child), HUNG_AFTER_MS).unref();
        timer = { cancel: () => clearTimeout(hung) };
      });
      calls.set(id, (answer) => {
        timer.cancel();
        calls.delete(id);
        resolve(answer);
      });
      child.send({ id, ...request } satisfies ModuleCall);
    });
  }
}
