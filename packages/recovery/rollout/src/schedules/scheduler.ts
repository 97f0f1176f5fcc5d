// The scheduled jobs of one host. They have no supervisor and no place, so no start, deploy or failover can run one by accident.
import { type Said, say } from '@reknit/base/codes';
import { RequestRefused, type ScheduleReport } from '@reknit/model';
import type { DeclaredJob, SchedulerPorts } from './ports.js';
import { ScheduledJob } from './scheduled-job.js';

export class Scheduler {
  readonly #ports: SchedulerPorts;
  readonly #jobs: Map<string, ScheduledJob> = new Map();
  /** The removed jobs whose run is still being stopped. */
  readonly #leaving: Map<string, ScheduledJob> = new Map();
  #declared: readonly DeclaredJob[] = [];
  #isClosed = false;

  constructor(ports: SchedulerPorts) {
    this.#ports = ports;
  }

  /** A run of a changed job goes on as it was started. That of a removed job is stopped. */
  declare(jobs: readonly DeclaredJob[]): void {
    if (this.#isClosed) return;
    this.#declared = jobs;
    for (const [name, job] of this.#jobs) if (jobs.every((each) => each.name !== name)) void this.#remove(name, job);
    for (const declared of jobs.filter(({ name }) => !this.#leaving.has(name))) {
      const known = this.#jobs.get(declared.name);
      if (known === undefined) this.#jobs.set(declared.name, new ScheduledJob(this.#ports, declared));
      else known.declare(declared);
    }
  }

  /** Returns why a fleet cannot have scheduled jobs yet. Rejects if the store does not say. */
  whyNotShared(): Promise<Said | undefined> {
    return this.#ports.whyNotShared();
  }

  has(name: string): boolean {
    return this.#jobs.has(name);
  }

  /** @throws RequestRefused */
  job(name: string): Pick<ScheduledJob, 'run' | 'stopRun' | 'whenEnded'> {
    const job = this.#jobs.get(name);
    if (job === undefined) throw new RequestRefused(say('schedule.not-scheduled', { job: name }));
    return job;
  }

  report(): readonly ScheduleReport[] | undefined {
    return this.#jobs.size === 0 ? undefined : [...this.#jobs.values()].map((job) => job.report());
  }

  /** Resolves once each job has looked at its record again. Never rejects. */
  async refresh(): Promise<void> {
    await Promise.all([...this.#jobs.values()].map((job) => job.refresh()));
  }

  /** Stops the runs, and starts no more. */
  async shutDown(by: string): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#jobs.values(), ...this.#leaving.values()].map((job) => job.shutDown(by)));
  }

  /** The runs go on, and the next agent adopts them. */
  end(): void {
    this.#isClosed = true;
    for (const job of [...this.#jobs.values(), ...this.#leaving.values()]) job.end();
  }

  async #remove(name: string, job: ScheduledJob): Promise<void> {
    this.#jobs.delete(name);
    this.#leaving.set(name, job);
    await job.shutDown(undefined);
    job.forget();
    this.#leaving.delete(name);
    if (this.#declared.some((each) => each.name === name)) this.declare(this.#declared);
    else if (!this.#isClosed) this.#ports.onRemoved(name);
  }
}
