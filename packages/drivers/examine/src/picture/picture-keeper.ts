// Carries what was learnt of one service from agent to agent. It writes soon after a start, and ever more rarely after that.
import type { Millis } from '@reknit/base';
import { canonicalAddress, Picture, type UsualOutput } from '@reknit/diagnosis/causes';
import { reachedAt } from '../addresses.js';
import type { Habits } from '../habits.js';
import type { LogWatch } from '../log-watch.js';
import type { SubjectView } from '../subject-view.js';
import type { PictureFiles } from './picture-files.js';

const SAVE_EVERY_MS = { min: 4000, max: 15 * 60_000 };
/** The errors of a shorter calm after a failure may still be those of the failure. */
const CALM_MS_MIN: Millis = 120_000;

interface Learner {
  readonly habits: Habits;
  readonly logs: LogWatch;
}

export class PictureKeeper {
  readonly #subject: string;
  readonly #learner: Learner;
  readonly #files: PictureFiles;
  #output: UsualOutput = { errors: [], lines: [] };
  #saveAt = 0;
  /** The newest look in the file. */
  #savedLookAt: number | undefined;

  constructor({ managed, owned }: SubjectView, learner: Learner, files: PictureFiles, now: number) {
    this.#subject = managed.instance.subject;
    this.#learner = learner;
    this.#files = files;
    const stored = files.read(this.#subject, now);
    if (stored === undefined) return;
    const { habits, logs } = learner;
    const { looks, callees, errors, lines } = stored;
    this.#output = { errors, lines };
    this.#savedLookAt = looks.at(-1)?.at;
    logs.errors.recall(errors);
    logs.newLines.recall(lines);
    habits.picture = new Picture(looks);
    for (const name of callees) habits.callees.add(name);
    // The errors of its callers must lead to a unit that has not come up after a reboot. Others declare their ports.
    if (owned?.wiring.kind === 'unit') habits.listens = [...new Set(looks.at(-1)?.listeners?.flatMap(reachedAtBound))];
  }

  /** What it did shortly before the onset is taken back, also from the file. */
  noteTrouble(onset: number, now: number): void {
    const { picture } = this.#learner.habits;
    const isFirst = onset > picture.calmSince;
    if (isFirst) this.#learnOutput(picture.healthyUntil(onset));
    picture.noteTrouble(onset, now);
    if (isFirst || picture.healthy.at(-1)?.at !== this.#savedLookAt) this.#write(now);
  }

  /** @param startedAt the start of its present process */
  saveIfDue(now: number, startedAt: number): void {
    const pauseMs = Math.min(SAVE_EVERY_MS.max, Math.max(SAVE_EVERY_MS.min, (now - startedAt) / 2));
    if (now >= this.#saveAt + pauseMs) this.save(now);
  }

  /** A failure that nothing has shown yet may have begun, so its last errors are left out as they would be then. */
  save(now: number): void {
    const { picture } = this.#learner.habits;
    if (now <= picture.calmSince || picture.healthy.at(-1)?.at === this.#savedLookAt) return;
    this.#learnOutput(picture.healthyUntil(now));
    this.#write(now);
  }

  #learnOutput(until: number): void {
    const { habits, logs } = this.#learner;
    const from = habits.picture.calmSince;
    if (!(until - from >= CALM_MS_MIN)) return;
    this.#output = { errors: logs.errors.learn(from, until), lines: logs.newLines.learn(from, until) };
  }

  #write(now: number): void {
    const { picture, callees } = this.#learner.habits;
    const looks = picture.healthy.map(({ connections: _, ...look }) => look);
    if (looks.length === 0 && this.#savedLookAt === undefined) return;
    [this.#saveAt, this.#savedLookAt] = [now, looks.at(-1)?.at];
    this.#files.write(this.#subject, { savedAt: now, looks, callees: [...callees], ...this.#output });
  }
}

const reachedAtBound = (listener: string): readonly string[] => reachedAt(canonicalAddress(listener));
