// One failure of a chain of services on three hosts. README.md says how to write and score one.
import type { Program } from '../fault.js';

export const HOSTS = { a: '10.77.0.1', b: '10.77.0.2', c: '10.77.0.3' } as const;
export type Host = keyof typeof HOSTS;

export interface Service {
  /** It has one instance on each. */
  readonly on: readonly Host[];
  /** A word stands for a managed database. */
  readonly program: Program | 'postgres' | 'redis';
  /** The path that its probe asks, or `tcp`. The default is `/health`. */
  readonly probe?: string;
  /** It runs to its end, like a migration, and has neither a port nor a probe. */
  readonly isJob?: boolean;
  readonly dependsOn?: readonly string[];
  /** More fields of reknit.yaml. */
  readonly fields?: Program['fields'];
}

export interface Scenario {
  readonly name: string;
  /** The public report of such a failure. */
  readonly report?: string;
  /** For a decoy, the wrong answer to which its evidence points. */
  readonly decoy?: string;
  /** The first is the one that users call, and whose cause is scored. */
  readonly services: Readonly<Record<string, Service>>;
  /** The service in which the cause lies, and the right names of that cause. */
  readonly root: string;
  readonly expected: readonly string[];
  /** `guilty`: a deploy, an edit or a run of `root` is the cause. `harmless`: one precedes another fault. Both imply `isAlone`. */
  readonly change?: 'guilty' | 'harmless';
  /** Words that the answer must contain too, such as the service that holds a lock. */
  readonly mentions?: readonly string[];
  /** Causes that are true on the way to the root, so that confirming one is no mistake. */
  readonly links?: readonly string[];
  /** The fault reaches a whole host, so the scenario shares its fleet with no other. */
  readonly isAlone?: boolean;
  /** The host whose clock the function `clock` sets. It implies `isAlone`. */
  readonly clockOf?: Host;
  /** Shell commands, run in the scenario's directory: before anything starts, once all is healthy, and as the fault. */
  readonly prepare?: string;
  readonly warm?: string;
  readonly inject: string;
}
