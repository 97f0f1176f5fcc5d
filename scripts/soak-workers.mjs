// Processes of a soak, each of which makes one run at a time: the soak's own script, started once more as a worker.
import { fork } from 'node:child_process';
import { SIMULATION_FLAGS } from './testing/v8-flags.mjs';

const VARIABLE = 'REKNIT_SOAK_WORKER';

export const isWorker = () => process.env[VARIABLE] !== undefined;

export class Workers {
  #script;
  #all = [];
  #idle = [];

  /** @param script that answers each message with one */
  constructor(script, count) {
    this.#script = script;
    this.#idle = Array.from({ length: count }, () => this.#start());
  }

  #start() {
    const worker = fork(this.#script, process.argv.slice(2), {
      env: { ...process.env, [VARIABLE]: '1' },
      execArgv: SIMULATION_FLAGS,
    });
    this.#all.push(worker);
    return worker;
  }

  /** The frame asks for no more rounds at once than there are workers, so a missing one has crashed, and is replaced. */
  run(run) {
    const worker = this.#idle.pop() ?? this.#start();
    return new Promise((resolve, reject) => {
      const ended = (code) => reject(new Error(`the process of ${JSON.stringify(run)} ended with ${code}`));
      worker.once('exit', ended);
      worker.once('message', (result) => {
        worker.removeListener('exit', ended);
        this.#idle.push(worker);
        resolve(result);
      });
      worker.send(run);
    });
  }

  close() {
    for (const worker of this.#all) if (worker.connected) worker.disconnect();
  }
}
