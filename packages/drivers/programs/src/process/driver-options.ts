import type { Detectors, Instruments } from '@reknit/diagnosis';
import type { ProcessComponent } from '@reknit/kinds';
import type { Runtime } from '@reknit/runtime';
import type { ProcessPlatform } from './process-platform.js';

export interface ProcessDriverOptions {
  readonly runtime: Runtime;
  readonly components: readonly ProcessComponent[];
  /** Subjects that are declared no more. Those that still run are looked after until `forget`. */
  readonly surplus?: readonly string[];
  /** The absolute path of this agent's own directory, for the default logs and the port assignments. */
  readonly directory: string;
  readonly instruments: Instruments;
  /** Without detectors the `detect` entries of the components are ignored. */
  readonly detectors?: Detectors;
  /** The default is the real machine. */
  readonly platform?: ProcessPlatform;
}
