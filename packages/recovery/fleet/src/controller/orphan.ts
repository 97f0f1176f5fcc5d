// The controller finishes an incident whose agent is gone: it claims it, checks the subject from outside through the
// store, and closes it with the result. It takes no action, because it does not own the process.
//
// Every write compares the controller epoch and the record's revision, and the first one also checks that the former
// agent's session is over. So neither a returning agent nor the next controller can be overwritten.

import { codeAndValues } from '@reknit/base/codes';
import type { Answer, Check, Condition, Relocates, StoreClient, Write } from '@reknit/model';
import {
  agentKey,
  amend,
  BACKUP_SUBJECT,
  type Boot,
  encodeIncident,
  enter,
  type Incident,
  incidentKey,
  isAboutCondition,
  isClosed,
  isFailover,
  type Mender,
  type Reading,
  SHARDS_SUBJECT,
  sameBoot,
  sameProcess,
} from '@reknit/model';
import type { CheckContext } from '@reknit/repair';
import { type VerificationOptions, verify } from '@reknit/repair';
import { type Clock, sleep } from '@reknit/runtime';

export interface OrphanContext {
  readonly clock: Clock;
  readonly stamp: () => number;
  readonly store: StoreClient;
  readonly driver: Pick<Relocates, 'identifyAt'>;
  readonly agentId: string;
  readonly verification: VerificationOptions;
  readonly callTimeoutMs: number;
  /** Returns the revision after the write, or undefined if this controller may no longer write the record. */
  readonly commit: (when: readonly Condition[], writes: readonly Write[]) => Promise<number | undefined>;
  /** Called after each write. */
  readonly onWritten: (incident: Incident, text: string) => void;
}

/** These checks work for a subject that another agent owns. A linearizable read through it also shows that it has caught up. */
const CHECKS: readonly Check[] = ['identity', 'canary', 'soak', 'identity'];

export class Orphan {
  readonly #context: OrphanContext;
  #incident: Incident;
  #modRevision: number;
  #lost = false;

  constructor(context: OrphanContext, incident: Incident, modRevision: number) {
    this.#context = context;
    this.#incident = incident;
    this.#modRevision = modRevision;
  }

  /** Resolves once the incident is closed or no longer belongs to this controller. */
  async finish(): Promise<void> {
    const { agentId } = this.#context;
    const { owner, subject, phase } = this.#incident;
    // After an outage of the store, its owner may be a moment away from a new session.
    if (isAboutCondition(this.#incident)) await sleep(this.#context.clock, OWNER_RETURNS_WITHIN_MS);
    const isOver: readonly Condition[] =
      owner === undefined || owner === agentId ? [] : [{ key: agentKey(owner), createRevision: 0 }];
    if (
      !(await this.#write(
        amend(this.#incident, { owner: agentId }),
        `${subject}: its agent ${owner ?? '?'} is gone: finishing its incident`,
        isOver,
      ))
    )
      return;
    if (phase.kind === 'suspected') return this.#close('expired', 'its agent is gone, and the repair was not verified');
    if (isAboutCondition(this.#incident))
      return this.#close('expired', 'its agent is gone;  reknit status  shows whether the condition lasts');
    if (subject === BACKUP_SUBJECT)
      return this.#close('expired', 'its agent is gone, and the one that runs the backup now reports what is still wrong');
    if (subject === SHARDS_SUBJECT)
      return this.#close('expired', 'its agent is gone; the store goes on rebuilding, and  reknit check  compares the shards');
    if (isFailover(this.#incident))
      return this.#close('expired', 'its agent is gone;  reknit status  shows whether there is a primary');
    const boot = await this.#identify();
    if (boot === undefined) return this.#close('escalated', `its agent is gone, and ${subject} could not be verified`);
    if (isToBeDone(this.#incident, boot))
      return this.#close(
        'escalated',
        `its agent is gone before the ${this.#incident.request?.action} was done: ask for it again`,
      );
    await this.#verify(boot);
  }

  /** The claim, or the loss of it, is all that another controller needs to know. */
  async #identify(): Promise<Boot | undefined> {
    const { driver, clock, verification } = this.#context;
    const { endpoint } = this.#incident.patient;
    const deadline = clock.now() + verification.timeoutMs;
    if (endpoint === undefined) return undefined;
    for (;;) {
      const boot = await driver.identifyAt(this.#incident.subject, endpoint, this.#context.callTimeoutMs).catch(() => undefined);
      if (boot !== undefined || this.#lost || clock.now() >= deadline) return boot;
      await sleep(clock, LOOK_EVERY_MS);
    }
  }

  async #verify(boot: Boot): Promise<void> {
    const { subject, runs, phase } = this.#incident;
    if (phase.kind !== 'verifying' || !sameBoot(phase.boot, boot)) {
      const by: Mender = runs.length > 0 ? 'engine' : 'itself';
      const verifying = enter(this.#incident, { kind: 'verifying', at: this.#context.stamp(), by, boot });
      if (!(await this.#write(verifying, `${subject}: verifying boot ${boot.bootId} from outside`))) return;
    }
    const readings: Reading[] = [];
    const outcome = await verify(
      this.#context.clock,
      { checks: CHECKS, context: this.#checkContext(boot), options: this.#context.verification },
      { cancelled: () => this.#lost, onReading: (check, answer) => void readings.push(this.#reading(check, answer)) },
    );
    this.#incident = amend(this.#incident, { readings: [...this.#incident.readings, ...readings] });
    if (outcome.kind === 'failed')
      return this.#close('escalated', `its agent is gone, and ${outcome.check} failed: ${outcome.reason}`);
    if (outcome.kind === 'verified') await this.#resolve();
  }

  #reading(check: Check, answer: Answer): Reading {
    return {
      check,
      attempt: this.#incident.attempt,
      at: this.#context.stamp(),
      ok: answer.kind === 'good',
      detail: answer.detail,
      ...codeAndValues(answer),
    };
  }

  async #resolve(): Promise<void> {
    const { phase, subject } = this.#incident;
    if (phase.kind !== 'verifying') return;
    const at = this.#context.stamp();
    const served = amend(this.#incident, { moments: { servedAgain: at, redundancyRestored: at } });
    await this.#write(
      enter(served, { kind: 'resolved', at, by: phase.by, boot: phase.boot }),
      `${subject}: resolved for an agent that is gone`,
    );
  }

  async #close(kind: 'expired' | 'escalated', reason: string): Promise<void> {
    if (isClosed(this.#incident) && kind === 'escalated') return;
    const { subject } = this.#incident;
    await this.#write(enter(this.#incident, { kind, at: this.#context.stamp(), reason }), `${subject}: ${kind}: ${reason}`);
  }

  /** Returns false if the incident now belongs to somebody else. */
  async #write(incident: Incident, text: string, also: readonly Condition[] = []): Promise<boolean> {
    const key = incidentKey(incident.id);
    const when = [{ key, modRevision: this.#modRevision }, ...also];
    const revision = await this.#context
      .commit(when, [{ kind: 'put', key, value: encodeIncident(incident) }])
      .catch(() => undefined);
    if (revision === undefined) {
      this.#lost = true;
      return false;
    }
    this.#incident = incident;
    this.#modRevision = revision;
    this.#context.onWritten(incident, text);
    return true;
  }

  /** Builds the context for verifying a subject that another agent owns. */
  #checkContext(boot: Boot): CheckContext {
    const { store, driver, callTimeoutMs } = this.#context;
    const { subject, id, change, patient } = this.#incident;
    const endpoint = patient.endpoint ?? '';
    return {
      store,
      driver: { endpoint: () => endpoint, identify: (_subject, timeoutMs) => driver.identifyAt(subject, endpoint, timeoutMs) },
      subject,
      boot,
      mark: `${id}/${change}/${boot.bootId}`,
      members: () => [{ subject, endpoint }],
      callTimeoutMs,
    };
  }
}

/**
 * True if an operator ordered an action on a healthy subject and the same process still runs. A verification would then
 * prove nothing.
 */
function isToBeDone({ request, phase, runs }: Incident, { process }: Boot): boolean {
  const last = runs.at(-1);
  return request !== undefined && phase.kind !== 'verifying' && (last === undefined || sameProcess(last.process, process));
}

const LOOK_EVERY_MS = 500;
const OWNER_RETURNS_WITHIN_MS = 10_000;
