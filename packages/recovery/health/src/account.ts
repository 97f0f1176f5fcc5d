// Derives the current account of a failure from what is stored about it. `status`, `why`, the pages and the dashboard only word the
// result. It reads codes and values, and never a sentence. Pure.
//
// A finding outlives the outage that it describes: the error stays in the caller's log, and a trace is remembered. So one that calls
// a callee down holds only while that callee's own condition agrees.
import type { Millis } from '@reknit/base';
import { type Coded, codeAndValues, joined, render, type Said, say } from '@reknit/base/codes';
import { explanationOf, joinFacts } from '@reknit/diagnosis';
import type { BaseFact, ChainLink, RootCause } from '@reknit/model';
import { causeChain, conditionsNamed, type HealthCondition } from './conditions/condition.js';

export interface Account {
  readonly rootCause?: RootCause;
  readonly facts?: readonly BaseFact[];
}

/** An incident, a condition, a page and an examination all have this form. */
export interface Recorded {
  readonly rootCause?: RootCause | undefined;
  readonly tracedCause?: RootCause | undefined;
  readonly facts?: readonly BaseFact[] | undefined;
}

/** Hosts report every second. An older report may be the last one of a host that is gone. */
const FRESH_MS: Millis = 2000;
const OF_OUTAGE: ReadonlySet<unknown> = new Set(['evidence.none-runs', 'evidence.none-passes']);

/** @param all the present conditions. Without them the account is that of the time of the findings. */
export function accountOf({ rootCause, tracedCause, facts }: Recorded, all: readonly HealthCondition[] = []): Account {
  const cause = tracedCause ?? rootCause;
  return { ...(cause && { rootCause: withStartOfStopped(causeAsOfNow(cause, all), all) }), ...(facts?.length && { facts }) };
}

/** A page about a condition has the deepest cause along its dependencies, and the facts of both ends. */
export function accountAlong(lead: HealthCondition, all: readonly HealthCondition[]): Account {
  const chain = causeChain(lead, all);
  // A component that serves, and makes its callers fail, shows nothing itself.
  const callers = all.filter(({ causedBy }) => causedBy === lead.id);
  const own = chain.findLast(({ rootCause }) => rootCause !== undefined)?.rootCause;
  const witness = own === undefined && lead.code === 'component.fails-callers' ? witnessAmong(callers, lead) : undefined;
  const ends = [...(lead.facts === undefined ? callers : []), ...(witness ? [witness] : []), ...chain.slice(1)];
  const root = ends.findLast(({ facts }) => facts !== undefined);
  const cause = witness === undefined ? own : causeSeenBy(witness);
  const behind = root?.facts?.map((each): BaseFact => ({ ...each, isElsewhere: true }));
  return accountOf({
    rootCause: withChain(cause, lead, all),
    facts: withCallersChanges(joinFacts(lead.facts, behind), lead, all),
  });
}

/** Returns the caller that knows best what is wrong with this callee. */
function witnessAmong(callers: readonly HealthCondition[], callee: HealthCondition): HealthCondition | undefined {
  const blaming = callers.filter(({ rootCause }) => rootCause?.blamed?.name === callee.name);
  return blaming.find(({ rootCause }) => rootCause?.confidence === 'confirmed') ?? blaming[0];
}

/** A finding speaks of its program as "it", so on the page of another it needs a name. That of a chain has one. */
function causeSeenBy({ name, rootCause: cause }: HealthCondition): RootCause | undefined {
  if (cause === undefined || cause.code === 'cause.chain') return cause;
  const summary = say('cause.chain', { instance: name, cause: { text: cause.summary, ...codeAndValues(cause) } });
  return { ...cause, ...explanationOf({ summary, nextStep: { text: cause.nextStep, ...cause.coded?.nextStep } }) };
}

/** The page about a condition replaces those about all that it breaks, so it tells what has changed there too. */
export function withCallersChanges(
  facts: readonly BaseFact[] | undefined,
  condition: HealthCondition | undefined,
  all: readonly HealthCondition[],
): readonly BaseFact[] {
  const isBroken = (each: HealthCondition): boolean => each !== condition && causeChain(each, all).includes(condition!);
  const changes = all
    .filter((each) => each.facts !== undefined && isBroken(each))
    .flatMap((each) => each.facts!.filter(({ kind }) => kind === 'change'));
  return changes.reduce((known, change) => joinFacts(known, [{ ...change, isElsewhere: true }]), facts ?? []);
}

/** Adds the longest chain that leads through the condition, so that a page about any link shows the way from the symptom. */
export function withChain(
  cause: RootCause | undefined,
  condition: HealthCondition | undefined,
  all: readonly HealthCondition[],
): RootCause | undefined {
  if (cause === undefined || condition?.kind !== 'component') return cause;
  const [chain] = all
    .map(({ rootCause }) => (rootCause?.name === cause.name && rootCause.chain) || [])
    .filter((links) => links.some(({ component }) => component === condition.name))
    .sort((a, b) => b.length - a.length);
  return chain === undefined ? cause : { ...cause, chain };
}

/** True if the cause calls a callee down that serves. */
export const isRefuted = (cause: RootCause, all: readonly HealthCondition[]): boolean => servingCallee(cause, all) !== undefined;

const partOf = ({ values }: Coded, name: string): Coded => (values?.[name] ?? {}) as Coded;
const isAboutItself = ({ code }: Coded): boolean => code === 'cause.chain.absent' || code === 'cause.chain.failing';

/** Returns the component or instance that a finding calls down, if that serves. */
function servingCallee(finding: Coded, all: readonly HealthCondition[]): string | undefined {
  const { code, values } = finding;
  const inner = partOf(finding, 'cause');
  if (inner.code !== undefined && !isAboutItself(inner)) return servingCallee(inner, all);
  // On a single machine an instance is named without its host.
  const instance = isAboutItself(inner) ? (partOf(finding, 'instance').values?.subject ?? values?.instance) : undefined;
  const service = code === 'cause.dependency-down.unreachable' ? partOf(finding, 'service').values?.name : instance;
  const name = code === 'cause.dependency-down' ? values?.name : service;
  return typeof name === 'string' && serves(name, all) ? name : undefined;
}

/** While its component is degraded, a single instance may well be down. */
function serves(name: string, all: readonly HealthCondition[]): boolean {
  const now = Math.max(...all.map(({ evidenceAt }) => evidenceAt ?? 0));
  return conditionsNamed(all, name).some(
    (each) =>
      each.kind === 'component' &&
      now - (each.evidenceAt ?? 0) <= FRESH_MS &&
      (each.state === 'ok' || each.code === 'component.fails-callers' || (each.state === 'degraded' && each.name === name)),
  );
}

/** What remains of a refuted finding is that the calls have failed. Whom it blames stays, so no page changes its time or scope. */
function causeAsOfNow(cause: RootCause, all: readonly HealthCondition[]): RootCause {
  const name = servingCallee(cause, all);
  const clauses = (cause.values?.more ?? []) as readonly (Coded | string)[];
  const standing = clauses.filter((each) => typeof each === 'string' || servingCallee(each, all) === undefined);
  const current = { ...cause, ...(cause.chain && { chain: cause.chain.map((link) => linkAsOfNow(link, all)) }) };
  if (name === undefined && standing.length === clauses.length) return current;
  const { more: _, ...values } = cause.values ?? {};
  const lead = name === undefined ? worded({ ...codeAndValues(cause), values }) : say('cause.dependency-down.serves', { name });
  const summary = joined([lead, ...standing.map(worded)]);
  const isAboutOutage = name !== undefined && cause.name === 'dependency-down' && cause.change === undefined;
  const nextStep = isAboutOutage
    ? say('fix.dependency-down.serves', { name })
    : { text: cause.nextStep, ...cause.coded?.nextStep };
  return {
    ...current,
    ...explanationOf({ summary, nextStep }),
    ...(isAboutOutage && { confidence: 'likely' }),
    ...(name !== undefined && { evidence: cause.evidence.filter(({ code }) => !OF_OUTAGE.has(code)) }),
  };
}

/** A callee that was stopped on request needs no repair. Its condition has the command that starts it. */
function withStartOfStopped(cause: RootCause, all: readonly HealthCondition[]): RootCause {
  const { name, change, chain, blamed } = cause;
  const root = chain?.at(-1)?.component ?? (blamed?.kind === 'component' ? blamed.name : undefined);
  const stopped = all.find((each) => each.kind === 'component' && each.name === root && each.isStopped);
  if (name !== 'dependency-down' || change !== undefined || !stopped?.next) return cause;
  const step = say('fix.chain.start', { command: stopped.next });
  const instance = stopped.nextOn && say('instance.on-host', { subject: stopped.name, host: stopped.nextOn });
  const nextStep = instance ? say('fix.chain.there', { instance, step }) : step;
  return { ...cause, ...explanationOf({ summary: { text: cause.summary, ...codeAndValues(cause) }, nextStep }) };
}

const worded = (part: Coded | string): Said =>
  typeof part === 'string' ? { text: part } : { ...part, text: render(part) ?? '…' };

function linkAsOfNow(link: ChainLink, all: readonly HealthCondition[]): ChainLink {
  if (isAboutItself(link) && serves(link.subject, all)) return { ...link, ...say('term.link-passing') };
  const name = servingCallee(link, all);
  return name === undefined ? link : { ...link, ...say('cause.dependency-down.serves', { name }) };
}
