// The worker processes of a soak. Each is the runner itself with the same arguments, and answers one request at a time.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { SIMULATION_FLAGS } from '../testing/v8-flags.mjs';
import { whole } from './options.mjs';

const VARIABLE = 'REKNIT_SOAK_WORKER';

export const JOBS = whole('rounds at once', { fallback: availableParallelism() });

export const isWorker = () => process.env[VARIABLE] !== undefined;

/** @param work takes a request, and a function that sends news of it to the parent */
export function serve(work) {
  // The parent ends the soak after the rounds that are under way.
  process.on('SIGINT', () => {});
  process.on('disconnect', () => process.exit());
  process.on('message', async (request) => {
    try {
      process.send({ result: await work(request, (news) => process.send({ news })) });
    } catch (error) {
      process.send({ error: error.message });
    }
  });
}

export class Workers {
  #running = new Set();
  #idle = [];

  #start() {
    const worker = fork(process.argv[1], process.argv.slice(2), {
      env: { ...process.env, [VARIABLE]: '1' },
      execArgv: SIMULATION_FLAGS,
    });
    this.#running.add(worker);
    return worker.once('exit', () => this.#running.delete(worker));
  }

  /** It rejects if the work throws, exits or hangs. That worker is not used again. */
  async run(request, { onNews, hangMs } = {}) {
    const worker = this.#idle.pop() ?? this.#start();
    const { promise, resolve, reject } = Promise.withResolvers();
    const onExit = (code, signal) => reject(new Error(`the process exited with ${signal ?? code}`));
    const onMessage = (message) => {
      if ('news' in message) onNews(message.news);
      else if ('error' in message) reject(new Error(message.error));
      else resolve(message.result);
    };
    using _timer = hangMs && setTimeout(() => reject(new Error(`the process hung for ${hangMs} ms`)), hangMs);
    worker.on('message', onMessage).on('exit', onExit).send(request);
    try {
      const result = await promise;
      this.#idle.push(worker);
      return result;
    } catch (error) {
      worker.kill('SIGKILL');
      throw error;
    } finally {
      worker.off('message', onMessage).off('exit', onExit);
    }
  }

  async close() {
    await Promise.all([...this.#running].map((worker) => worker.kill('SIGKILL') && once(worker, 'exit')));
  }
}
