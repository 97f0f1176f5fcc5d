// Gathers the facts of each subject for the judge, and remembers its last answer. It decides nothing itself.
import { codeAndValues, joined, means, type Said, said, say } from '@reknit/base/codes';
import type { AbsenceFacts, ProcessFacts, StopFacts, SubjectFacts } from '@reknit/health';
import { judgeSubject, type SubjectJudgement } from '@reknit/health';
import type { Incident } from '@reknit/model';
import { commandAfterStop, type Reason } from '@reknit/repair';
import { hasPrimariesFor } from './awaited-databases.js';
import { DEFECT_NEXT } from './defects.js';
import type { HostContext } from './host-context.js';
import type { Living, SubjectView } from './supervisor/contract.js';
import type { Supervisor } from './supervisor.js';

/** What only the health watch knows. An engine without one judges by the rest. */
export interface WatchedFacts {
  /** Returns undefined until a read through this boot of the member has ended. */
  storeRead(member: string, bootId: string): { readonly failure?: string | undefined } | undefined;
  isDrained(subject: string): boolean;
}

export class SubjectJudge {
  watched: WatchedFacts | undefined;
  readonly #host: HostContext;
  readonly #viewOf: (subject: string) => SubjectView;
  readonly #previous: WeakMap<Supervisor, SubjectFacts['previous']> = new WeakMap();
  readonly #awaitsWriteSince: WeakMap<Supervisor, number> = new WeakMap();

  constructor(host: HostContext, viewOf: (subject: string) => SubjectView) {
    this.#host = host;
    this.#viewOf = viewOf;
  }

  /** Its times are in the agent's stamp. If gathering the facts fails, that is a defect, and the judge hears of it. */
  judge(supervisor: Supervisor): SubjectJudgement {
    const { subject, state, incident, handedOver } = supervisor;
    const { defects } = this.#host;
    const known = { subject, now: this.#host.stamp(), phase: state.kind, incident, handedOver };
    const gathered = defects.guard(subject, () => this.#gather(supervisor));
    const text = defects.describe(subject);
    const defect = text === undefined ? undefined : { text, next: DEFECT_NEXT };
    const judgement = judgeSubject({ ...known, ...gathered, defect, previous: this.#previous.get(supervisor) });
    this.#previous.set(supervisor, judgement.health);
    return judgement;
  }

  #gather(supervisor: Supervisor): Partial<SubjectFacts> {
    const { subject, state, incident, handedOver } = supervisor;
    const view = this.#viewOf(subject);
    const isQuiet = state.kind === 'living' && (incident ?? handedOver) === undefined;
    const restraints = isQuiet ? [] : restraintsOn(this.#host, supervisor, view);
    return {
      phaseSince: 'since' in state ? state.since : undefined,
      isMember: view.role.servesStore,
      isJob: view.policy.oneShot,
      dependsOn: view.policy.dependsOn,
      restraints,
      clients: this.#host.clients.of(supervisor),
      ...(state.kind === 'living' ? this.#ofProcess(subject, state, view) : this.#ofAbsence(supervisor, view, restraints)),
    };
  }

  #ofProcess(subject: string, { since, boot, isUnwell }: Living, view: SubjectView): ProcessFacts {
    const [host, { watched }] = [this.#host, this];
    const { driver, upstreams } = host;
    const bySubject = (): Map<string, Incident[]> => Map.groupBy(host.incidents(), (each) => each.subject);
    return {
      isProbed: view.checks()?.has('probe') !== false,
      signals: host.signals(subject).filter(({ at }) => at >= since),
      silentMs: view.silence()?.ms,
      isSuspected: isUnwell,
      storeRead: view.role.servesStore ? watched && (watched.storeRead(subject, boot.bootId) ?? 'pending') : undefined,
      history: host.once('incidents by subject', bySubject).get(subject),
      isDrained: watched?.isDrained(subject),
      doubt: driver.whyUnchecked(subject) ?? upstreams?.whyNotAdmitted(subject) ?? driver.whyImpaired(subject),
      notices: driver.notices(subject),
    };
  }

  #ofAbsence(supervisor: Supervisor, view: SubjectView, restraints: readonly Reason[]): AbsenceFacts {
    const { places, roles, remoteJobs } = this.#host;
    const { subject, state, refusal } = supervisor;
    return {
      detail: whyLeftDown(this.#host, supervisor, restraints),
      owner: view.policy.isOwned && view.owner(),
      mustRun: view.policy.mustRun,
      isRetired: state.kind === 'parked' && view.retired() !== undefined,
      stop: stopOf(this.#host, supervisor, view),
      isMoving: places.planned?.isEndingInOrder(subject),
      ...(state.kind === 'held' && { awaitedJob: remoteJobs?.unheardBy(subject)[0], roleHold: roles.holdOf(subject) }),
      awaitsFirstWrite: this.#awaitsFirstWrite(supervisor, restraints),
      unconfirmed: places.objectionTo(subject),
      wasRefused: refusal !== undefined,
      wasGivenUp: view.memory.halt !== undefined,
      isOverdue: state.kind === 'starting' && state.overdue !== undefined,
      placedOn: places.hostOf?.(subject),
    };
  }

  /** A database without a primary has an outage, which says whether the wait is expected. One that has a primary says nothing. */
  #awaitsFirstWrite(supervisor: Supervisor, restraints: readonly Reason[]): boolean {
    const host = this.#host;
    const { subject, state, incident, handedOver, hasBeenReady } = supervisor;
    if (state.kind !== 'held' || hasBeenReady || (incident ?? handedOver) !== undefined || restraints.length === 0) return false;
    if (!restraints.every((each) => means(each, 'restraint.dependency-read-only')) || !hasPrimariesFor(host, subject))
      return false;
    const since = this.#awaitsWriteSince.get(supervisor) ?? host.stamp();
    this.#awaitsWriteSince.set(supervisor, since);
    return host.stamp() - since < host.settings.readyTimeoutMs;
  }
}

function stopOf({ places }: HostContext, { subject, state }: Supervisor, view: SubjectView): StopFacts | undefined {
  if (state.kind !== 'parked' && !(state.kind === 'stopping' && state.next === 'park')) return undefined;
  const { mark } = view.memory;
  return {
    by: mark?.by,
    next: commandAfterStop(subject, view.hostView(state, view.memory)),
    isOfHost: mark?.endsWithAgent === true,
    hadFinished: state.kind === 'parked' && state.wasFinished === true,
    elsewhere: view.elsewhere(),
    stranded: places.planned?.handover.whyStranded(subject),
  };
}

/** Returns what holds back the engine's next action on it. For an instance of another host that is its move to this one. */
export const restraintsOn = ({ places }: HostContext, supervisor: Supervisor, view: SubjectView): readonly Reason[] =>
  supervisor.state.kind === 'elsewhere' ? places.whyNotMoved(supervisor.subject) : supervisor.heldBy(view);

/** Returns why its supervisor leaves it down, or why its process is not ready. */
export function whyLeftDown(
  { places, driver }: HostContext,
  { subject, state, refusal }: Supervisor,
  restraints: readonly Reason[],
): Said | undefined {
  const owner = restraints.length === 0 && state.kind !== 'halted' && 'reason' in state ? driver.ownerReport(subject) : undefined;
  if (owner !== undefined) return owner.reason;
  if (state.kind === 'held') return restraints.length === 0 ? say('instance.unblocked') : joined(restraints);
  if (state.kind === 'elsewhere') return said(places.elsewhere(subject) ?? 'is about to start here');
  const notReady = state.kind === 'starting' ? driver.whyNotReady(subject) : undefined;
  if (notReady !== undefined) return said(notReady);
  if (refusal !== undefined && (state.kind === 'waiting' || state.kind === 'launching'))
    return say('incident.cannot-start', { reason: refusal });
  if (state.kind === 'halted') return { text: state.reason, ...codeAndValues(state) };
  return 'reason' in state ? said(state.reason) : undefined;
}
