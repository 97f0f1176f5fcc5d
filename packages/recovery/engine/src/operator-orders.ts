// Takes an operator's order to whoever owns its incident: a supervisor, a failover, or the record of a problem.

import { assert } from '@reknit/base';
import { say, withCode } from '@reknit/base/codes';
import { StopRefused } from '@reknit/fleet';
import {
  BACKUP_SUBJECT,
  type Incident,
  isAboutCondition,
  isFailover,
  isFinal,
  onWallClock,
  RequestRefused,
  SHARDS_SUBJECT,
} from '@reknit/model';
import type { Executor } from './executor.js';
import type { HostContext } from './host-context.js';
import type { ProblemIncidents } from './problem-incidents.js';
import type { Replication } from './roles/replication.js';
import { type Answering, discardsData, type OperatorOrder, type RepairOrder, type Response } from './supervisor/contract.js';

export class OperatorOrders {
  readonly #host: HostContext;
  readonly #executor: Executor;
  readonly #problems: ProblemIncidents;
  readonly #replication: Replication | undefined;

  constructor(host: HostContext, executor: Executor, problems: ProblemIncidents, replication: Replication | undefined) {
    this.#host = host;
    this.#executor = executor;
    this.#problems = problems;
    this.#replication = replication;
  }

  async repair(subject: string, order: RepairOrder): Promise<Incident> {
    // A restart is judged by the guard. What comes back on another port or host is of no use behind a proxy that cannot follow.
    const isReplaced = !order.force && discardsData(order.kind);
    const stuckProxy = isReplaced ? this.#host.upstreams?.whyNotWithdrawn(subject) : undefined;
    if (stuckProxy !== undefined) throw new StopRefused(subject, { stuckProxy });
    try {
      return await this.#order(subject, order);
    } catch (error) {
      this.#host.repairLock.review(subject);
      throw error;
    }
  }

  async approve(id: string, answering: Answering): Promise<Incident> {
    const failover = this.#replication?.incidentOf(id);
    if (failover !== undefined) return this.#shown(incidentIn(failover.approve(answering)));
    return await this.#order(this.#subjectOfIncident(id), { kind: 'approve', id, answering });
  }

  reject(id: string, answering: Answering, reason: string): Incident {
    const failover = this.#replication?.incidentOf(id);
    if (failover !== undefined) return this.#shown(incidentIn(failover.reject(answering, reason)));
    return this.#orderAtOnce({ kind: 'reject', id, answering, reason });
  }

  acknowledge(id: string, by: string): Incident {
    const incident = this.#host.journal.memory.incidents.get(id);
    if (incident === undefined || (incident.subject !== BACKUP_SUBJECT && !isAboutCondition(incident) && !isFailover(incident)))
      return this.#orderAtOnce({ kind: 'acknowledge', id, by });
    if (isFinal(incident)) throw new RequestRefused(say('command.incident-closed', { id }));
    return this.#shown(this.#problems.acknowledge(incident, by));
  }

  #order(subject: string, order: OperatorOrder): Promise<Incident> {
    return new Promise<Response>((resolve) => this.#executor.order(subject, order, resolve)).then((response) => {
      if (response.kind === 'held') throw new StopRefused(subject, response.objection);
      return this.#shown(incidentIn(response));
    });
  }

  #orderAtOnce(order: Extract<OperatorOrder, { readonly kind: 'reject' | 'acknowledge' }>): Incident {
    const responses: Response[] = [];
    this.#executor.order(this.#subjectOfIncident(order.id), order, (response) => responses.push(response));
    return this.#shown(incidentIn(responses[0]));
  }

  #shown(incident: Incident): Incident {
    return onWallClock(incident, this.#host.skewMs());
  }

  /** @throws RequestRefused */
  #subjectOfIncident(id: string): string {
    const { subject = '' } = this.#host.journal.memory.incidents.get(id) ?? {};
    if (subject === SHARDS_SUBJECT) throw new RequestRefused(say('command.needs-no-answer', { id }));
    if (!this.#host.supervisors.has(subject))
      throw new RequestRefused(withCode(`no incident ${id} of this agent is known`, 'command.unknown-incident'));
    return subject;
  }
}

/** @throws RequestRefused */
function incidentIn(response: Response | undefined): Incident {
  if (response?.kind === 'refused') throw new RequestRefused(withCode(response.reason, 'command.repair-refused'));
  assert(response?.kind === 'accepted', 'an order is accepted or refused', () => response);
  return response.incident;
}
