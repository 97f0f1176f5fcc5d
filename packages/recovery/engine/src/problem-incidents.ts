// Incidents about something that is no process, such as the backup or a lost host. The engine repairs nothing here: it pages a human, and resolves the
// incident once the problem is over. The records have no diagnosis, so agents that know no such fault class read them too.

import { codeAndValues, type Said, said, say } from '@reknit/base/codes';
import type { HealthCondition, PageScope, Problem } from '@reknit/health';
import type { RootCause } from '@reknit/model';
import {
  amend,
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

export interface ConditionPage extends Problem {
  readonly onsetAgoMs: number;
  readonly scope: PageScope;
}

export class ProblemIncidents {
  readonly #host: HostContext;
  readonly #reporter: Reporter;

  constructor(host: HostContext, reporter: Reporter) {
    this.#host = host;
    this.#reporter = reporter;
  }

  /**
   * Opens an incident for each problem that has none, and resolves those whose problem is gone.
   * @param isUndecided whether it is too early to say that a kind is over, for example after a restart of the agent
   */
  report(subject: string, problems: readonly OngoingProblem[], isUndecided: (kind: string) => boolean): void {
    const open = this.#host.incidents().filter((incident) => incident.subject === subject && !isFinal(incident));
    for (const problem of problems)
      if (!open.some((each) => kindOf(each) === problem.kind))
        this.#open(subject, problem, { next: problem.next, code: 'backup.failing', text: `${subject}: ${problem.text}` });
    for (const incident of open) {
      const kind = kindOf(incident);
      if (!problems.some((problem) => problem.kind === kind) && !isUndecided(kind))
        this.resolve(incident, `resolved: the problem "${kind}" is over`);
    }
  }

  /** Opens an incident for a condition, and pages it. */
  openFor({ id, outage, code }: HealthCondition, page: ConditionPage): void {
    const problem = { kind: outage === true ? CONDITION_KINDS.outage : CONDITION_KINDS.other, ...said(page) };
    const evidence = say(`incident.${problem.kind}-began`, { problem });
    this.#open(id, problem, { ...page, code, values: undefined }, evidence);
  }

  noteRootCause(incident: Incident, rootCause: RootCause): void {
    this.#reporter.publish(
      amend(incident, { rootCause }),
      'progress',
      say('incident.root-cause', { subject: incident.subject, cause: sayRootCause(rootCause) }),
    );
  }

  acknowledge(incident: Incident, by: string): Incident {
    const seen = amend(incident, { acknowledged: { by, at: this.#host.stamp() } });
    this.#reporter.publish(seen, 'progress', `${incident.subject}: acknowledged by ${by}: no more pages will be sent`);
    this.#reporter.pager.forget(incident.id);
    return seen;
  }

  #open(
    subject: string,
    problem: OngoingProblem,
    page: Partial<ConditionPage> & Pick<ConditionPage, 'text'>,
    evidence?: Said,
  ): void {
    const { kind, text } = problem;
    const { observer, agentId } = this.#host;
    const at = this.#host.stamp();
    const cause = { kind: 'root', evidence: `${kind}: ${text}`, problem: kind, ...codeAndValues(evidence ?? {}) } as const;
    const detected = openIncident(
      {
        subject,
        phase: { kind: 'detected', at },
        owner: agentId,
        onset: at - (page.onsetAgoMs ?? 0),
        onsetSource: 'signal',
        evidence: cause.evidence,
        observers: [{ name: observer, vote: 'down', at }],
        patient: {},
      },
      incidentId(subject, `${agentId}/${kind}`, at),
    );
    const rootCause = page.scope?.rootCause;
    const facts = shiftedFacts(page.scope?.facts, -this.#host.skewMs());
    const phase = { kind: 'escalated', at, reason: text, ...codeAndValues(problem) } as const;
    const escalated = enter({ ...detected, cause, ...(rootCause && { rootCause }), ...(facts && { facts }) }, phase);
    this.#reporter.page(escalated, { text, code: page.code }, kind, page.next, page.scope);
    this.#reporter.publish(escalated, 'phase', page.text);
  }

  /** The record's format asks for the process that was verified. Here that is the agent, which has seen the end. */
  resolve(incident: Incident, text: string): void {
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
