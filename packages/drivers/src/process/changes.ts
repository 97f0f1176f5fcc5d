// Since when a component runs as it does, and how it ran before: what a configuration error is known by, and what a roll-back
// goes back to. Kept over the agent's life.
//
// Surprising: only what has once been ready is worth going back to. A declaration that never ran well is forgotten by the
// next one, so that two mistakes in a row still end at what worked.
import { createHash } from 'node:crypto';
import { steadyStamp, wallSkew } from '@reknit/recovery';
import type { Clock, Disk } from '@reknit/runtime';
import type { ProcessComponent } from './component.js';
import { keep, readKept } from './kept-file.js';
import type { ProcessPlatform } from './process-platform.js';

/** What decides how the program runs. Ports, probes and policies are left out: a roll-back must not undo them. */
type Way = Pick<ProcessComponent, 'command' | 'cwd' | 'env'>;

interface Kept {
  /** Of the declaration that is in force. */
  readonly declared: string;
  /** Wall-clock milliseconds; absent: it was never seen to change. */
  readonly changedAt?: number;
  /** When its files were last written, as first seen: older writes are no changes. */
  readonly files: Readonly<Record<string, number>>;
  /** The newest way that has been ready. */
  readonly sound?: Way;
  /** The declaration was undone: `sound` runs in its place until it changes again. */
  readonly isRolledBack?: true;
}

export interface ChangesOptions {
  readonly disk: Disk;
  /** Remembers them. */
  readonly file: string;
  readonly modifiedAt: ProcessPlatform['modifiedAt'];
  readonly clock: Clock;
}

export class Changes {
  readonly #component: ProcessComponent;
  readonly #options: ChangesOptions;
  /** By path: its last write by the wall clock, and as a stamp, which is what the engine compares it with. */
  readonly #writes: Map<string, { readonly wall: number; readonly stamp: number }> = new Map();
  #kept: Kept;

  constructor(component: ProcessComponent, options: ChangesOptions) {
    const { disk, file, modifiedAt, clock } = options;
    this.#component = component;
    this.#options = options;
    const declared = digestOf(component);
    const kept = keptIn(readKept(disk, file));
    if (kept?.declared === declared) {
      this.#kept = kept;
      return;
    }
    const sound = kept?.sound === undefined ? {} : { sound: kept.sound };
    const files = Object.fromEntries(filesReadBy(component).map((path) => [path, modifiedAt(path)]));
    this.#kept = { declared, files, ...sound, ...(kept === undefined ? {} : { changedAt: steadyStamp(clock)() }) };
    keep(disk, file, this.#kept);
  }

  /** As its file says. */
  get declared(): ProcessComponent {
    return this.#component;
  }

  /** As it is to be run now. */
  get component(): ProcessComponent {
    return this.inForce(this.#component);
  }

  /** How this declaration would be run: a roll-back lasts until the command, the directory or the environment changes. */
  inForce(component: ProcessComponent): ProcessComponent {
    const { isRolledBack, sound, declared } = this.#kept;
    return isRolledBack === true && sound !== undefined && component.rollBack !== false && digestOf(component) === declared
      ? { ...component, ...sound }
      : component;
  }

  /** The last change of how it runs, or of a file that it was declared to read. */
  get changedAt(): number | undefined {
    const { modifiedAt } = this.#options;
    const { changedAt, files } = this.#kept;
    const written = filesReadBy(this.#component)
      .filter((path) => modifiedAt(path) !== files[path])
      .map((path) => this.#writtenAt(path));
    const moments = changedAt === undefined ? written : [changedAt, ...written];
    return moments.length === 0 ? undefined : Math.max(...moments);
  }

  /** Converted when it is first seen: the wall clock may be set again later. */
  #writtenAt(path: string): number {
    const { modifiedAt, clock } = this.#options;
    const wall = modifiedAt(path);
    const known = this.#writes.get(path);
    const stamp = known?.wall === wall ? known.stamp : wall - wallSkew(clock);
    this.#writes.set(path, { wall, stamp });
    return stamp;
  }

  get canRollBack(): boolean {
    const { sound, isRolledBack, declared } = this.#kept;
    return this.#component.rollBack !== false && isRolledBack !== true && sound !== undefined && digestOf(sound) !== declared;
  }

  /** Names the way in which it is to be run now. */
  get wayDigest(): string {
    return digestOf(this.component);
  }

  /** An instance that was started in this way is ready: that is how it can run. Throws DiskError. */
  ready(wayDigest: string | undefined): void {
    const { sound } = this.#kept;
    if (wayDigest !== this.wayDigest || (sound !== undefined && digestOf(sound) === wayDigest)) return;
    this.#write({ ...this.#kept, sound: wayOf(this.component) });
  }

  /** Idempotent. */
  rollBack(): void {
    this.#write({ ...this.#kept, isRolledBack: true });
  }

  #write(kept: Kept): void {
    keep(this.#options.disk, this.#options.file, kept);
    this.#kept = kept;
  }
}

const filesReadBy = ({ config, envFiles = [] }: ProcessComponent): readonly string[] => [...config, ...envFiles];

const wayOf = ({ command, cwd, env }: Way): Way => ({ command, cwd, env });
export const digestOf = (way: Way): string =>
  createHash('sha256')
    .update(JSON.stringify(wayOf(way)))
    .digest('hex');

/** Written by `Changes` alone, whole. */
const keptIn = (value: unknown): Kept | undefined =>
  typeof value === 'object' && value !== null && 'declared' in value ? (value as Kept) : undefined;
