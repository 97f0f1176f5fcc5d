// The only answer to why something may not be done now, for the engine, the controller and an operator's order. It is pure: it
// reads a view and returns every reason that holds, in the order of `RULES`. The answer is never stored.
//
// A reflex (starting what died on this host) meets no rule about a quorum, a lock or a brake. Those apply only to actions
// beyond this host and to subjects that still serve. The exception is an instance that must not run twice: its place needs a quorum.

import type { Millis } from '@reknit/base';
import { type Message, means, type Said, say } from '@reknit/base/codes';
import { classOf, computes, waitsFor } from '@reknit/diagnosis';
import type { Action, DataLoss, FaultName, ModeMark, OwnerReport, RestartBudget } from '@reknit/model';
import { alarmedAt, EVERYTHING, type Halt, type Incident } from '@reknit/model';
import { type BackOffOptions, isSpent } from './back-off.js';
import { type BrakeQuestion, type BrakeSettings, DISRUPTIVE, majorityBrake, paceBrakes, spentBudget } from './brakes.js';
import { hasFaultOfItsOwn, isPlainProgram, mayCureItself, whyInVain } from './cause-rules.js';
import { type ChainView, repairInChain } from './chain-rule.js';
import { fingerprintOf, isApproved } from './fingerprint.js';
import type { SwitchReading } from './kill-switch.js';
import { type SourcedMode, strictestMode } from './modes.js';
import { modeMarkOf, type Restraint } from './restraint.js';

/** A step of a ladder, or `start`: the creation of a process, whichever step or retry leads to it. */
export type Intent = Action | 'start';

/** An order is the operator's until it has failed once. Its retries are the engine's own. */
export type Asker = 'engine' | 'controller' | 'operator' | 'operator-with-force';

/** The facts about one subject on one host. A fact that is absent forbids nothing. */
export interface HostView extends ChainView {
  /**
   * The current time in the agent's stamp, which advances with the monotonic clock. All other times here are in the same
   * stamp.
   */
  readonly at: number;
  readonly restraints: readonly Restraint[];
  /** `silent`: its process lives, but serves nobody. */
  readonly condition: 'serving' | 'silent' | 'down';
  readonly killSwitch?: SwitchReading | undefined;
  /** Why it must never run again with the data that it has. */
  readonly retired?: string | undefined;
  readonly owner?: OwnerReport | undefined;
  /** Where it is instead, for example `runs on b`. */
  readonly elsewhere?: string | undefined;
  /** Why it is not certain that no other host runs it. */
  readonly unconfirmed?: string | undefined;
  /** The file of this host lacks the instance, or declares it otherwise than that of the host that it comes from. */
  readonly mismatch?: { readonly kind: 'undeclared' } | { readonly kind: 'differs'; readonly from: string } | undefined;
  /** Its declared mode is not `active`, so it is not taken from a lost host without an approval. */
  readonly movesOnlyWhenAsked?: boolean;
  readonly plannedStop?: { readonly by: string; readonly until?: number } | undefined;
  /** Why the cost of an irreversible action cannot be put before an operator yet. */
  readonly unforeseen?: string | undefined;
  /** Its dependencies of which no instance is up. */
  readonly missingDependencies?: readonly string[];
  /** Its dependencies that are databases and take no writes yet. */
  readonly awaitedDatabases?: readonly string[];
  /** Its dependencies whose illness may be the cause of its own. */
  readonly illDependencies?: readonly string[];
  /** It may run on another host. */
  readonly isMovable?: boolean;
  /** Subjects that depend on it and still have a process. */
  readonly runningDependants?: readonly string[];
  /** Its memory holds data that no other instance has. */
  readonly isLastCopy?: boolean;
  /** That copy is a replica which answers and saves no files, so only its promotion keeps the data. */
  readonly awaitsPromotion?: boolean;
  /** The guard of stops has objected since that time, because none of these instances serves. */
  readonly lastServing?: { readonly awaited: readonly string[]; readonly since: number } | undefined;
  /** What would be lost with its data directory. */
  readonly loss?: DataLoss | undefined;
  /** The last read of the controller's epoch found no quorum. */
  readonly lacksQuorum?: boolean;
  /** The result of asking the other voters, for example `would leave 1 of 3, no majority`. */
  readonly majorityRisk?: string | undefined;
  /** Other agents look after voters of its group, and this one does not hold the group's repair lock. */
  readonly lacksRepairLock?: boolean;
  readonly underRepair?: readonly {
    readonly subject: string;
    readonly fault: FaultName;
    /** It only waits for these dependencies, so they must not wait for it. */
    readonly awaits?: readonly string[];
  }[];
  readonly brakes?: Pick<BrakeQuestion, 'kin' | 'past' | 'quorum'> & { readonly settings: BrakeSettings };
  readonly restarts?: { readonly budget: RestartBudget; readonly backOff: BackOffOptions };
  /** It is a job that has finished before. It runs again only when somebody asks for that, and only once. */
  readonly isRepeatedJob?: boolean;
  /** It is down, and a human was paged. */
  readonly halt?: Halt | undefined;
  /** The time at which its back-off ends. */
  readonly retryAt?: number | undefined;
}

export interface WhyNotQuestion {
  readonly subject: string;
  readonly asker: Asker;
  /** The subject's open incident. */
  readonly incident?: Incident | undefined;
  readonly view: HostView;
}

export type ReasonKind =
  | 'kill-switch'
  | 'owner'
  | 'place'
  | 'unconfirmed'
  | 'undeclared'
  | 'other-declaration'
  | 'planned-stop'
  | 'maintenance'
  | 'observe'
  | 'unforeseen'
  | 'approval'
  | 'dependency'
  | 'dependant'
  | 'outside-cause'
  | 'trial'
  | 'last-copy'
  | 'last-serving'
  | 'quorum'
  | 'majority'
  | 'repair-lock'
  | 'other-repair'
  | 'brake'
  | 'repair-budget'
  | 'restart-budget'
  | 'given-up'
  | 'back-off';

export interface Reason extends Said {
  readonly kind: ReasonKind;
  /** The time at which it ends by itself, if that is known. */
  readonly until?: number | undefined;
  /** The command that ends it, or tells more. */
  readonly next: string;
}

/**
 * An empty result means that the action may be done. `shut-down` is its part in an orderly stop of everything, which
 * waits for dependants and nothing else.
 */
export function whyNot(action: Intent | 'shut-down', question: WhyNotQuestion): readonly Reason[] {
  if (action === 'shut-down') return dependants(question.view);
  const reasons: Reason[] = [];
  for (const { binds, rule } of RULES) if (binds.includes(question.asker)) reasons.push(...rule(action, question));
  return reasons;
}

export const reasonOf = (reasons: readonly Reason[], ...kinds: readonly ReasonKind[]): Reason | undefined =>
  reasons.find(({ kind }) => kinds.includes(kind));

export const reasonsBut = (reasons: readonly Reason[], ...kinds: readonly ReasonKind[]): readonly Reason[] =>
  reasons.filter(({ kind }) => !kinds.includes(kind));

export const describeReasons = (reasons: readonly Reason[]): string => reasons.map(({ text }) => text).join('; ');

/** These reach beyond what one agent owns, so both sides of a partition must not do them. */
export const COORDINATED: ReadonlySet<Intent> = new Set<Intent>(['replace', 'relocate', 'rebuild', 'revoke-lock']);

/** Another repair may take longer than this, but then it has had its chance. */
const WAIT_FOR_OTHERS_MS: Millis = 30_000;

/** This covers the move of a sibling from a lost host. A fault that waits longer may well end the service by itself. */
const WAIT_FOR_COVER_MS: Millis = 75_000;

type Rule = (action: Intent, question: WhyNotQuestion) => readonly Reason[];

const AUTOMATIC: readonly Asker[] = ['engine', 'controller'];
const UNFORCED: readonly Asker[] = [...AUTOMATIC, 'operator'];
const EVERYBODY: readonly Asker[] = [...UNFORCED, 'operator-with-force'];

const RULES: readonly { readonly rule: Rule; readonly binds: readonly Asker[] }[] = [
  { rule: killSwitch, binds: EVERYBODY },
  { rule: owner, binds: EVERYBODY },
  { rule: place, binds: EVERYBODY },
  { rule: declaration, binds: EVERYBODY },
  { rule: plannedStop, binds: AUTOMATIC },
  { rule: maintenance, binds: AUTOMATIC },
  { rule: observe, binds: AUTOMATIC },
  { rule: approval, binds: AUTOMATIC },
  { rule: unapprovedMove, binds: AUTOMATIC },
  { rule: dependencies, binds: AUTOMATIC },
  { rule: outsideCause, binds: AUTOMATIC },
  { rule: trial, binds: AUTOMATIC },
  { rule: lastCopy, binds: UNFORCED },
  { rule: lastServing, binds: UNFORCED },
  { rule: dataLoss, binds: UNFORCED },
  { rule: quorum, binds: EVERYBODY },
  { rule: majority, binds: UNFORCED },
  { rule: repairLock, binds: UNFORCED },
  { rule: otherRepair, binds: UNFORCED },
  { rule: brakes, binds: AUTOMATIC },
  { rule: budgets, binds: AUTOMATIC },
  { rule: backOff, binds: AUTOMATIC },
];

const reasonIf = (kind: ReasonKind, why: Message | undefined, next: string): readonly Reason[] =>
  why === undefined ? [] : [{ kind, ...why, next }];

const seconds = (ms: Millis): string => `${Math.max(0, Math.round(ms / 100) / 10)} s`;
const withScope = (command: string, scope: string): string => (scope === EVERYTHING ? command : `${command} ${scope}`);

/** A switch that cannot be read leaves reflexes to its last known state: a full file table must not keep a dead node down. */
function killSwitch(action: Intent, { asker, view }: WhyNotQuestion): readonly Reason[] {
  if (view.killSwitch === undefined) return [];
  const { path, state, lastKnown } = view.killSwitch;
  if (state === 'present') return reasonIf('kill-switch', say('restraint.kill-switch', { path }), `rm ${path}`);
  const isReflex = asker === 'engine' && !COORDINATED.has(action);
  if (state === 'absent' || (isReflex && lastKnown === 'absent')) return [];
  return reasonIf('kill-switch', say('restraint.kill-switch-unreadable', { path }), `ls -l ${path}`);
}

/** Only a service that runs without a job, or that its owner has given up, is restarted. */
function owner(action: Intent, { view: { owner: report } }: WhyNotQuestion): readonly Reason[] {
  if (report === undefined || action === 'wait' || report.state === 'running' || report.state === 'failed') return [];
  return [{ kind: 'owner', ...report.reason, next: report.next }];
}

/** A stop of a failed service may have left no trace. Whoever declares that it must run uses a pause instead. */
function riskOf(action: Intent, { owner: report, condition, policy }: HostView): Said | undefined {
  if (action !== 'restart' || report === undefined) return undefined;
  if (report.state === 'failed') return policy.mustRun === undefined ? report.reason : undefined;
  return condition === 'serving' ? report.risk : undefined;
}

function place(action: Intent, question: WhyNotQuestion): readonly Reason[] {
  const { subject, view } = question;
  if (view.elsewhere !== undefined)
    return reasonIf('place', say('restraint.elsewhere', { where: view.elsewhere }), `reknit why ${subject}`);
  // A retired subject may come back with new data, so only a start with the old data is forbidden.
  const retired = action === 'start' || action === 'restart' ? view.retired : undefined;
  const unconfirmed = needsStart(action, question) ? view.unconfirmed : undefined;
  return [
    ...reasonIf(
      'place',
      retired === undefined ? undefined : say('restraint.retired', { reason: retired }),
      `reknit recreate ${subject}`,
    ),
    ...reasonIf(
      'unconfirmed',
      unconfirmed === undefined ? undefined : say('restraint.unconfirmed', { reason: unconfirmed }),
      'reknit status',
    ),
  ];
}

function declaration(_action: Intent, { subject, view: { mismatch } }: WhyNotQuestion): readonly Reason[] {
  if (mismatch === undefined) return [];
  const next = 'reknit apply -f FILE';
  if (mismatch.kind === 'undeclared') return reasonIf('undeclared', say('restraint.undeclared', { subject }), next);
  return reasonIf('other-declaration', say('restraint.other-declaration', { subject, host: mismatch.from, command: next }), next);
}

/** A serving subject is not stopped for a restart while the start that follows would be held back. */
const needsStart = (action: Intent, { view }: WhyNotQuestion): boolean =>
  action === 'start' || (action === 'restart' && view.condition === 'serving');

function plannedStop(_action: Intent, { subject, view }: WhyNotQuestion): readonly Reason[] {
  if (view.plannedStop === undefined) return [];
  const { by, until } = view.plannedStop;
  return [{ kind: 'planned-stop', ...say('restraint.planned-stop', { by }), until, next: commandAfterStop(subject, view) }];
}

/** A job that has finished before may have an undone change, and then its start is refused. Its log comes first. */
const startCommand = (subject: string, { isRepeatedJob }: HostView, verb: 'start' | 'restart' = 'restart'): string =>
  `reknit ${isRepeatedJob === true ? 'logs' : verb} ${subject}`;

/** `start` is the counterpart of `stop`, which takes no members. */
export const commandAfterStop = (subject: string, view: HostView): string =>
  startCommand(subject, view, view.policy.voters === true ? 'restart' : 'start');

function maintenance(_action: Intent, { subject, view }: WhyNotQuestion): readonly Reason[] {
  return view.restraints
    .filter(({ mode, scope }) => mode === 'maintenance' && (scope === subject || scope === EVERYTHING))
    .filter(({ until }) => until === undefined || until > view.at)
    .map((restraint) => ({
      kind: 'maintenance',
      ...describeMaintenance(restraint, view.at),
      until: restraint.until,
      next: withScope('reknit resume', restraint.scope),
    }));
}

export function describeMaintenance({ scope, until, by, command }: Restraint, at: number): Message {
  const left = until === undefined ? '' : say('restraint.time-left', { duration: seconds(until - at) });
  if (command === 'pause')
    return scope === EVERYTHING
      ? say('restraint.all-paused', { by, left })
      : say('restraint.paused', { subject: scope, by, left });
  return say(scope === EVERYTHING ? 'restraint.all-in-maintenance' : 'restraint.maintenance', { left, by });
}

/** The mode apart from maintenance, and the command that makes it milder. */
function lastingMode({ subject, incident, view }: WhyNotQuestion): SourcedMode & { readonly next: string } {
  const markOf = (wanted: string): ModeMark | undefined =>
    view.restraints.filter(({ scope, mode }) => scope === wanted && mode !== 'maintenance').map(modeMarkOf)[0];
  const global = markOf(EVERYTHING);
  const fault = classOf(incident?.diagnosis?.verdict)?.mode;
  const effective = strictestMode({ at: view.at, declared: view.policy.mode, own: markOf(subject), global, fault });
  return { next: global?.mode === effective.mode ? 'reknit mode declared' : `reknit mode active ${subject}`, ...effective };
}

function observe(_action: Intent, question: WhyNotQuestion): readonly Reason[] {
  const { mode, source, next } = lastingMode(question);
  if (mode !== 'observe') return [];
  const isDefault = question.view.policy.isOwned === true && source.code === 'restraint.as-declared';
  return reasonIf('observe', say('restraint.observe', { source: isDefault ? say('restraint.as-owned') : source }), next);
}

/** A first start needs no approval, and the start within a step has that of its step. */
function approval(action: Intent, question: WhyNotQuestion): readonly Reason[] {
  const { subject, incident, view } = question;
  if (incident !== undefined && isApproved(incident)) return [];
  if (view.unforeseen !== undefined)
    return reasonIf('unforeseen', say('restraint.unforeseen', { reason: view.unforeseen }), `reknit why ${subject}`);
  const { mode, next } = lastingMode(question);
  const risk = mode === 'observe' ? undefined : riskOf(action, view);
  if (risk !== undefined && incident !== undefined) {
    const command = approveCommand(incident);
    return reasonIf('approval', say('restraint.owner-approval', { reason: risk, command }), command);
  }
  const inChain = repairInChain(view, incident);
  if (
    inChain.kind === 'offer' &&
    incident !== undefined &&
    action !== 'wait' &&
    mode !== 'observe' &&
    view.condition === 'serving'
  ) {
    const command = approveCommand(incident);
    return reasonIf('approval', say('restraint.offered', { caller: inChain.caller, command }), command);
  }
  if (mode !== 'passive' || action === 'wait' || (action === 'start' && view.halt === undefined)) return [];
  if (incident === undefined || incident.request !== undefined)
    return reasonIf('approval', say('restraint.passive'), action === 'start' ? startCommand(subject, view) : next);
  const command = approveCommand(incident);
  return reasonIf('approval', say('restraint.approval', { command }), command);
}

function unapprovedMove(action: Intent, { subject, view }: WhyNotQuestion): readonly Reason[] {
  if (action !== 'relocate' || view.movesOnlyWhenAsked !== true) return [];
  return reasonIf('approval', say('restraint.moves-when-asked'), `reknit resume ${subject}`);
}

export const approveCommand = (incident: Incident): string => `reknit approve ${incident.id} --plan ${fingerprintOf(incident)}`;

function dependencies(action: Intent, question: WhyNotQuestion): readonly Reason[] {
  const { missingDependencies = [], illDependencies = [], awaitedDatabases = [], findings } = question.view;
  const awaited = action === 'start' ? awaitedDatabases.filter((name) => !missingDependencies.includes(name)) : [];
  const isWorthTrial = mayCureItself(question.view);
  // Its new settings may no longer lead to the dependency that it fails on.
  const needed = missingDependencies.filter((name) => !isWorthTrial || name !== findings?.rootCause?.blamed?.name);
  const missing = needsStart(action, question) ? needed : [];
  const inChain = repairInChain(question.view, question.incident);
  const isAwaited = (name: string): boolean =>
    !missing.includes(name) && !(inChain.kind === 'last-resort' && inChain.component === name);
  const ill = !isWorthTrial && mayEndHealthyProcess(action, question) ? illDependencies.filter(isAwaited) : [];
  return [
    ...missing.flatMap((name) => reasonIf('dependency', say('restraint.dependency-down', { name }), 'reknit why')),
    ...awaited.flatMap((name) => reasonIf('dependency', say('restraint.dependency-read-only', { name }), `reknit why ${name}`)),
    ...ill.flatMap((name) => reasonIf('dependency', say('restraint.dependency-unhealthy', { name }), 'reknit why')),
  ];
}

/** A process that fails or waits may only pass on a fault of its dependency. One that is stopped or spins has a fault of its own. */
function mayEndHealthyProcess(action: Intent, { incident, view }: WhyNotQuestion): boolean {
  const facts = incident?.diagnosis?.facts;
  if (action === 'start' || !DISRUPTIVE.has(action) || view.condition === 'down' || facts === undefined) return false;
  return facts.processState !== 'stopped' && !computes(facts);
}

function outsideCause(action: Intent, { subject, incident, view }: WhyNotQuestion): readonly Reason[] {
  const { outsideCause: cause, policy } = view;
  if (action === 'start' || action === 'roll-back' || !DISRUPTIVE.has(action)) return [];
  const isDeclared = policy.ladder !== undefined || (view.condition === 'down' && policy.startWithinMs !== undefined);
  const escapes = action === 'relocate' && cause?.rootCause.location === 'host' && view.isMovable === true;
  if (isDeclared || escapes || !isPlainProgram(policy) || (incident !== undefined && isApproved(incident))) return [];
  const inChain = repairInChain(view, incident);
  if (inChain.kind === 'spare')
    return [{ kind: 'outside-cause', ...inChain.reason, until: inChain.until, next: `reknit why ${subject}` }];
  const reason = whyInVain(view, incident);
  return reason === undefined ? [] : [{ kind: 'outside-cause', ...reason, next: `reknit why ${subject}` }];
}

/** A process that hangs is replaced at once, unless many have failed together, or it waits for a dependency. */
function trial(action: Intent, { incident, view }: WhyNotQuestion): readonly Reason[] {
  if (view.trial?.kind !== 'unproven' || action === 'start' || !DISRUPTIVE.has(action)) return [];
  const cause = view.outsideCause?.rootCause;
  if (action === 'relocate' && cause?.location === 'host') return [];
  const isAlike = view.condition === 'serving' || (cause !== undefined && !hasFaultOfItsOwn(cause, incident));
  if (incident?.diagnosis?.verdict !== 'correlated' && (!isAlike || view.policy.ladder !== undefined)) return [];
  const why = say('restraint.trial', { subject: view.trial.subject });
  return reasonIf('trial', why, `reknit why ${view.trial.subject}`);
}

const dependants = ({ runningDependants = [] }: HostView): readonly Reason[] =>
  runningDependants.flatMap((name) => reasonIf('dependant', say('restraint.dependant', { name }), `reknit why ${name}`));

function lastCopy(action: Intent, { subject, asker, view }: WhyNotQuestion): readonly Reason[] {
  if (view.isLastCopy !== true || action === 'start' || !DISRUPTIVE.has(action)) return [];
  // Whoever restarts the instances in turn may come to the last one before the election has ended.
  const refusal = view.awaitsPromotion && action === 'restart' ? say('restraint.unpromoted-copy', { subject }) : undefined;
  if (asker === 'operator') return reasonIf('last-copy', refusal, `reknit why ${subject}`);
  return reasonIf('last-copy', say('restraint.last-copy'), `reknit restart ${subject}`);
}

function lastServing(_action: Intent, { view }: WhyNotQuestion): readonly Reason[] {
  if (view.lastServing === undefined || view.condition !== 'serving') return [];
  const { awaited, since } = view.lastServing;
  const until = since + WAIT_FOR_COVER_MS;
  const why = say('restraint.last-serving', { subjects: awaited.join(', ') });
  return view.at < until ? [{ kind: 'last-serving', ...why, until, next: `reknit why ${awaited[0]}` }] : [];
}

function dataLoss(action: Intent, { subject, view: { loss } }: WhyNotQuestion): readonly Reason[] {
  if (loss === undefined || !COORDINATED.has(action)) return [];
  const why = say('restraint.data-loss', { loss: loss.text, command: loss.next, subject });
  return reasonIf('last-copy', why, loss.next);
}

function quorum(action: Intent, { view }: WhyNotQuestion): readonly Reason[] {
  return view.lacksQuorum === true && COORDINATED.has(action)
    ? reasonIf('quorum', say('restraint.no-quorum', { action }), 'reknit status')
    : [];
}

/** Returns undefined unless this is the repair of a diagnosed fault in a subject that still serves. */
function brakeQuestion(action: Intent, { subject, incident, view }: WhyNotQuestion): BrakeQuestion | undefined {
  if (action === 'start' || view.condition !== 'serving' || view.brakes === undefined || incident?.diagnosis === undefined)
    return undefined;
  const severity = classOf(incident.diagnosis.verdict)?.severity ?? 0;
  const hasTrial = view.trial !== undefined && view.trial.kind !== 'unproven';
  return { ...view.brakes, subject, action, severity, at: view.at, policy: view.policy, hasTrial };
}

function majority(action: Intent, question: WhyNotQuestion): readonly Reason[] {
  const { majorityRisk, condition } = question.view;
  const order = action === 'rebuild' ? 'repair' : action;
  if (majorityRisk !== undefined && condition !== 'down')
    return reasonIf(
      'majority',
      say('restraint.majority', { action: order, subject: question.subject, risk: majorityRisk }),
      'reknit status',
    );
  const asked = brakeQuestion(action, question);
  return asked === undefined ? [] : reasonIf('majority', majorityBrake(asked), 'reknit status');
}

function repairLock(action: Intent, question: WhyNotQuestion): readonly Reason[] {
  const { lacksRepairLock, policy } = question.view;
  const asked = brakeQuestion(action, question);
  if (lacksRepairLock !== true || policy.voters !== true || asked === undefined || !DISRUPTIVE.has(asked.action)) return [];
  return reasonIf('repair-lock', say('restraint.repair-lock', { group: policy.group }), 'reknit incidents');
}

function otherRepair(_action: Intent, { subject, incident, view }: WhyNotQuestion): readonly Reason[] {
  if (view.condition === 'down' || incident?.diagnosis === undefined) return [];
  const until = alarmedAt(incident.moments) + WAIT_FOR_OTHERS_MS;
  const faults = waitsFor(incident.diagnosis.verdict);
  const first = view.underRepair?.find(
    (other) => other.subject !== subject && faults.includes(other.fault) && !other.awaits?.includes(subject),
  );
  if (first === undefined || Math.abs(view.at - alarmedAt(incident.moments)) > WAIT_FOR_OTHERS_MS) return [];
  const why = say('restraint.other-repair', { subject: first.subject, fault: first.fault });
  return [{ kind: 'other-repair', ...why, until, next: `reknit why ${first.subject}` }];
}

function brakes(action: Intent, question: WhyNotQuestion): readonly Reason[] {
  const asked = brakeQuestion(action, question);
  if (asked === undefined) return [];
  // A restart frees no space and disarms no alarm.
  const next = action === 'compact' || action === 'alarm' ? 'reknit status' : `reknit restart ${question.subject}`;
  return paceBrakes(asked, question.view.brakes?.settings).map((brake) => ({ kind: 'brake', ...brake, next }));
}

function budgets(action: Intent, { subject, view }: WhyNotQuestion): readonly Reason[] {
  if (action === 'start') return [];
  const { policy, at, restarts } = view;
  const next = startCommand(subject, view);
  const repairs = reasonIf('repair-budget', spentBudget({ policy, at, past: view.brakes?.past ?? [] }), next);
  if (action === 'restart' && policy.restart === 'never')
    return [...repairs, { kind: 'restart-budget', ...say('restraint.restart-never'), next }];
  if ((action === 'restart' || action === 'relocate' || action === 'roll-back') && view.isRepeatedJob === true)
    return [...repairs, { kind: 'repair-budget', ...say('restraint.job-not-retried'), next }];
  if (action !== 'restart' || restarts === undefined || !isSpent(restarts.budget, at, restarts.backOff)) return repairs;
  const why = say('restraint.restart-budget', { restarts: restarts.backOff.restartsMax });
  return [...repairs, { kind: 'restart-budget', ...why, next }];
}

function backOff(action: Intent, { subject, view }: WhyNotQuestion): readonly Reason[] {
  if (action !== 'start') return [];
  const { halt, retryAt, at } = view;
  // A restart frees no space, and the retries start it once there is some.
  const next =
    halt?.retries === true && means({ text: halt.reason, ...halt }, 'incident.disk-full') ? 'df -h' : startCommand(subject, view);
  if (halt !== undefined && halt.retries !== true) return reasonIf('given-up', say('restraint.given-up'), next);
  if (retryAt === undefined || retryAt <= at) return [];
  return [{ kind: 'back-off', ...say('restraint.back-off', { duration: seconds(retryAt - at) }), until: retryAt, next }];
}
