// Asks the driver how each subject treats its clients, and remembers the failures that have not ended. It decides nothing itself.
import { joinClientEvidence, standingFailures } from '@reknit/health';
import type { ClientEvidence, ClientsFailed } from '@reknit/model';
import type { HostContext } from './host-context.js';
import type { Supervisor } from './supervisor.js';

export class ClientWatch {
  readonly #host: HostContext;
  readonly #failures: WeakMap<Supervisor, readonly ClientsFailed[]> = new WeakMap();

  constructor(host: HostContext) {
    this.#host = host;
  }

  /** Returns undefined without evidence, and for a subject that has no ready process. */
  of(supervisor: Supervisor): ClientEvidence | undefined {
    const { subject, state } = supervisor;
    if (state.kind !== 'living') return undefined;
    const evidence = this.#host.driver.clientEvidence(subject);
    const moment = { now: this.#host.stamp(), readySince: state.since };
    const failures = standingFailures(this.#failures.get(supervisor) ?? [], evidence, moment);
    this.#failures.set(supervisor, failures);
    return joinClientEvidence(failures, evidence, moment);
  }
}
