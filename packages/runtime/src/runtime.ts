// `Runtime` is all that Reknit's logic may use of the platform. So the same code runs on Node (`runtime/node`) and, exactly
// reproducibly, in the simulator (`runtime/simulated`).
//
// It uses callbacks on purpose: a promise per operation is costly on the hot path, and callbacks let the simulator run a whole
// cluster in one synchronous loop. No callback is ever called from within the call that registered it.
import type { Clock } from './clock.js';
import type { Disk } from './disk.js';
import type { Logger } from './logger.js';
import type { Network } from './network.js';
import type { Pacer } from './pacer.js';
import type { Processes } from './processes.js';
import type { Random } from './random.js';

export interface Runtime {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  readonly network: Network;
  readonly processes: Processes;
  readonly log: Logger;
  /** It is absent where work takes no time. Unlike the other parts, it may call back at once. */
  readonly pacer?: Pick<Pacer, 'run'>;
  /**
   * Ends this process at once, without any clean-up that could still acknowledge something. It is for faults after which
   * memory cannot be trusted, such as a failed sync or a broken invariant.
   */
  fatal(reason: string, cause?: unknown): never;
}
