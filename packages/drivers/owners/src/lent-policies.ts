// Gives a container the restart policy `unless-stopped` for the time of one restart, and its own policy back afterwards. Its own is
// written down first, so the next agent or `reknit down` gives it back if this one is killed.
import { attempt, backOffMs, messageOf } from '@reknit/base';
import { keep, readStateFile } from '@reknit/linux';
import type { Disk } from '@reknit/runtime';
import * as v from 'valibot';
import { type Container, restartsAfterAnyExit } from './container-state.js';
import { complaintIn, type DockerApi } from './docker-api.js';

const POLICY = v.object({ Name: v.string(), MaximumRetryCount: v.optional(v.number()) });

interface Policy {
  readonly Name: string;
  readonly MaximumRetryCount?: number | undefined;
}

/** Unlike `always`, it keeps a stop across a restart of the daemon. */
const LENT: Policy = { Name: 'unless-stopped' };
/** Docker may stay stopped for days, and a loan must end whenever it is back. */
const RETURN_BACK_OFF = { first: 1000, max: 60_000 };

export const LOAN_FILE = 'lent-policies.json';

export interface LoanFile {
  readonly disk: Disk;
  readonly path: string;
}

/** Returns the containers' own policies, by their ids. */
export const readLoans = ({ disk, path }: LoanFile): Map<string, Policy> =>
  new Map(Object.entries(readStateFile(disk, path, v.record(v.string(), POLICY)) ?? {}));

export class LentPolicies {
  readonly #api: DockerApi;
  readonly #file: LoanFile | undefined;
  /** The containers' own policies, by their ids. */
  readonly #own: Map<string, Policy>;
  readonly #inUse: Set<string> = new Set();
  /** Loans and returns take turns, so that a late return cannot end a new loan. */
  #turn: Promise<unknown> = Promise.resolve();
  #retry: NodeJS.Timeout | undefined;
  #isClosed = false;

  /** Without a file nothing is lent. */
  constructor(api: DockerApi, file: LoanFile | undefined) {
    this.#api = api;
    this.#file = file;
    this.#own = file === undefined ? new Map() : readLoans(file);
    if (this.#own.size > 0) void this.#giveBack(0);
  }

  /** Runs `work` while Docker would start the container again after any exit. @throws if that cannot be arranged */
  async during<Value>(id: string, work: () => Promise<Value>): Promise<Value> {
    this.#inUse.add(id);
    try {
      await this.#inTurn(() => this.#lend(id));
      if (this.#isClosed) throw new Error('the agent is stopping');
      return await work();
    } finally {
      this.#inUse.delete(id);
      await this.#giveBack(0);
    }
  }

  /** Ends every loan, also one that is in use. For each that Docker has not taken back, it returns what to tell the operator. */
  async close(): Promise<readonly string[]> {
    this.#isClosed = true;
    this.#inUse.clear();
    await this.#giveBack(0);
    return [...this.#own.keys()].map(
      (id) => `the container ${id.slice(0, 12)} still has the restart policy that a repair has lent it`,
    );
  }

  async #lend(id: string): Promise<void> {
    const container = await this.#inspect(id);
    if (this.#isClosed || container === undefined || restartsAfterAnyExit(container)) return;
    const { Name, MaximumRetryCount = 0 } = container.HostConfig.RestartPolicy ?? {};
    this.#own.set(id, { Name: Name || 'no', MaximumRetryCount });
    try {
      this.#save();
    } catch (error) {
      throw new Error(`its restart policy cannot be written down: ${messageOf(error)}`);
    }
    await this.#set(id, LENT);
  }

  async #giveBack(failures: number): Promise<void> {
    const idle = (): readonly string[] => [...this.#own.keys()].filter((id) => !this.#inUse.has(id));
    await this.#inTurn(async () => {
      for (const id of idle()) await this.#giveBackOne(id).catch(() => undefined);
    });
    clearTimeout(this.#retry);
    if (idle().length === 0 || this.#isClosed) return;
    this.#retry = setTimeout(() => void this.#giveBack(failures + 1), backOffMs(RETURN_BACK_OFF, failures)).unref();
  }

  /** A policy that somebody has set meanwhile stays. */
  async #giveBackOne(id: string): Promise<void> {
    if ((await this.#inspect(id))?.HostConfig.RestartPolicy?.Name === LENT.Name) await this.#set(id, this.#own.get(id)!);
    this.#own.delete(id);
    attempt(() => this.#save());
  }

  #inspect(id: string): Promise<Container | undefined> {
    return this.#api.json<Container>('GET', `/containers/${id}/json`);
  }

  async #set(id: string, RestartPolicy: Policy): Promise<void> {
    const answer = await this.#api.post(`/containers/${id}/update`, { RestartPolicy });
    if (answer.status >= 400) throw new Error(`Docker has refused to change its restart policy (${complaintIn(answer)})`);
  }

  #save(): void {
    if (this.#file === undefined) throw new Error('only an agent keeps such records');
    const { disk, path } = this.#file;
    if (this.#own.size === 0) disk.remove(path);
    else keep(disk, path, Object.fromEntries(this.#own), 'synced');
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => undefined);
    return done;
  }
}
