// Keeps the changes that reach a service through its owner. Edited files are found by the examiner, as for any program.
import { isDeepStrictEqual } from 'node:util';
import type { RecentChange } from '@reknit/diagnosis/causes';
import type { ServiceDeclaration } from '@reknit/owners';

const CHANGES_MAX = 8;
/** The start of a new container is no change of its own. */
const SAME_START_MS = 5000;

type Settings = Pick<ServiceDeclaration, 'image' | 'command' | 'env' | 'user' | 'mounts' | 'memoryLimitBytes'>;

/** Returns names, never values. */
function differences(before: Settings, after: Settings): readonly string[] {
  const targetsOf = ({ mounts }: Settings): readonly string[] => mounts.map(({ target }) => target).toSorted();
  const variables = [...new Set([...Object.keys(before.env), ...Object.keys(after.env)])];
  return [
    ...(['image', 'command', 'user'] as const).filter((field) => !isDeepStrictEqual(before[field], after[field])),
    ...(isDeepStrictEqual(targetsOf(before), targetsOf(after)) ? [] : ['volumes']),
    ...(before.memoryLimitBytes === after.memoryLimitBytes ? [] : ['memory']),
    ...variables.flatMap((name) => (before.env[name] === after.env[name] ? [] : `env.${name}`)),
  ];
}

export class OwnerChanges {
  /** Oldest first. Their times are stamps. */
  recent: readonly RecentChange[] = [];
  #settings: Settings | undefined;

  noteContainer(settings: Settings, at: number): void {
    const what = this.#settings === undefined ? [] : differences(this.#settings, settings);
    this.#settings = settings;
    if (what.length > 0) this.#add({ kind: 'container', what, from: at });
  }

  noteRestart(at: number): void {
    const last = this.recent.at(-1);
    if (last?.kind !== 'container' || at - last.from > SAME_START_MS)
      this.#add({ kind: 'restart', what: [], from: at, until: at });
  }

  /** Only the last restart is kept, so that attempts to cure a fault do not push out its cause. */
  #add(change: RecentChange): void {
    this.recent = [...this.recent.filter(({ kind }) => kind !== 'restart'), change].slice(-CHANGES_MAX);
  }
}
