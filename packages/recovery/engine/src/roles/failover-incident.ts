// The incident of a failover. It belongs to the agent whose instance is promoted, and follows that instance's role machine.

import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { Failover } from '@reknit/failover';
import { labelOf } from '@reknit/failover';
import type { Need } from '@reknit/health';
import type { Peer } from '@reknit/model';
import {
  amend,
  type Choice,
  describeChoices,
  enter,
  type Incident,
  incidentId,
  isFailover,
  isFinal,
  openIncident,
  type Plan,
} from '@reknit/model';
import { approveCommand, costsOf, fingerprintOf, isApproved } from '@reknit/repair';
import type { HostContext } from '../host-context.js';
import type { Reporter } from '../reporter.js';
import type { Answering, Response } from '../supervisor/contract.js';

/** A plan may be gone for a moment, while a report is late. */
const EXPIRE_AFTER_MS: Millis = 3000;
/** A verified incident waits for this long for a replica, so that it can state when the redundancy was back. */
const AWAIT_REPLICA_MS: Millis = 3000;

export interface FailoverIncidentOptions {
  readonly host: HostContext;
  readonly reporter: Reporter;
  readonly component: string;
  readonly self: Peer;
}

export class FailoverIncident {
  readonly #options: FailoverIncidentOptions;
  #id: string | undefined;
  #epoch: number | undefined;
  #rejectedEpoch: number | undefined;
  #seenAt: Millis;
  #seen: Failover | undefined;
  #choices: readonly Choice[] = [];

  constructor(options: FailoverIncidentOptions) {
    const { host, component, self } = options;
    this.#options = options;
    this.#seenAt = host.runtime.clock.now();
    const isOwn = (each: Incident): boolean => each.subject === component && each.id.startsWith(`${self.subject}-`);
    this.#id = host.incidents().findLast((each) => isOwn(each) && isFailover(each) && !isFinal(each))?.id;
    // A rejection outlasts the agent.
    if (this.open?.phase.kind === 'rejected') this.#rejectedEpoch = epochOf(this.open.plan);
    this.#epoch = this.#rejectedEpoch;
    // The data may have been exchanged since the last agent asked, so its plan is not shown in place of a new one.
    if (this.open?.phase.kind === 'awaiting-approval' && !isApproved(this.open)) this.#seenAt -= EXPIRE_AFTER_MS;
  }

  get rejectedEpoch(): number | undefined {
    return this.#rejectedEpoch;
  }

  get open(): Incident | undefined {
    const incident = this.#id === undefined ? undefined : this.#options.host.journal.memory.incidents.get(this.#id);
    return incident === undefined || isFinal(incident) ? undefined : incident;
  }

  get approvedGrounds(): string | undefined {
    const { open } = this;
    return open?.phase.kind === 'awaiting-approval' && isApproved(open) ? open.plan?.grounds : undefined;
  }

  need(): Need | undefined {
    const { open: incident } = this;
    const failover = this.#seen;
    if (incident?.phase.kind !== 'awaiting-approval' || isApproved(incident) || failover?.stage !== 'awaiting-approval')
      return undefined;
    const reason = say('page.failover-approval', { reason: say('promotion.needs-approval', { reason: failover.detail }) });
    const next = this.#choices[0]?.command ?? approveCommand(incident);
    return { kind: 'approval', incident, fingerprint: incident.phase.fingerprint, reason, next };
  }

  /** @param hasReplica a replica streams from this instance */
  follow(failover: Failover | undefined, hasReplica: boolean, choices: readonly Choice[] = this.#choices): void {
    const now = this.#options.host.runtime.clock.now();
    this.#seen = failover;
    this.#choices = choices;
    // The return of a primary that was merely stopped is no news.
    if (failover === undefined || (failover.isInPlace && ['restart', 'stop'].includes(failover.election.cause))) {
      if (now - this.#seenAt >= EXPIRE_AFTER_MS) this.expire('this instance is not promoted after all');
      return;
    }
    this.#seenAt = now;
    const isOverruled = this.open?.phase.kind === 'rejected' && this.open.plan?.grounds !== failover.grounds;
    const isNew =
      failover.epoch !== this.#epoch ||
      isOverruled ||
      (this.open?.phase.kind === 'rejected' && failover.stage !== 'awaiting-approval');
    if (isNew || (this.open === undefined && failover.stage === 'awaiting-approval')) this.#begin(failover);
    if (failover.stage === 'awaiting-approval') return this.#ask(failover);
    this.#promote(failover);
    if (failover.stage !== 'promoting') this.#verify(failover, hasReplica);
  }

  expire(reason: string): void {
    const { open } = this;
    if (open !== undefined) this.#publish(enter(open, { kind: 'expired', at: this.#options.host.stamp(), reason }), reason);
  }

  approve({ by, fingerprint }: Answering): Response {
    const wasRejected = this.open?.phase.kind === 'rejected';
    if (wasRejected) this.#offerAgain(by);
    const { open } = this;
    if (open?.phase.kind !== 'awaiting-approval') return NOT_WAITING;
    if (wasRejected || fingerprint !== open.phase.fingerprint) {
      const mismatch = fingerprint === undefined ? 'specify the plan to approve' : 'the plan has changed';
      const problem = wasRejected ? 'the plan was rejected, and is now offered again' : mismatch;
      return {
        kind: 'refused',
        reason: `${problem}. The pending plan is: ${describe(open.plan)}. To approve it:  ${approveCommand(open)}`,
      };
    }
    const incident = amend(open, { approval: { by, at: this.#options.host.stamp(), fingerprint } });
    this.#publish(incident, `the plan is approved by ${by}`, 'progress');
    return { kind: 'accepted', incident };
  }

  reject({ by }: Answering, reason: string): Response {
    const { open } = this;
    if (open?.phase.kind !== 'awaiting-approval') return NOT_WAITING;
    const incident = enter(open, { kind: 'rejected', at: this.#options.host.stamp(), by, reason });
    this.#rejectedEpoch = epochOf(open.plan);
    this.#publish(incident, `the plan is rejected by ${by}: ${reason}`);
    return { kind: 'accepted', incident };
  }

  /** No command promotes an instance by hand, so a rejection that lasted would leave the database without a primary for good. */
  #offerAgain(by: string): void {
    if (this.#seen?.stage !== 'awaiting-approval') return;
    this.expire(`${by} has asked for the plan again`);
    this.follow(this.#seen, false);
  }

  #publish(incident: Incident, text: string, change: 'phase' | 'progress' = 'phase'): void {
    this.#options.reporter.publish(incident, change, `${incident.subject}: ${text}`);
  }

  #stampOf(monotonic: Millis): number {
    const { host } = this.#options;
    return host.stamp() - (host.runtime.clock.now() - monotonic);
  }

  #begin(failover: Failover): void {
    const { host, component, self } = this.#options;
    const { election, evidence, epoch } = failover;
    this.expire('superseded by a new election');
    const at = host.stamp();
    const isAsked = election.cause === 'switchover' || election.cause === 'stop';
    const opening = {
      ...{ subject: component, owner: host.agentId, evidence: election.text, patient: {} },
      onset: this.#stampOf(failover.onset),
      onsetSource: isAsked
        ? 'request'
        : election.cause === 'crash'
          ? 'kernel exit notice'
          : election.cause === 'expiry'
            ? 'last heartbeat'
            : 'signal',
      observers: [{ name: host.observer, vote: 'down', at }],
      ...(isAsked && { request: { action: 'switchover' as const, by: election.by ?? 'a stop of the primary' } }),
    } as const;
    // The id begins with the instance, so that a command finds its host.
    this.#id = incidentId(self.subject, `${host.agentId}/${epoch}`, at);
    this.#epoch = epoch;
    const detectedAt = Math.min(at, opening.onset + election.afterMs);
    const kept = evidence.map((text) => ({ at, source: 'election', text }));
    const plan = this.#planOf(failover);
    const detected = amend(openIncident({ ...opening, phase: { kind: 'detected', at: detectedAt } }, this.#id), { kept, plan });
    this.#publish(detected, election.text);
    const diagnosed = enter(detected, { kind: 'diagnosed', at });
    this.#publish(diagnosed, evidence.join('; '));
    this.#publish(enter(diagnosed, { kind: 'planned', at }), `plan: ${describe(plan)}`);
  }

  #planOf({ loss, grounds, isInPlace }: Failover): Plan {
    const step = say(isInPlace ? 'step.promote-again' : 'step.promote', { subject: labelOf(this.#options.self) });
    const blastRadius = say('plan.affects-replicas');
    return {
      steps: [{ action: 'promote', ...step }],
      ...costsOf({ blastRadius, expectedLoss: loss }),
      expectedDurationMs: 1000,
      grounds,
      ...(this.#choices.length > 0 && { choices: this.#choices }),
    };
  }

  /** An approval is bound to the grounds and not to a time, so a plan that has expired is simply offered again. */
  #ask(failover: Failover): void {
    const { host } = this.#options;
    const [open, at] = [this.open, host.stamp()];
    if (open === undefined || (open.phase.kind !== 'planned' && open.phase.kind !== 'awaiting-approval')) return;
    if (open.phase.kind === 'awaiting-approval' && open.plan?.grounds === failover.grounds && at < open.phase.expiresAt)
      return this.#renewChoices(open, failover);
    const planned = amend(open, { plan: this.#planOf(failover) });
    const fingerprint = fingerprintOf(planned);
    const waiting = enter(planned, { kind: 'awaiting-approval', at, fingerprint, expiresAt: at + host.settings.approvalMs });
    const choices = this.#choices.length === 0 ? '' : `. Of your choices, ${describeChoices(this.#choices, host.wall())}`;
    const text = `there is no primary, and the plan needs an approval because ${failover.detail}. The plan: ${describe(planned.plan)}${choices}`;
    this.#publish(waiting, `${text}: ${approveCommand(waiting)}`);
  }

  /** A backup may be read only after the plan was offered. That changes neither its fingerprint nor its approval. */
  #renewChoices(open: Incident, failover: Failover): void {
    if (this.#choices.length === 0 || JSON.stringify(open.plan?.choices) === JSON.stringify(this.#choices)) return;
    const text = describeChoices(this.#choices, this.#options.host.wall());
    this.#publish(amend(open, { plan: this.#planOf(failover) }), text, 'progress');
  }

  #promote(failover: Failover): void {
    const [open, at] = [this.open, this.#options.host.stamp()];
    if (open?.phase.kind !== 'planned' && open?.phase.kind !== 'awaiting-approval') return;
    const runs = [{ step: 0, action: 'promote', attempt: 1, delayMs: 0, startedAt: at } as const];
    const begun = amend(open, { plan: this.#planOf(failover), runs, moments: { firstAction: at } });
    this.#publish(
      enter(begun, { kind: 'recovering', at, step: 0, attempt: 1 }),
      `promoting ${labelOf(this.#options.self)}, in epoch ${failover.epoch}`,
    );
  }

  #verify({ stage, detail, servedAt, epoch }: Failover, hasReplica: boolean): void {
    const { host, self } = this.#options;
    const at = host.stamp();
    if (this.open?.phase.kind === 'recovering') {
      const { boot = { process: host.runtime.processes.self, bootId: self.subject, incarnation: '' } } = host.recall(
        self.subject,
      );
      const { text, ...coded } = say('run.promoted', { name: labelOf(self), epoch });
      const runs = this.open.runs.map((run) => ({
        ...run,
        endedAt: at,
        outcome: 'succeeded' as const,
        detail: text,
        ...coded,
      }));
      this.#publish(
        enter(amend(this.open, { runs }), { kind: 'verifying', at, by: 'engine', boot }),
        "verifying by a write through the clients' path",
      );
    }
    if (this.open?.phase.kind === 'verifying' && detail !== '' && this.open.readings.at(-1)?.detail !== detail) {
      const readings = [...this.open.readings, { check: 'canary', attempt: 1, at, ok: stage === 'verified', detail } as const];
      const moments = servedAt === undefined ? {} : { servedAgain: this.#stampOf(servedAt) };
      this.#publish(amend(this.open, { readings, moments }), detail, 'progress');
    }
    const { open } = this;
    if (
      open?.phase.kind !== 'verifying' ||
      servedAt === undefined ||
      (!hasReplica && host.runtime.clock.now() - servedAt < AWAIT_REPLICA_MS)
    )
      return;
    const done = amend(open, { moments: hasReplica ? { redundancyRestored: at } : {} });
    this.#publish(
      enter(done, { ...open.phase, kind: 'resolved', at }),
      `resolved: ${labelOf(self)} is the primary${hasReplica ? '' : ', without a replica so far'}`,
    );
  }
}

const NOT_WAITING: Response = { kind: 'refused', reason: 'no plan of this failover waits for an approval: see  reknit status' };

/** The grounds of a plan begin with its epoch. */
const epochOf = (plan: Plan | undefined): number | undefined =>
  plan?.grounds === undefined ? undefined : Number.parseInt(plan.grounds, 10);

const describe = (plan: Plan | undefined): string => `${plan?.steps[0]?.text}; may be lost: ${plan?.expectedLoss}`;
