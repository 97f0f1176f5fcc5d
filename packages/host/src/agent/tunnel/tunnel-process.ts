// Keeps the process of this host's tunnel running, and gives it its settings. Each agent takes over that of the one before.
import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { attempt, readJson } from '@reknit/base';
import type { Processes } from '@reknit/runtime';
import { nodePath, replaceNodeFile, versionOfFiles } from '@reknit/runtime/node';
import * as v from 'valibot';
import type { TunnelSettings } from './tunnel-settings.js';

const HOLDER = v.object({
  word: v.string(),
  /** It changes with an upgrade of Reknit or of Node.js. */
  program: v.string(),
  process: v.object({ pid: v.number(), startTime: v.number() }),
});

export class TunnelProcess {
  readonly #processes: Processes;
  readonly #directory: string;
  readonly #main: string = fileURLToPath(new URL('tunnel-main.js', import.meta.url));
  readonly #program: string = versionOfFiles([nodePath(), this.#main]);
  #holder: v.InferOutput<typeof HOLDER> | undefined;

  constructor(processes: Processes, directory: string) {
    this.#processes = processes;
    this.#directory = directory;
    this.#holder = readJson(HOLDER, () => readFileSync(this.#path('process.json'), 'utf8'));
  }

  /** Whether this or an earlier agent has started one, and has not ended it. */
  get wasStarted(): boolean {
    return this.#holder !== undefined;
  }

  get logFile(): string {
    return this.#path('tunnel.log');
  }

  /** A process of another version hands its ports to a new one, and keeps its connections. @throws if it cannot be started */
  keep(settings: Omit<TunnelSettings, 'holder'>): void {
    const last = this.#holder;
    const state = last === undefined ? 'gone' : this.#processes.state(last.process);
    if (last !== undefined && state === 'stopped') this.#processes.signal(last.process, 'SIGCONT');
    // The word stays after an exit, so that a restart needs no space on the disk.
    const word = last?.program === this.#program ? last.word : randomUUID();
    const file = this.#path('settings.json');
    const text = JSON.stringify({ holder: word, ...settings } satisfies TunnelSettings);
    const isWritten = attempt(() => readFileSync(file, 'utf8')) === text;
    if (!isWritten) {
      mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
      replaceNodeFile(file, text);
    }
    if (state !== 'gone' && word === last?.word) return;
    const started = this.#processes.spawn(
      { command: nodePath(), args: [this.#main, file, word], cwd: '/', logFile: this.logFile },
      () => undefined,
    );
    this.#holder = { word, program: this.#program, process: started };
    attempt(() => replaceNodeFile(this.#path('process.json'), JSON.stringify(this.#holder), { durability: 'cached' }));
  }

  /** Processes of earlier versions exit when they miss the file. */
  end(): void {
    if (this.#holder === undefined) return;
    for (const name of ['settings.json', 'process.json']) attempt(() => rmSync(this.#path(name)));
    this.#processes.signal(this.#holder.process, 'SIGKILL');
    this.#holder = undefined;
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }
}
