// This file is the supervisor's only writer of its incident. It moves the record from phase to phase, and publishes each change.

import { assert } from '@reknit/base';
import { codeAndValues, joined, means, said, say, textOf, type Wording } from '@reknit/base/codes';
import { diagnose, explain, explainsLess, isSpecific, isUnchecked, joinFacts } from '@reknit/diagnosis';
import type { Action, Answer, BaseFact, Check, Diagnosis, Examination, ExitStatus, Foresight, RootCause } from '@reknit/model';
import {
  type Amendment,
  amend,
  type Boot,
  describeMoments,
  enter,
  formatSeconds,
  type Incident,
  type IncidentOpening,
  incidentId,
  isFinal,
  isPlannedChange,
  type Mender,
  type Observer,
  openIncident,
  type Phase,
  type Plan,
  type Reading,
  type StepOutcome,
  type StepRun,
  sayRootCause,
} from '@reknit/model';
import { costsOf, describePlan, lastRun, underWay } from '@reknit/repair';
import type { ProcessIdentity } from '@reknit/runtime';
import type { Opening, Patient } from './contract.js';
import { runHook } from './hooks.js';
import type { Step } from './step.js';

// Opening, and passing an incident between agents.

export function suspect(step: Step, opening: Opening): void {
  open(
    step,
    { ...opening, phase: { kind: 'suspected', at: step.now } },
    `${step.subject}: suspected: ${textOf(opening.evidence)}`,
  );
}

export function detect(step: Step, opening: Opening, text: string = textOf(opening.evidence)): void {
  const phase = { kind: 'detected', at: step.now } as const;
  if (step.open === undefined) open(step, { ...opening, phase }, text);
  else {
    change(step, { moments: { detected: step.now }, patient: { ...opening.patient, endpoint: step.view.endpoint } });
    moveTo(step, phase, text);
  }
  measureService(step);
}

/** An operator's order is recorded like a repair. */
export function request(step: Step, asked: NonNullable<Incident['request']>, patient: Patient, plan: Plan): void {
  const { now: at } = step;
  const evidence = say('detected.request', { subject: step.subject, action: asked.action, by: asked.by });
  create(step, { phase: { kind: 'planned', at }, onset: at, onsetSource: 'request', evidence, patient, request: asked });
  // The first record has the plan, because the next agent cannot go on with an order that has none.
  change(step, { plan, moments: { detected: at } });
  publish(step, 'phase', evidence.text);
  measureService(step);
}

/** Goes on with what an earlier agent left open. */
export function resume(step: Step, incident: Incident): void {
  assert(step.open === undefined, 'a subject has one open incident at most', () => [step.open?.id, incident.id]);
  step.self.incident = incident;
  step.tell(`taking over incident ${incident.id}, left at "${incident.phase.kind}"`);
  if (step.open !== undefined && incident.phase.kind !== 'suspected') measureService(step);
}

/** Goes on with what another host has begun. */
export function takeOver(step: Step, incident: Incident): void {
  const { agentId, observer } = step.view;
  resume(step, incident);
  const release = incident.release ?? step.view.releaseOf('next');
  change(
    step,
    { owner: agentId, ...(release && { release }) },
    `${observer} continues it, because ${step.subject} now runs there`,
  );
  step.emit({ kind: 'sync' });
}

/** Releases the incident, because the instance has moved and its new host continues the incident. */
export function handOver(step: Step): void {
  const { incident } = step;
  step.self.isOperatorWaiting = false;
  endWork(step);
  step.self.incident = undefined;
  step.emit({ kind: 'journal', entry: { kind: 'handed-over', id: incident.id } });
  step.emit({ kind: 'relay', incident });
}

/**
 * The controller has closed it, and the first closing stands. Any work of this agent on it continues under a new id. If
 * there is none, a remaining fault will be detected again.
 */
export function heedFurther(step: Step, further: Incident): void {
  const own = step.open;
  if (own?.id !== further.id || !isFinal(further)) return;
  // The controller may have closed it as a mere suspicion, not knowing that it was acted upon.
  const isUnproven = further.phase.kind === 'expired' && own.phase.kind === 'verifying' && own.runs.length > 0;
  if (step.state.kind !== 'living' || underWay(own) !== undefined || isUnproven) {
    step.self.incident = { ...own, id: incidentId(step.subject, lifeOf(own.patient), step.now) };
    return publish(step, 'phase', `${step.subject}: continues after incident ${own.id}, which the controller closed`);
  }
  endWork(step);
  step.self.incident = further;
  step.tell(`incident ${further.id} is ${further.phase.kind} by the controller`);
}

// Evidence, diagnosis and plan.

/** A later diagnosis is published with what follows from it: an agent that died between the two would leave a plan for another. */
export function diagnosed(step: Step, diagnosis: Diagnosis): void {
  const { at, votes } = diagnosis.facts;
  const peers = votes.map(({ name, vote }): Observer => ({ name: `peer ${name}`, vote, at }));
  const earlier = step.incident.observers.filter(({ name }) => !peers.some((peer) => peer.name === name));
  change(step, { diagnosis, observers: [...earlier, ...peers] });
  const text = `diagnosed ${explain(diagnosis)} (confidence ${diagnosis.confidence})`;
  if (step.incident.phase.kind !== 'detected') return step.tell(text);
  advance(step, { kind: 'diagnosed', at: step.now }, text);
  runHook(step, 'on-incident');
}

/** The record keeps the minutes before the failure, and the best cause so far: a repair may destroy the evidence for it. */
export function examined(step: Step, id: string, { rootCause, history, unavailable, hidesCrash, causeLasts }: Examination): void {
  const incident = step.open ?? step.handedOver;
  if (incident?.id !== id || (isPlannedChange(incident) && step.memory.exits.length === 0)) return;
  if (causeLasts) return withdrawCause(step);
  if (incident.examination === undefined) change(step, { examination: { samples: history, unavailable } });
  if (hidesCrash && !incident.hidesCrash)
    change(step, { hidesCrash }, 'it logged an error before exit code 0, so this counts as a crash');
  const { rootCause: known, ...withoutCause } = step.incident;
  // A signal explains one exit, but not why the next processes exit by themselves.
  if (rootCause === undefined && known?.name === 'signalled' && step.memory.exits.at(-1)?.exit?.code !== undefined) {
    step.self.incident = withoutCause;
    return change(step, {}, 'the cause of its later exits is unknown');
  }
  // The errors of a removed cause stay in the log, where nothing confirms them any more. Only an exit gives fresh last words.
  const hasExited = step.state.kind !== 'living' && step.memory.exits.at(-1)?.exit?.code !== undefined;
  const failsAfterKill = known?.name === 'signalled' && rootCause?.name === 'new-error';
  if (known !== undefined && !isSymptom(known) && isSymptom(rootCause) && !hasExited && !failsAfterKill) return;
  if (rootCause !== undefined && (known === undefined || replaces(rootCause, known))) {
    change(step, { rootCause });
    publish(step, 'progress', say('incident.root-cause', { subject: step.subject, cause: sayRootCause(rootCause) }));
  }
}

/** The record tells of the failure, so a probe that passes again does not replace the one that has failed. */
export function observed(step: Step, id: string, seen: readonly BaseFact[]): void {
  const incident = step.open ?? step.handedOver;
  if (incident?.id !== id || (isPlannedChange(incident) && step.memory.exits.length === 0)) return;
  const known = incident.facts?.filter((each) => !isUnchecked(each)) ?? [];
  const telling = seen.filter(({ kind, isCalm }) => kind !== 'probe' || !isCalm);
  const news = telling.filter(
    (fact) => !isUnchecked(fact) && !known.some(({ kind, subject }) => kind === fact.kind && subject === fact.subject),
  );
  const kinds = [...new Set(news.map(({ kind }) => kind))].join(', ');
  if (telling.length > 0 || incident.facts?.some(isUnchecked))
    change(step, { facts: joinFacts(telling, known) }, kinds === '' ? undefined : `facts saved: ${kinds}`);
}

/** The program is well again beside the service that was blamed, so it did not need that. */
function withdrawCause(step: Step): void {
  const { rootCause, tracedCause: _, ...withoutCause } = step.incident;
  if (rootCause?.location !== 'dependency') return;
  step.self.incident = withoutCause;
  change(step, {});
  publish(
    step,
    'progress',
    say('incident.cause-withdrawn', { subject: step.subject, cause: { text: rootCause.summary, ...codeAndValues(rootCause) } }),
  );
}

/** These say how a program fails, but not why. A listener that has moved does say why. */
const isSymptom = (cause: RootCause | undefined): boolean =>
  cause?.confidence === 'likely' && (cause.name === 'new-error' || cause.code === 'cause.not-listening');

/** With these, another missing name is another fault. A missing file is left out, because its path may differ at each request. */
const MISSING_BY_NAME: readonly string[] = ['missing-variable', 'missing-module', 'missing-library', 'missing-program'];

/** No restart hides a fault of the deployment. So if another one shows instead, the first has been corrected. */
function replaces(cause: RootCause, known: RootCause): boolean {
  const isOther =
    cause.name !== known.name || (MISSING_BY_NAME.includes(cause.name) && cause.values?.name !== known.values?.name);
  if (isOther && cause.location === 'deployment' && known.location === 'deployment') return true;
  return cause.confidence === known.confidence ? isOther : cause.confidence === 'confirmed';
}

/** Keeps the trace that went furthest, because a repair along the chain destroys its evidence. */
export function traced(step: Step, id: string, tracedCause: RootCause): void {
  const incident = step.open ?? step.handedOver;
  if (incident?.id !== id || isPlannedChange(incident)) return;
  const rankOf = ({ chain = [], confidence }: RootCause): number => 2 * chain.length + Number(confidence === 'confirmed');
  const known = incident.tracedCause;
  // An error that is left over from a removed cause must not hide that cause.
  const best = known ?? incident.rootCause;
  if (isSpecific(best) && !isSymptom(best) && isSymptom(tracedCause) && (tracedCause.chain ?? tracedCause.change) === undefined)
    return;
  const namesChange = tracedCause.change !== undefined && known?.change === undefined;
  if (namesChange && (known?.name === tracedCause.name || !isSpecific(known))) return change(step, { tracedCause });
  if (known?.change !== undefined && tracedCause.change === undefined && explainsLess(tracedCause, known)) return;
  const gain = rankOf(tracedCause) - (known === undefined ? -1 : rankOf(known));
  if (gain > 0 || (gain === 0 && known?.name !== tracedCause.name && isSpecific(tracedCause))) change(step, { tracedCause });
}

/** Keeps how the process ended, so that a later agent can repeat the diagnosis. */
export function keepExit(step: Step, exit: ExitStatus | undefined): void {
  if (exit !== undefined) change(step, { patient: { ...step.incident.patient, exit } });
}

/** Keeps what it logged before it ended, in place of the lines of an earlier end. The same lines are reported once. */
export function keepLog(step: Step): void {
  const lines = step.view.lastLines();
  if (lines.length === 0) return;
  const { kept = [] } = step.incident;
  const before = kept.filter(({ source }) => source === 'log').map(({ text }) => text);
  const others = kept.filter(({ source }) => source !== 'log');
  const now = lines.map((text) => ({ at: step.now, source: 'log', text }));
  const isNews = before.join('\n') !== lines.join('\n');
  change(step, { kept: [...others, ...now] }, isNews ? `last log line: ${step.view.lastWords() ?? lines.at(-1)}` : undefined);
}

/** Keeps what can be seen of a process before it is ended by force. */
export function keepLook(step: Step, process: ProcessIdentity): void {
  const seen = step.view.look(process);
  const { kept = [] } = step.incident;
  const sources = seen.map(({ source }) => source).join(', ');
  change(
    step,
    { kept: [...kept, ...seen.map((each) => ({ at: step.now, ...each }))] },
    `process state saved: ${sources === '' ? 'none is available' : sources}`,
  );
}

/** The steps of an earlier plan count no more. */
export function planned(step: Step, plan: Plan): void {
  const { attempt, phase, plan: earlier } = step.incident;
  const text = `plan: ${describePlan(plan)}`;
  step.endScope('plan');
  change(step, { plan: { ...plan, since: attempt, number: earlier === undefined ? 1 : (earlier.number ?? 1) + 1 } });
  if (phase.kind === 'diagnosed') advance(step, { kind: 'planned', at: step.now }, text);
  else publish(step, 'progress', `${step.subject}: ${text}`);
}

/** Writes into the plan what its gravest step would cost now. */
export function foreseen(step: Step, { blastRadius, expectedLoss, grounds }: Extract<Foresight, { kind: 'possible' }>): void {
  const { plan } = step.incident;
  if (plan === undefined || (plan.grounds === grounds && plan.expectedLoss === expectedLoss)) return;
  change(
    step,
    { plan: { ...plan, ...costsOf({ blastRadius, expectedLoss }), grounds } },
    `${blastRadius}; may be lost: ${expectedLoss}`,
  );
}

// The answers of operators.

export function awaitApproval(step: Step, fingerprint: string): void {
  const { approvalMs } = step.view.settings;
  advance(
    step,
    { kind: 'awaiting-approval', at: step.now, fingerprint, expiresAt: step.now + approvalMs },
    `the plan waits for an approval, for ${formatSeconds(approvalMs)}: reknit approve ${step.incident.id} --plan ${fingerprint}`,
  );
}

export function approve(step: Step, by: string, fingerprint: string): void {
  change(step, { approval: { by, at: step.now, fingerprint } }, `the plan is approved by ${by}`);
  step.emit({ kind: 'sync' });
}

export function reject(step: Step, by: string, reason: string): void {
  close(step, { kind: 'rejected', at: step.now, by, reason }, `the plan is rejected by ${by}: ${reason}`);
}

export function acknowledge(step: Step, by: string): void {
  change(step, { acknowledged: { by, at: step.now } }, `acknowledged by ${by}: no more pages will be sent`);
}

// The steps of the plan. Each is published before it is carried out, with the process that it is meant for.

interface Beginning {
  readonly step: number;
  readonly action: Action;
  readonly delayMs?: number;
  readonly process?: ProcessIdentity | undefined;
  readonly epoch?: number | undefined;
}

/** A later step of the attempt that is under way belongs to that attempt. Any other step, and the first of a new plan, begins the next. */
export function beginRun(step: Step, { step: index, action, delayMs = 0, process, epoch }: Beginning): StepRun {
  const { phase, attempt: last, runs } = step.incident;
  const isOfSamePlan = lastRun(step.incident) !== undefined;
  const attempt = isOfSamePlan && phase.kind === 'recovering' && index > phase.step ? last : last + 1;
  const run: StepRun = {
    step: index,
    action,
    attempt,
    delayMs,
    startedAt: step.now,
    ...(process === undefined ? {} : { process }),
    ...(epoch === undefined ? {} : { epoch }),
  };
  change(step, { runs: [...runs, run] });
  const when = delayMs === 0 ? '' : `, in ${delayMs} ms (back-off)`;
  advance(step, { kind: 'recovering', at: step.now, step: index, attempt }, `${action}, attempt ${attempt}${when}`);
  return run;
}

/** Something is done to the subject now. The first such moment counts for the MTTA. */
export function acted(step: Step): void {
  change(step, { moments: { firstAction: step.now } });
}

/** Does nothing when no step is under way. */
export function endRun(step: Step, outcome: StepOutcome, detail: Wording): void {
  const { runs } = step.incident;
  const last = runs.at(-1);
  if (last === undefined || last.outcome !== undefined) return;
  step.endScope('phase');
  const ended = { ...last, endedAt: step.now, outcome, detail: textOf(detail), ...codeAndValues(detail) };
  change(step, { runs: [...runs.slice(0, -1), ended] }, `${last.action} ${outcome}: ${ended.detail}`);
}

// Verification and the end.

/** A check that waits changes its words often. Once a second is enough for the record. */
const WAIT_READING_EVERY_MS = 1000;
/** The checks of a component itself, the strongest proof first. */
const PROOFS: readonly Check[] = ['own', 'probe', 'identity'];

export function verifying(step: Step, boot: Boot, by: Mender): void {
  advance(step, { kind: 'verifying', at: step.now, by, boot }, `verifying boot ${boot.bootId} (pid ${boot.process.pid})`);
}

export function reading(step: Step, check: Check, answer: Answer): void {
  const { readings, attempt } = step.incident;
  const last = readings.at(-1);
  const isRepeated = last !== undefined && last.check === check && last.attempt === attempt && !last.ok;
  if (isRepeated && answer.kind === 'wait' && step.now - last.at < WAIT_READING_EVERY_MS) return;
  const read: Reading = {
    check,
    attempt,
    at: step.now,
    ok: answer.kind === 'good',
    detail: answer.detail,
    ...codeAndValues(answer),
  };
  const moments = read.ok ? momentsProvenBy(step, check) : {};
  change(step, { readings: [...(isRepeated ? readings.slice(0, -1) : readings), read], moments }, `${check}: ${answer.detail}`);
}

/** A component has no replicas to compare: it is whole once this instance has proven itself and all others are well. */
function momentsProvenBy({ view, now }: Step, check: Check): NonNullable<Amendment['moments']> {
  // A running instance of a database proves neither a primary nor a replica.
  if (view.policy.replication !== undefined) return {};
  const checks = view.checks();
  const isProof = checks?.has('redundancy') === false && PROOFS.find((proof) => checks.has(proof)) === check;
  const isWhole = check === 'redundancy' || (isProof && view.peers().every(({ isWell }) => isWell));
  const isServed = check === 'canary' || (check === 'probe' && !view.role.servesStore);
  return { ...(isServed ? { servedAgain: now } : {}), ...(isWhole ? { redundancyRestored: now } : {}) };
}

export function served(step: Step): void {
  change(step, { moments: { servedAgain: step.now } });
  publish(step, 'progress', `${step.subject}: clients are served again after ${step.incident.times.mttm} ms`);
}

const HOW_RESOLVED: Readonly<Record<Mender, string>> = {
  engine: 'resolved',
  operator: 'resolved, repaired by an operator',
  itself: 'resolved, it came back by itself',
};

export function resolve(step: Step): void {
  const { phase, diagnosis } = step.incident;
  assert(phase.kind === 'verifying', 'only what was verified is resolved', () => phase);
  // The next process may have found out more about how the last one ended, for example a torn log.
  const inherited = diagnosis?.facts.processState === 'gone' ? step.view.inherited() : [];
  if (diagnosis !== undefined && inherited.length > 0) {
    const again = diagnose({ ...diagnosis.facts, signals: [...diagnosis.facts.signals, ...inherited] });
    if (again.verdict !== diagnosis.verdict) diagnosed(step, again);
  }
  const { by, boot } = phase;
  close(step, { kind: 'resolved', at: step.now, by, boot }, `${HOW_RESOLVED[by]}: ${describeMoments(step.incident)}`);
}

export function escalate(step: Step, cause: Wording): void {
  // The command that a page or a record advises follows from this text.
  const isRepeatedJob = step.policy.oneShot === true && step.view.hostView(step.state, step.memory).isRepeatedJob === true;
  const advice = 'restraint.job-not-retried';
  const { text, ...coded } = isRepeatedJob && !means(cause, advice) ? joined([cause, say(advice)]) : said(cause);
  close(step, { kind: 'escalated', at: step.now, reason: text, ...coded }, `escalated to a human: ${text}`);
}

/** Does nothing when no incident could still change. */
export function expire(step: Step, why: Wording): void {
  if ((step.open ?? step.handedOver) === undefined) return;
  const reason = textOf(why);
  close(step, { kind: 'expired', at: step.now, reason, ...codeAndValues(why) }, `closed without action: ${reason}`);
}

type OwnOpening = Omit<IncidentOpening, 'observers' | 'subject' | 'owner'>;

function open(step: Step, opening: OwnOpening, text: string): void {
  create(step, opening);
  publish(step, 'phase', text);
}

function create(step: Step, opening: OwnOpening): void {
  const { subject, view } = step;
  if (step.handedOver !== undefined) expire(step, say('incident.superseded'));
  const observers = [{ name: view.observer, vote: opening.request === undefined ? 'down' : 'up', at: step.now } as const];
  const patient = { ...opening.patient, endpoint: view.endpoint };
  const id = unusedId(step, lifeOf(patient), opening.onset);
  const incident = openIncident({ ...opening, subject, owner: view.agentId, observers, patient }, id);
  const release = view.releaseOf(opening.request?.action === 'restart' ? 'next' : 'last');
  step.self.incident = release === undefined ? incident : { ...incident, release };
}

/** An incident may have the onset of the one that it supersedes. With the same id, the journal would keep only the closed one. */
function unusedId(step: Step, life: string, onset: number): string {
  const id = incidentId(step.subject, life, onset);
  return step.view.isRecorded(id) ? unusedId(step, life, onset + 1) : id;
}

/** The store's clients tell when its members serve. A component serves if another instance does, or once its probes are good. */
function measureService(step: Step): void {
  // The clients of a database need its primary, so only the incident of a failover knows when they are served.
  if (step.incident.moments.servedAgain !== undefined || step.policy.replication !== undefined) return;
  if (step.view.role.servesStore) step.send({ kind: 'await-service' }, ['incident']);
  else if (step.view.peers().some(({ isWell }) => isWell)) change(step, { moments: { servedAgain: step.now } });
}

function close(step: Step, phase: Phase, text: string): void {
  step.self.isOperatorWaiting &&= phase.kind === 'expired' && phase.code === 'incident.superseded';
  endWork(step);
  advance(step, phase, text);
}

function endWork(step: Step): void {
  step.endScope('phase');
  step.endScope('incident');
}

function advance(step: Step, phase: Phase, text: string): void {
  moveTo(step, phase, `${step.subject}: ${text}`);
}

function moveTo(step: Step, phase: Phase, text: string): void {
  step.endScope('phase');
  step.self.incident = enter(step.incident, phase);
  publish(step, 'phase', text);
}

/** Without a text the change is published with the next one. */
function change(step: Step, amendment: Amendment, text?: string): void {
  step.self.incident = amend(step.incident, amendment);
  if (text !== undefined) publish(step, 'progress', `${step.subject}: ${text}`);
}

function publish(step: Step, what: 'phase' | 'progress', text: Wording): void {
  step.emit({ kind: 'publish', incident: step.incident, change: what, ...said(text) });
}

const lifeOf = ({ boot, process }: Patient): string => boot?.bootId ?? `${process?.pid ?? 0}.${process?.startTime ?? 0}`;
