import type { Logger } from '../logger.js';
import { Pacer } from '../pacer.js';
import type { Runtime } from '../runtime.js';
import { createNodeClock } from './clock.js';
import { createNodeDisk } from './disk.js';
import { exitFatally, type FatalHook } from './fatal.js';
import { createNodeNetwork } from './network.js';
import { createNodeProcesses } from './processes.js';
import { createNodeRandom } from './random.js';
import type { Tls } from './tls/endpoint.js';

export interface NodeRuntimeOptions {
  readonly log: Logger;
  /** `fatal` calls it after its log line and before the exit. It must be synchronous, and should only write a last record. */
  readonly onFatal?: FatalHook;
  /** Secures the sessions at addresses that begin with `tls:`. */
  readonly tls?: Tls | undefined;
  /** While it returns true, listeners with TLS also accept sessions in plain text. */
  readonly acceptsPlain?: (() => boolean) | undefined;
}

/** Creates the runtime with the real clock, files and TCP. Only starting and observing other processes needs Linux. */
export function createNodeRuntime({ log, onFatal, tls, acceptsPlain }: NodeRuntimeOptions): Runtime {
  const clock = createNodeClock();
  return {
    clock,
    pacer: new Pacer(clock),
    random: createNodeRandom(),
    disk: createNodeDisk(),
    network: createNodeNetwork({ tls, acceptsPlain, log }),
    processes: createNodeProcesses(),
    log,
    fatal: (reason, cause) => exitFatally(reason, cause, onFatal),
  };
}
