// One `reknit node` process with exactly the words and variables that a test gives it, and with its log.
import { type ChildProcess, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { fileURLToPath } from 'node:url';

const LAUNCHER = fileURLToPath(new URL('../../packages/cli/bin/reknit.mjs', import.meta.url));
const running = new Set<NodeProcess>();

export class NodeProcess {
  /** Standard output and standard error so far. */
  output = '';
  readonly exitCode: Promise<number | null>;
  readonly #child: ChildProcess;
  readonly #changes = new EventEmitter();

  constructor(words: readonly string[], variables: Readonly<Record<string, string>> = {}) {
    const env = { ...process.env, NOTIFY_SOCKET: undefined, ...variables };
    this.#child = spawn(process.execPath, [LAUNCHER, 'node', ...words], { env, stdio: ['ignore', 'pipe', 'pipe'] });
    running.add(this);
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        this.output += chunk.toString();
        this.#changes.emit('change');
      });
    }
    this.exitCode = once(this.#child, 'close').then(([code]) => {
      running.delete(this);
      this.#changes.emit('change');
      return code;
    });
  }

  /** Rejects with the output if the process ends without this text. */
  async says(text: string): Promise<this> {
    while (!this.output.includes(text)) {
      if (!running.has(this)) throw new Error(`the member ended without saying "${text}":\n${this.output}`);
      await once(this.#changes, 'change');
    }
    return this;
  }

  ready(): Promise<this> {
    return this.says('ready to serve client requests');
  }

  /** The settings that the log warns of. */
  get warnedOf(): string[] {
    const lines = this.output.split('\n').filter((line) => line.startsWith('{"level":"warn"'));
    return lines.flatMap((line) => JSON.parse(line).setting ?? []).sort();
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    this.signal(signal);
    return this.exitCode;
  }
}

export async function killNodeProcesses(): Promise<void> {
  await Promise.all([...running].map((each) => each.stop('SIGKILL')));
}
