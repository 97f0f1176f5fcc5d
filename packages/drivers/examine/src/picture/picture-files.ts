// Keeps the picture of each service in `SUBJECT.picture.json`. A file that is missing or damaged only means that there is no past.
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import type { Look, UsualOutput } from '@reknit/diagnosis/causes';
import { readStateFile } from '@reknit/linux';
import { type Disk, replaceFile } from '@reknit/runtime';
import * as v from 'valibot';

const SUFFIX = '.picture.json';
/** A container may come back under its name, and others come and go all day. Above this number the older half is removed. */
const FORMER_MAX = 64;

export interface StoredPicture extends UsualOutput {
  readonly savedAt: number;
  readonly looks: readonly Look[];
  /** The components that it was seen to call. */
  readonly callees: readonly string[];
}

const TEXTS = v.array(v.string());
const COUNTS = v.optional(v.record(v.string(), v.number()));
const NUMBER = v.optional(v.number());

const LOOK = v.object({
  at: v.number(),
  ...{ port: NUMBER, uid: NUMBER, descriptorLimit: NUMBER, memoryBytes: NUMBER, descriptors: NUMBER, cpuPercent: NUMBER },
  ...{ calls: COUNTS, callers: COUNTS, processes: COUNTS, waits: COUNTS },
  listeners: v.optional(TEXTS),
  programs: v.optional(TEXTS),
  addresses: v.optional(TEXTS),
  resolvers: v.optional(TEXTS),
  mounts: v.optional(TEXTS),
  settings: v.optional(v.record(v.string(), v.string())),
  names: v.optional(v.record(v.string(), TEXTS)),
  boot: v.optional(v.string()),
});

const STORED: v.GenericSchema<unknown, StoredPicture> = v.object({
  savedAt: v.number(),
  looks: v.array(LOOK),
  callees: TEXTS,
  errors: v.array(v.object({ key: v.number(), lastAt: v.number(), count: v.number(), wellMs: v.number() })),
  lines: v.array(v.number()),
});

export class PictureFiles {
  readonly #disk: Disk;
  readonly #directory: string;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
  }

  /** A clock that was set back must not leave the past in the future. */
  read(subject: string, now: number): StoredPicture | undefined {
    const stored = readStateFile(this.#disk, this.#pathOf(subject), STORED);
    if (stored === undefined || stored.savedAt <= now) return stored;
    const shift = now - stored.savedAt;
    return {
      ...stored,
      looks: stored.looks.map((look) => ({ ...look, at: look.at + shift })),
      errors: stored.errors.map((error) => ({ ...error, lastAt: error.lastAt + shift })),
    };
  }

  /** It is not synced, because a lost picture is learnt again. On a full disk the last one stays. */
  write(subject: string, picture: StoredPicture): void {
    attempt(() => replaceFile(this.#disk, this.#pathOf(subject), `${JSON.stringify(picture)}\n`, { durability: 'cached' }));
  }

  removeOldest(isPresent: (subject: string) => boolean): void {
    const names = attempt(() => this.#disk.list(this.#directory)) ?? [];
    const former = names
      .flatMap((name) => (name.endsWith(SUFFIX) ? name.slice(0, -SUFFIX.length) : []))
      .filter((each) => !isPresent(each));
    if (former.length <= FORMER_MAX) return;
    const dated = former.map((subject) => ({
      subject,
      at: readStateFile(this.#disk, this.#pathOf(subject), STORED)?.savedAt ?? 0,
    }));
    for (const { subject } of dated.sort((a, b) => b.at - a.at).slice(FORMER_MAX / 2))
      attempt(() => this.#disk.remove(this.#pathOf(subject)));
  }

  #pathOf(subject: string): string {
    return join(this.#directory, subject + SUFFIX);
  }
}
