// Reads the histories of a place, and chooses the one to restore. Each history has one owner (replication/generation.ts).
import { isoTime } from '@reknit/base';
import { generationOf, historyOf, MAIN_HISTORY, originOf } from '../replication/generation.js';
import type { BackupReader, BackupSource, Survey } from './driver.js';
import { type BackupPorts, backupError, type Calls, failureOf, heardOthers, SILENT_MS_MAX } from './ports.js';

export interface HistorySummary {
  readonly name: string;
  /** The first and the last moment that it restores. */
  readonly from?: number | undefined;
  readonly to?: number | undefined;
  /** Why it cannot be read. */
  readonly problem?: string | undefined;
}

export interface ChosenHistory {
  readonly place: string;
  readonly name: string;
  readonly reader: Omit<BackupReader, 'laterHistories'>;
  readonly survey: Survey;
  /** A `shared` history is this database's, but a copy of it has written there too. */
  readonly owner: 'self' | 'shared' | 'other';
}

export const describeHistory = ({ name, from = 0, to = 0, problem }: HistorySummary): string =>
  `--history ${name}   ${problem ?? `from ${isoTime(from)} to ${isoTime(to)}`}`;

/** The instance's own data stand in for the record while the store is away. */
export const datasetOf = ({ role }: BackupPorts): string | undefined =>
  role.record?.dataset ?? role.report().observation?.dataset;

export class Histories {
  readonly #ports: BackupPorts;
  readonly #calls: Calls;
  readonly #from: BackupSource | undefined;
  readonly #place: string;

  /** @param from the default is the declared place */
  constructor(ports: BackupPorts, calls: Calls, from?: BackupSource) {
    const place = (from ?? ports.driver()?.settings)?.to;
    if (place === undefined)
      throw backupError(
        'bad-setting',
        `${ports.component} has no backup: add  backup:  to it, and run  reknit apply , or name a destination with  --from`,
      );
    this.#ports = ports;
    this.#calls = calls;
    this.#from = from;
    this.#place = place;
  }

  async read(name: string): Promise<ChosenHistory> {
    const { dataset } = this.#ports.role.report().observation ?? {};
    // The instance's own driver knows more, such as the state of its archive.
    const isLocal = this.#from === undefined && dataset !== undefined && historyOf(dataset) === name;
    const reader = (isLocal ? this.#ports.driver() : undefined) ?? this.#reader(name);
    const survey = await this.#calls.run(SILENT_MS_MAX.survey, (call) => reader.survey(call));
    return { place: this.#place, name, reader, survey, owner: this.#ownerOf(name, survey) };
  }

  /** Without a name it takes the database's own history, or else the only one. */
  async choose(name: string | undefined): Promise<ChosenHistory> {
    const dataset = datasetOf(this.#ports);
    const first = await this.read(name ?? historyOf(dataset));
    const { origin } = first.survey;
    // A copy that names the place of its original may want a refresh, or its own data.
    const isCopyAsking = this.#from !== undefined && first.name !== MAIN_HISTORY;
    const isOwn = origin === originOf(dataset ?? '');
    if (name === undefined ? isOwn && !isCopyAsking : origin !== undefined) return first;
    const all = [...summarize(first), ...(await this.others(first.name))];
    const [only = first, second] = all;
    if (all.length === 0 || (name ?? second) === undefined) return only.name === first.name ? first : await this.read(only.name);
    const cause =
      name === undefined
        ? `holds several histories, and ${isOwn ? first.name : 'none'} is that of this ${this.#ports.component}`
        : `has no history ${name}`;
    throw backupError('other-cluster', [`${this.#place} ${cause}. Choose one:`, ...all.map(describeHistory)].join('\n  '));
  }

  /** One that cannot be read is listed too, so that another is not taken for the only one. */
  async others(except: string): Promise<readonly HistorySummary[]> {
    const found: HistorySummary[] = [];
    for (const name of [MAIN_HISTORY, ...(await this.laterNames())].filter((each) => each !== except))
      found.push(...(await this.read(name).then(summarize, (error) => [{ name, problem: failureOf(error).message }])));
    return found;
  }

  async laterNames(): Promise<readonly string[]> {
    const reader = this.#ports.database().readBackup?.(MAIN_HISTORY, this.#from);
    return reader === undefined ? [] : await this.#calls.run(SILENT_MS_MAX.survey, (call) => reader.laterHistories(call));
  }

  #reader(name: string): BackupReader {
    const reader = this.#ports.database().readBackup?.(name, this.#from);
    if (reader === undefined)
      throw backupError('bad-setting', `the driver of ${this.#ports.component} reads only its own backup`);
    return reader;
  }

  #ownerOf(name: string, { origin, generation = 0, failures = [] }: Survey): ChosenHistory['owner'] {
    const ports = this.#ports;
    const dataset = datasetOf(ports);
    const isDeclared = this.#place === ports.driver()?.settings.to;
    if (dataset === undefined || !isDeclared || name !== historyOf(dataset) || origin !== originOf(dataset)) return 'other';
    const all = [...failures, ...heardOthers(ports).flatMap(({ backup }) => (backup?.runner ? backup.failures : []))];
    return generation > generationOf(dataset) || all.some(({ fault }) => fault === 'competing') ? 'shared' : 'self';
  }
}

const summarize = ({ name, survey: { ranges } }: ChosenHistory): readonly HistorySummary[] =>
  ranges.length === 0 ? [] : [{ name, from: ranges[0]?.from, to: ranges.at(-1)?.to }];
