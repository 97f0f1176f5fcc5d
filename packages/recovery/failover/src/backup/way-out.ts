// Reads how far the backup reaches while an election finds the data gone, older or damaged, so that it can be offered in their place.
import type { Millis } from '@reknit/base';
import type { Choice } from '@reknit/model';
import type { RoleReport } from '../replication/contract.js';
import { historyOf, originOf } from '../replication/generation.js';
import { NEVER } from '../replication/state.js';
import { choicesFor, type Reach, reachOf, shortfallOf } from './choices.js';
import { Histories } from './histories.js';
import { type BackupPorts, type Calls, failureOf } from './ports.js';
import type { BackupMemory } from './report.js';

const READ_EVERY_MS: Millis = 60_000;
const UNREAD: Reach = { unknown: 'is still being read' };

export class WayOut {
  readonly #ports: BackupPorts;
  readonly #calls: Calls;
  #reach: Reach = UNREAD;
  #readAt: Millis = NEVER;
  #isReading = false;

  constructor(ports: BackupPorts, calls: Calls) {
    this.#ports = ports;
    this.#calls = calls;
  }

  /** It begins before anybody is asked for an approval, so that the first page has the backup's age. */
  step(memory: BackupMemory | undefined): void {
    const { role, clock } = this.#ports;
    const dataset = this.#waitingDataset;
    if (dataset === undefined) [this.#reach, this.#readAt] = [UNREAD, NEVER];
    else if (
      !this.#isReading &&
      clock.now() - this.#readAt >= READ_EVERY_MS &&
      shortfallOf(role.report(), role.record) !== undefined
    )
      void this.#read(dataset, memory);
  }

  /** There are choices only once nothing happens without a person. */
  choices(report: RoleReport): readonly Choice[] {
    const shortfall = this.#waitingDataset === undefined ? undefined : shortfallOf(report, this.#ports.role.record);
    const isAsking = report.coded?.whyNotPromoted?.code === 'promotion.needs-approval';
    const hasPlan = shortfall === 'gone' || shortfall === 'older';
    return shortfall !== undefined && (isAsking || !hasPlan) ? choicesFor(shortfall, report, this.#reach) : [];
  }

  get #waitingDataset(): string | undefined {
    const { phase, restoring, dataset } = this.#ports.role.record ?? {};
    return phase === 'electing' && restoring === undefined ? dataset : undefined;
  }

  async #read(dataset: string, memory: BackupMemory | undefined): Promise<void> {
    this.#isReading = true;
    try {
      const { survey, reader } = await new Histories(this.#ports, this.#calls).read(historyOf(dataset));
      this.#reach = survey.origin === originOf(dataset) ? reachOf(survey, memory, reader) : {};
    } catch (error) {
      this.#reach = { unknown: `cannot be read now (${failureOf(error).message})` };
    }
    this.#isReading = false;
    this.#readAt = this.#ports.clock.now();
  }
}
