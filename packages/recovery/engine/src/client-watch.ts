// Asks the driver how each subject treats its clients, and remembers the failures that have not ended. They are journalled, so
// that a new agent does not take the silence of clients that have gone away for a recovery. It decides nothing itself.
import { joinClientEvidence, standingFailures } from '@reknit/health';
import {
  type ClientEvidence,
  type ClientsFailed,
  type CompleteDriver,
  type FailedClients,
  type Journal,
  type SubjectMemory,
  sameProcess,
} from '@reknit/model';
import type { Supervisor } from './supervisor.js';

interface WatchedHost {
  readonly driver: CompleteDriver;
  readonly journal: Journal;
  stamp(): number;
  recall(subject: string): SubjectMemory;
}

interface Known extends FailedClients {
  readonly isUnwell?: boolean;
  readonly recoveredAt?: number | undefined;
}

const outlineOf = (known: FailedClients | undefined): string =>
  known?.failures.map(({ source, treatment }) => `${source} ${treatment} ${known.readySince}`).join() ?? '';

export class ClientWatch {
  readonly #host: WatchedHost;
  readonly #known: WeakMap<Supervisor, Known> = new WeakMap();

  constructor(host: WatchedHost) {
    this.#host = host;
  }

  /** Returns undefined without evidence, and for a subject that has no ready process. */
  of(supervisor: Supervisor): ClientEvidence | undefined {
    const host = this.#host;
    const { subject, state } = supervisor;
    if (state.kind !== 'living') return undefined;
    const evidence = host.driver.clientEvidence(subject);
    const { budget, clients: journalled } = host.recall(subject);
    if (evidence.length === 0 && journalled === undefined) return undefined;
    const before: Known | undefined = this.#known.get(supervisor) ?? journalled;
    const [now, { process }, isUnwell] = [host.stamp(), state.boot, state.isUnwell === true];
    // A new agent has just adopted a process that was ready long before.
    const readySince = before !== undefined && sameProcess(before.process, process) ? before.readySince : state.since;
    const recoveredAt = before?.isUnwell && !isUnwell ? now : before?.recoveredAt;
    const failures = standingFailures(before?.failures ?? [], evidence, { now, readySince, recoveredAt });
    const clients = { process, readySince, failures };
    this.#known.set(supervisor, { ...clients, isUnwell, recoveredAt });
    if (outlineOf(clients) !== outlineOf(journalled))
      host.journal.commit({ kind: 'budget', subject, budget, clients: failures.length > 0 ? clients : null });
    return joinClientEvidence(failures, evidence, { now, readySince });
  }

  failureOf(supervisor: Supervisor): ClientsFailed | undefined {
    const evidence = this.of(supervisor);
    return evidence?.treatment === 'serves' ? undefined : evidence;
  }
}
