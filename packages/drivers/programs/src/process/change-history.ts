// Remembers when a component last changed and how it ran before, across restarts of the agent. The diagnosis recognises a
// configuration error by this, and a roll-back returns to it. A roll-back is kept here only until the agent has made a revision of it.
//
// Only settings that have once been ready are kept as a target. A declaration that never ran well is forgotten at the
// next one, so that a roll-back after two mistakes in a row still ends at what worked.

import { attempt } from '@reknit/base';
import { steadyStamp, wallSkew } from '@reknit/diagnosis';
import type { ProcessComponent } from '@reknit/kinds';
import { digestOf, type RunSettings, runSettingsOf } from '@reknit/kinds';
import { keep, readStateFile, recordWith } from '@reknit/linux';
import { isFront } from '@reknit/proxy';
import type { Clock, Disk } from '@reknit/runtime';
import * as v from 'valibot';
import { changedFields } from './changed-fields.js';
import type { ProcessPlatform } from './process-platform.js';

const KEPT = recordWith<Kept>({ declared: v.string() });

interface Kept {
  /** The digest of the declaration that is in force. */
  readonly declared: string;
  /** The time of the last change in wall-clock milliseconds. It is absent if no change was ever seen. */
  readonly changedAt?: number;
  /** The modification time of each file when it was first seen. Older writes do not count as changes. */
  readonly files: Readonly<Record<string, number>>;
  /** The newest settings with which an instance has been ready. */
  readonly sound?: RunSettings;
  /** The declaration was undone: `sound` runs in its place until it changes again. */
  readonly isRolledBack?: true;
  /** The target of the link in the declaration that was undone. Older versions recorded none. */
  readonly undoneRelease?: string | undefined;
}

export interface ChangeHistoryOptions {
  readonly disk: Disk;
  /** The file in which the history is kept. */
  readonly file: string;
  readonly modifiedAt: ProcessPlatform['modifiedAt'];
  readonly clock: Clock;
}

export class ChangeHistory {
  readonly #component: ProcessComponent;
  readonly #options: ChangeHistoryOptions;
  /** The last write of each path, by the wall clock and as the stamp that the engine compares with. */
  readonly #writes: Map<string, { readonly wall: number; readonly stamp: number }> = new Map();
  #kept: Kept;

  constructor(component: ProcessComponent, options: ChangeHistoryOptions) {
    const { disk, file, modifiedAt, clock } = options;
    this.#component = component;
    this.#options = options;
    const declared = digestOf(component);
    const kept = readStateFile(disk, file, KEPT);
    if (kept?.declared === declared && !hasLinkMoved(kept, component)) {
      this.#kept = kept;
      if (kept.isRolledBack && kept.undoneRelease !== component.release) attempt(() => this.rollBack());
      return;
    }
    const sound = kept?.sound === undefined ? {} : { sound: kept.sound };
    const files = Object.fromEntries(filesReadBy(component).map((path) => [path, modifiedAt(path)]));
    this.#kept = { declared, files, ...sound, ...(kept === undefined ? {} : { changedAt: steadyStamp(clock)() }) };
    try {
      keep(disk, file, this.#kept);
    } catch {
      // A full disk must not prevent the agent's start. The next agent finds the same change again.
    }
  }

  /** The component as its file declares it. */
  get declared(): ProcessComponent {
    return this.#component;
  }

  /** The component as it is to be run now, which differs after a roll-back. */
  get component(): ProcessComponent {
    return this.inForce(this.#component);
  }

  /**
   * Returns the declaration as it would be run. A roll-back lasts until the command, the directory, the target of its
   * link or the environment changes.
   */
  inForce(component: ProcessComponent): ProcessComponent {
    const { isRolledBack, sound, declared } = this.#kept;
    if (isRolledBack !== true || sound === undefined || component.rollBack === false) return component;
    if (digestOf(component) !== declared || hasLinkMoved(this.#kept, component)) return component;
    const { release: _, ...withoutRelease } = component;
    const earlier = { ...(sound.cwd === component.cwd ? component : withoutRelease), ...sound };
    const fields = changedFields(component, earlier).map(({ name }) => name);
    return { ...earlier, fallBack: { fields, release: component.release ?? component.cwd } };
  }

  /** The time of the last change of its settings or of a file that it was declared to read. */
  get changedAt(): number | undefined {
    const { modifiedAt } = this.#options;
    const { changedAt, files } = this.#kept;
    const written = filesReadBy(this.#component)
      .filter((path) => modifiedAt(path) !== files[path])
      .map((path) => this.#writtenAt(path));
    const moments = changedAt === undefined ? written : [changedAt, ...written];
    return moments.length === 0 ? undefined : Math.max(...moments);
  }

  /** The time is converted when it is first seen, because the wall clock may be set later. */
  #writtenAt(path: string): number {
    const { modifiedAt, clock } = this.#options;
    const wall = modifiedAt(path);
    const known = this.#writes.get(path);
    const stamp = known?.wall === wall ? known.stamp : wall - wallSkew(clock);
    this.#writes.set(path, { wall, stamp });
    return stamp;
  }

  /** The earlier command of a database may name other data, and that of its proxy other instances. */
  get canRollBack(): boolean {
    if (this.#component.replication !== undefined || isFront(this.#component)) return false;
    const { sound, isRolledBack, declared } = this.#kept;
    return this.#component.rollBack !== false && isRolledBack !== true && sound !== undefined && digestOf(sound) !== declared;
  }

  /** The digest of the settings with which it is to be run now. */
  get settingsDigest(): string {
    return digestOf(this.component);
  }

  /** Records that an instance with these settings has become ready. Throws DiskError. */
  ready(settingsDigest: string | undefined): void {
    const { sound } = this.#kept;
    if (settingsDigest !== this.settingsDigest || (sound !== undefined && digestOf(sound) === settingsDigest)) return;
    this.#write({ ...this.#kept, sound: runSettingsOf(this.component) });
  }

  /** A rollout has verified the declaration and the files as they are now. Throws DiskError. */
  verified(): void {
    const { changedAt: _, ...kept } = this.#kept;
    if (kept.isRolledBack === true || this.changedAt === undefined) return;
    const files = Object.fromEntries(filesReadBy(this.#component).map((path) => [path, this.#options.modifiedAt(path)]));
    this.#write({ ...kept, files, sound: runSettingsOf(this.#component) });
  }

  /** Calling this again has no further effect. */
  rollBack(): void {
    this.#write({ ...this.#kept, isRolledBack: true, undoneRelease: this.#component.release });
  }

  #write(kept: Kept): void {
    keep(this.#options.disk, this.#options.file, kept);
    this.#kept = kept;
  }
}

const hasLinkMoved = ({ undoneRelease }: Kept, { release }: ProcessComponent): boolean =>
  undoneRelease !== undefined && undoneRelease !== release;

const filesReadBy = ({ config, envFiles = [] }: ProcessComponent): readonly string[] => [...config, ...envFiles];
