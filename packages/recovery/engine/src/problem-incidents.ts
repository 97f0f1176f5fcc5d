// Incidents about something that is no process, such as the backup or a lost host. The engine repairs nothing here, and resolves the
// incident once the problem is over. The records have no diagnosis, so agents that know no such fault class read them too.

import { codeAndValues, type Said, say } from '@reknit/base/codes';
import type { Account, IncidentChange, Need, Problem } from '@reknit/health';
import {
  amend,
  BACKUP_SUBJECT,
  CONDITION_KINDS,
  enter,
  type Incident,
  incidentId,
  isFinal,
  openIncident,
  sayRootCause,
  shiftedFacts,
} from '@reknit/model';
import type { HostContext } from './host-context.js';
import type { Reporter } from './reporter.js';

/** Something that is wrong until somebody says that it is over. */
export interface OngoingProblem extends Problem {
  /** One word that tells it from the other problems of its subject. Each kind has at most one open incident. */
  readonly kind: string;
}

interface Opening extends Account {
  readonly id: string;
  readonly subject: string;
  readonly problem: OngoingProblem;
  readonly evidence?: Said;
  readonly lastedMs?: number;
}

export class ProblemIncidents {
  readonly #host: HostContext;
  readonly #reporter: Reporter;
  /** The problems that this agent has seen last. Those of an earlier agent may have ended while this host was away. */
  #ofBackup: readonly OngoingProblem[] = [];

  constructor(host: HostContext, reporter: Reporter) {
    this.#host = host;
    this.#reporter = reporter;
  }

  /**
   * Opens an incident for each problem of the backup that has none, and resolves those whose problem is gone.
   * @param isUndecided whether it is too early to say that a kind is over, for example after a restart of the agent
   */
  reportBackup(problems: readonly OngoingProblem[], isUndecided: (kind: string) => boolean): void {
    const [subject, open] = [BACKUP_SUBJECT, this.#openOfBackup()];
    this.#ofBackup = problems;
    for (const problem of problems.filter(({ kind }) => !open.some((each) => kindOf(each) === kind))) {
      const id = incidentId(subject, `${this.#host.agentId}/${problem.kind}`, this.#host.stamp());
      this.#open({ id, subject, problem }, `${subject}: ${problem.text}`);
    }
    for (const incident of open) {
      const kind = kindOf(incident);
      if (!problems.some((problem) => problem.kind === kind) && !isUndecided(kind))
        this.#resolve(incident, `resolved: the problem "${kind}" is over`);
    }
  }

  needs(): readonly Need[] {
    return this.#ofBackup.flatMap(({ kind, text, next }) => {
      const incident = this.#openOfBackup().find((each) => kindOf(each) === kind);
      return incident === undefined
        ? []
        : { kind: 'backup', incident, problem: kind, reason: { code: 'backup.failing', text }, next };
    });
  }

  /** Keeps the incident of a condition in step with its pages. */
  apply(change: IncidentChange): void {
    if (change.kind === 'open') {
      const { id: subject, outage } = change.condition;
      const problem = { kind: outage === true ? CONDITION_KINDS.outage : CONDITION_KINDS.other, ...change.problem };
      return this.#open(
        { ...change, subject, problem, evidence: say(`incident.${problem.kind}-began`, { problem }) },
        problem.text,
      );
    }
    const incident = this.#host.journal.memory.incidents.get(change.id);
    if (incident === undefined) return;
    if (change.kind === 'resolve') return this.#resolve(incident, change.text);
    const { rootCause } = change;
    const text = say('incident.root-cause', { subject: incident.subject, cause: sayRootCause(rootCause) });
    this.#reporter.publish(amend(incident, { rootCause }), 'progress', text);
  }

  acknowledge(incident: Incident, by: string): Incident {
    const seen = amend(incident, { acknowledged: { by, at: this.#host.stamp() } });
    this.#reporter.publish(seen, 'progress', `${incident.subject}: acknowledged by ${by}: no more pages will be sent`);
    return seen;
  }

  #openOfBackup(): readonly Incident[] {
    return this.#host.incidents().filter((incident) => incident.subject === BACKUP_SUBJECT && !isFinal(incident));
  }

  #open({ id, subject, problem, evidence, lastedMs = 0, rootCause, facts: seen }: Opening, announcement: string): void {
    const { kind, text } = problem;
    const { observer, agentId } = this.#host;
    const at = this.#host.stamp();
    const cause = { kind: 'root', evidence: `${kind}: ${text}`, problem: kind, ...codeAndValues(evidence ?? {}) } as const;
    const detected = openIncident(
      {
        subject,
        phase: { kind: 'detected', at },
        owner: agentId,
        onset: at - lastedMs,
        onsetSource: 'signal',
        evidence: cause.evidence,
        observers: [{ name: observer, vote: 'down', at }],
        patient: {},
      },
      id,
    );
    const facts = shiftedFacts(seen, -this.#host.skewMs());
    const phase = { kind: 'escalated', at, reason: text, ...codeAndValues(problem) } as const;
    const escalated = enter({ ...detected, cause, ...(rootCause && { rootCause }), ...(facts && { facts }) }, phase);
    this.#reporter.publish(escalated, 'phase', announcement);
  }

  /** The record's format asks for the process that was verified. Here that is the agent, which has seen the end. */
  #resolve(incident: Incident, text: string): void {
    const at = this.#host.stamp();
    const boot = { process: this.#host.runtime.processes.self, bootId: incident.subject, incarnation: '' };
    const verifying = enter(amend(incident, { moments: { redundancyRestored: at } }), {
      kind: 'verifying',
      at,
      by: 'itself',
      boot,
    });
    const resolved = enter(verifying, { kind: 'resolved', at, by: 'itself', boot });
    this.#reporter.publish(resolved, 'phase', `${incident.subject}: ${text}`);
  }
}

const kindOf = ({ cause }: Incident): string => (cause.kind === 'root' ? (cause.problem ?? '') : '');
