// These pure functions choose an incident's ladder and find its position on it. The position is read from the incident
// each time, so the next agent goes on where this one ended.

import { say, type Wording } from '@reknit/base/codes';
import { classOf, exitOnFullDisk, justChanged, ladderOf, repeatedExitCount } from '@reknit/diagnosis';
import type { Diagnosis, Incident, Plan, Verdict } from '@reknit/model';
import { type Action, isBadSignal, isLeftOutByDefault, type Ladder, sayExit, withLastWords } from '@reknit/model';
import {
  afterFutile,
  afterSuccess,
  allowsTrials,
  firstMove,
  isPlainProgram,
  lastRun,
  type Move,
  mayCureItself,
  planFor,
  reasonOf,
  underWay,
} from '@reknit/repair';
import type { Step } from './step.js';

/** The engine does these itself. For the rest it asks the driver. */
export const OWN: ReadonlySet<Action> = new Set<Action>(['wait', 'fence', 'stop', 'restart', 'suspend-accusations', 'page']);
/** These need the subject down, and it is started after them. */
export const NEEDS_DOWN: ReadonlySet<Action> = new Set<Action>(['rebuild', 'replace', 'relocate', 'roll-back']);
/** These are ordered while it lives. It then ends by itself, and is started again to carry the order out. */
export const ENDS_BY_ORDER: ReadonlySet<Action> = new Set<Action>(['unsafe-recover']);
export const TAKES_DOWN: ReadonlySet<Action> = new Set<Action>(['fence', 'stop', 'restart', ...NEEDS_DOWN, ...ENDS_BY_ORDER]);

/** An incident whose diagnosis changes more often than this is not understood. */
const PLANS_MAX = 6;
const CHOSEN_BY_CAUSE: ReadonlySet<Verdict> = new Set<Verdict>(['unhealthy', 'correlated', 'dependency-down']);
const TRIAL: Ladder = [['restart'], ['page']];

export function planAgainst(step: Step, verdict: Verdict): Plan {
  const { subject, policy, view } = step;
  const isEngines = (action: Action): boolean =>
    OWN.has(action) || (action === 'relocate' && view.canMove(step.open?.id, 'controller'));
  const isWanted = (action: Action): boolean => isEngines(action) || !isLeftOutByDefault(policy, action);
  const whole = ladderAgainst(step, verdict);
  const ladder = (view.driverCan('restart') ? throughOwner(whole) : whole).filter((rung) => rung.every(isWanted));
  return planFor({ subject, policy, ladder, cannot: (action) => !isEngines(action) && !view.driverCan(action) });
}

/** An owner ends the process as a part of its restart, and nothing else may take it down. */
const throughOwner = (ladder: Ladder): Ladder =>
  ladder.flatMap((rung): Ladder => {
    const others = rung.filter((action) => action === 'restart' || !TAKES_DOWN.has(action));
    return others.length === 0 ? [] : [others];
  });

function ladderAgainst(step: Step, verdict: Verdict): Ladder {
  const facts = step.open?.diagnosis?.facts;
  // A compaction would cost clients their history, and free nothing for a member that is down. Starts go on after the page.
  if (verdict === 'disk-full' && facts !== undefined && exitOnFullDisk(facts) !== undefined) return [['page']];
  const ofClass = ladderByCause(step, verdict) ?? withMove(step, ladderOf(verdict));
  const { ladder: declared, restart } = step.policy;
  const mayRestart = ofClass.flat().includes('restart');
  const isOnlyPage = ofClass.flat().every((action) => action === 'page');
  const ladder =
    declared === undefined || isOnlyPage ? ofClass : declared.filter((rung) => mayRestart || !rung.includes('restart'));
  return restart === 'never' ? ladder.filter((rung) => !rung.some((action) => TAKES_DOWN.has(action))) : ladder;
}

/** Returns undefined unless more is known about a living program than its fault class says. */
function ladderByCause(step: Step, verdict: Verdict): Ladder | undefined {
  const { view, state, open, policy } = step;
  if (state.kind !== 'living' || !isPlainProgram(policy) || !CHOSEN_BY_CAUSE.has(verdict)) return undefined;
  const hostView = view.hostView(state, step.memory);
  const { outsideCause, trial, findings, complaint } = hostView;
  if (complaint !== undefined) return TRIAL;
  if (verdict === 'dependency-down') return mayCureItself(hostView) ? TRIAL : undefined;
  const isOfHost = outsideCause?.rootCause.location === 'host' && outsideCause.goneAt === undefined;
  if (isOfHost && view.canMove(open?.id, 'controller')) return [['relocate'], ['restart'], ['page']];
  if (outsideCause !== undefined) return TRIAL;
  // A cause in its own process is not shared, however many others fail at that time. A single instance is its own trial.
  const isOwn =
    [open, findings].some((each) => each?.rootCause?.restartCures) ||
    (findings?.answersBadly === true && view.peers().length === 0);
  if (verdict !== 'correlated' || !allowsTrials(policy) || (trial === undefined && !isOwn)) return undefined;
  const facts = open?.diagnosis?.facts;
  const blamesChange = facts !== undefined && justChanged(facts) && view.driverCan('roll-back');
  return blamesChange ? [['wait'], ['roll-back'], ...TRIAL] : TRIAL;
}

/** While it has only waited, a cause that is found late, or the failure of the last serving instance, still changes the plan. */
export function hasBetterPlan(step: Step, verdict: Verdict): boolean {
  const { plan, phase, runs } = step.incident;
  const hasOnlyWaited =
    (phase.kind === 'planned' || phase.kind === 'recovering') && runs.every(({ action }) => action === 'wait');
  if (!hasOnlyWaited || ladderByCause(step, verdict) === undefined) return false;
  return planAgainst(step, verdict).steps[0]?.action !== plan?.steps[0]?.action;
}

/** If a replacement at its address does not help and it may run on another host, a move is tried before a human is paged. */
export function withMove({ view }: Step, ladder: Ladder): Ladder {
  const isWorthIt = view.isMovable() && ladder.flat().includes('replace');
  return isWorthIt ? [...ladder.slice(0, -1), ['relocate'], ...ladder.slice(-1)] : ladder;
}

/** An ordered move has no further rung. If its new process exits, that is restarted like the process of an ordered restart. */
export function planAfterOrderedMove({ subject, policy, incident, state }: Step): Plan | undefined {
  const hasMoved = incident.phase.kind === 'verifying' && lastRun(incident)?.action === 'relocate';
  if (incident.request === undefined || !hasMoved || state.kind === 'living' || policy.restart === 'never') return undefined;
  return planFor({ subject, policy, ladder: [['restart']] });
}

export function nextMove(step: Step, diagnosis: Diagnosis | undefined): Move {
  const { incident } = step;
  const { plan, phase } = incident;
  if (plan === undefined || (plan.number ?? 1) > PLANS_MAX) return { kind: 'end' };
  const last = lastRun(incident);
  if (last === undefined) return firstMove(plan);
  if (last.outcome === 'interrupted' || mayRepeat(step, plan, last.step, diagnosis)) return startOfRung(plan, last.step);
  const next = afterSuccess(plan, last.step);
  // A rung that is done is verified before the next one is asked for, so a wait for that approval has proven it futile.
  const isProven = phase.kind === 'verifying' || (phase.kind === 'awaiting-approval' && next.kind === 'verify');
  return last.outcome === 'succeeded' && !isProven ? next : afterFutile(plan, last.step);
}

/** If it is down or silent again, one more restart is a reflex, within its budget. */
function mayRepeat(step: Step, { steps }: Plan, index: number, diagnosis: Diagnosis | undefined): boolean {
  const isLiving = step.state.kind === 'living';
  if (isLiving && diagnosis?.facts.silence === undefined) return false;
  const restarts = steps.some(({ rung, action }) => rung === steps[index]?.rung && action === 'restart');
  return restarts && (!isLiving || reasonOf(step.whyNot('restart', {}, 'engine'), 'restart-budget') === undefined);
}

function startOfRung({ steps }: Plan, index: number): Move {
  const first = steps.findIndex(({ rung }) => rung === steps[index]?.rung);
  const found = steps[first];
  return found === undefined ? { kind: 'end' } : { kind: 'step', step: first, action: found.action };
}

/** A process was started in spite of a verdict that forbids starts, such as a crash loop. No milder one counts before its soak. */
export function keepsVerdict({ phase, diagnosis }: Incident, now: Verdict): boolean {
  const before = classOf(diagnosis?.verdict);
  if (phase.kind !== 'verifying' || before === undefined || before.ladder.flat().includes('restart')) return false;
  return severityOf(now) < before.severity;
}

export const severityOf = (verdict: Verdict | undefined): number => classOf(verdict)?.severity ?? 0;

export const isSilent = ({ incident }: Step): boolean => incident.diagnosis?.facts.silence !== undefined;

/** Its illness has not had the time yet that a `wait` step gives it, or what it depends on is still being repaired. */
export function mayEndByItself(step: Step): boolean {
  const { incident, now, view } = step;
  if (isSilent(step)) return now - view.lastHeardAt() < view.settings.blockedPatienceMs;
  // An earlier agent's clock may have been ahead.
  if (Math.abs(now - (underWay(incident)?.startedAt ?? 0)) < view.settings.patienceMs) return true;
  const { neighbours = [] } = incident.diagnosis?.facts ?? {};
  return neighbours.some(({ dependsOn, incident: theirs }) => dependsOn && theirs !== undefined && view.isOpen(theirs));
}

/**
 * After a command or a reload the same process goes on, and its detectors still report what they saw before. The rung is futile only
 * once they have had the time to judge it anew.
 */
export function mayStillTakeEffect({ incident, now, policy, view }: Step, { facts }: Diagnosis): boolean {
  const last = lastRun(incident);
  if (incident.phase.kind !== 'verifying' || last?.outcome !== 'succeeded') return false;
  if (last.action !== 'run' && last.action !== 'reload') return false;
  const onlyProbes = facts.signals.filter(isBadSignal).every(({ kind }) => kind === 'probe');
  return Math.abs(now - incident.phase.at) < (onlyProbes ? (policy.silenceMs ?? 0) : view.settings.patienceMs);
}

/** The text of the page when the ladder is at its end. */
export function whyHumanIsNeeded({ state, policy }: Step, diagnosis: Diagnosis | undefined): Wording {
  if (diagnosis === undefined) return say('incident.no-step-left');
  const { verdict, facts } = diagnosis;
  if (state.kind === 'living') return say('incident.needs-operator', { fault: verdict });
  const full = verdict === 'disk-full' ? exitOnFullDisk(facts) : undefined;
  if (full !== undefined) return say('incident.disk-full', { detail: full.detail });
  const exit = sayExit(facts.exits.at(-1)?.exit);
  if (policy.restart === 'never') return withLastWords(say('incident.restart-never', { exit }), facts.lastWords);
  const loop = say('incident.crash-loop', { count: repeatedExitCount(facts), exit });
  return withLastWords(verdict === 'crash-loop' ? loop : say('incident.down', { fault: verdict }), facts.lastWords);
}
