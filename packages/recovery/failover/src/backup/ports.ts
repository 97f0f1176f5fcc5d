// What the backup of one instance needs from its host, and how it calls its driver.
import { createRedactor, type Millis, messageOf } from '@reknit/base';
import type { Call, ReplicationSettings } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import { CallSignal } from '../replication/call-signal.js';
import type { HeardReport, RoleReport } from '../replication/contract.js';
import type { RoleExecutor } from '../replication/executor.js';
import type { BackedUpDriver, BackupDriver, BackupFailure } from './driver.js';
import type { BackupMemory } from './report.js';

export interface BackupPorts {
  readonly clock: Clock;
  readonly component: string;
  readonly name: string;
  readonly role: Pick<RoleExecutor, 'report' | 'servingEpoch' | 'record' | 'requestRestore'>;
  readonly memory: BackupMemory | undefined;
  driver(): BackupDriver | undefined;
  database(): Pick<BackedUpDriver, 'readBackup' | 'previewRestore' | 'discardAfterRestore'>;
  replication(): ReplicationSettings;
  others(): readonly HeardReport[];
  isParked(): boolean;
  /** Asks the store for the level that all agents speak. */
  level(): Promise<number>;
  newId(): string;
  /** It never throws. */
  remember(memory: BackupMemory): void;
  tell(text: string): void;
  onNews(): void;
}

/** Long work is not given up for a few late reports. */
const HEARD_WITHIN_MS: Millis = 15_000;
/** The texts travel by gossip. */
const TEXT_MAX = 700;

export const heardOthers = (ports: BackupPorts): readonly RoleReport[] =>
  ports.others().flatMap(({ report, ageMs }) => (ageMs <= HEARD_WITHIN_MS ? [report] : []));

export const backupError = (fault: string, message: string): Error => Object.assign(new Error(message), { fault });

const withoutSecrets: (text: string) => string = createRedactor([]);

export const shareable = (text: string): string => withoutSecrets(text).slice(0, TEXT_MAX);

export const failureOf = (error: unknown): BackupFailure => ({
  fault: String(Object(error).fault ?? 'crashed'),
  message: shareable(messageOf(error)),
});

/** Calls that end together. Each has its own signal, because a signal keeps its listeners. */
export class Calls {
  readonly #clock: Clock;
  readonly #signals: Set<CallSignal> = new Set();
  #hasEnded = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param silentMsMax the call is aborted after this time without progress */
  async run<Result>(
    silentMsMax: Millis,
    work: (call: Call) => Promise<Result>,
    onProgress?: Call['onProgress'],
  ): Promise<Result> {
    if (this.#hasEnded)
      throw new Error('it was cancelled, because the primary, the settings or the agent have changed: try again');
    const signal = new CallSignal();
    let limit = this.#clock.after(silentMsMax, () => signal.abort());
    const noteProgress = (text: string): void => {
      if (!this.#signals.has(signal)) return;
      limit.cancel();
      limit = this.#clock.after(silentMsMax, () => signal.abort());
      onProgress?.(shareable(text));
    };
    this.#signals.add(signal);
    try {
      return await work({ signal, onProgress: noteProgress });
    } finally {
      limit.cancel();
      this.#signals.delete(signal);
    }
  }

  end(): void {
    this.#hasEnded = true;
    for (const signal of this.#signals) signal.abort();
  }
}

/** Listing a place takes seconds. Other work may be silent while it replays or checks a large database. */
export const SILENT_MS_MAX: Readonly<Record<'survey' | 'work', Millis>> = { survey: 45_000, work: 6 * 3_600_000 };

/** Runs work one piece after the other. */
export class Turns {
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  get isIdle(): boolean {
    return this.#waiting === 0;
  }

  take<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#waiting++;
    const result = this.#last.then(work).finally(() => this.#waiting--);
    this.#last = result.catch(() => undefined);
    return result;
  }
}
