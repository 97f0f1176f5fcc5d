// Writes the output files of a simulation: the trace with one event per line, and the HTML page of a run.
import { closeSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { invalidError } from '@reknit/operations/common';
import { Recording, replayCommand, runPage, runSimulation, type SimulationOptions } from '@reknit/simulator';

const TRACE_LINES_PER_WRITE = 1000;

export class TraceFile {
  readonly #file: number;
  #lines: string[] = [];

  /** Throws OperationError. */
  constructor(path: string) {
    this.#file = creating('trace', () => openSync(path, 'w'));
  }

  readonly event = (time: number, machine: string, kind: string, detail: number): void => {
    this.#lines.push(`${time} ${machine} ${kind} ${detail}`);
    if (this.#lines.length >= TRACE_LINES_PER_WRITE) this.#flush();
  };

  close(): void {
    this.#flush();
    closeSync(this.#file);
  }

  #flush(): void {
    if (this.#lines.length > 0) writeSync(this.#file, `${this.#lines.join('\n')}\n`);
    this.#lines = [];
  }
}

/**
 * Repeats the run and writes its page.
 * @throws OperationError
 */
export function writePage(path: string, options: SimulationOptions): void {
  const recording = new Recording();
  const report = runSimulation({ ...options, observer: recording });
  const { seed, ...shape } = options;
  const page = runPage({ report, recording, replay: replayCommand(seed, shape) });
  creating('page', () => writeFileSync(path, page));
}

function creating<T>(what: string, create: () => T): T {
  try {
    return create();
  } catch (error) {
    throw invalidError(`the ${what} cannot be written: ${String(error)}`, 'choose a writable path');
  }
}
