// Words every page. It is read on a phone, at night, by somebody who has not read the manual:
//
//   shop is down: db-1 on c: the disk of /var/lib/postgresql is full (confirmed)
//   since    09:14:03 UTC (40 s ago); orders is down too
//   log      db-1: could not extend file "base/5/2619": No space left on device
//   Reknit   a restart would not remove the cause, so it is left running
//   to fix   free space on /var/lib/postgresql
//   more     reknit why shop  (on a)
//
// Each fact stands once, and `why` has what does not fit. The formats of the channels only escape this text. Pure.
import { isoTime, type Millis } from '@reknit/base';
import { type Coded, codeAndValues, means } from '@reknit/base/codes';
import { bareMessageIn, messageIn } from '@reknit/diagnosis';
import type { RootCause } from '@reknit/model';
import { describeAge, describeChoice, isAboutCondition, namesIn } from '@reknit/model';
import {
  type ConditionKind,
  describeState,
  type HealthCondition,
  isIdOfMachine,
  isOfMachine,
  nounOf,
  reasonIn,
} from '../conditions/condition.js';
import { BEHIND_PROXY, type Clause, clausesOf, named, shortTextOf, withRole } from './wording/clauses.js';
import {
  describeError,
  describeOtherFacts,
  describeProbe,
  describeUnchecked,
  quotedErrors,
  restsOnCeasedError,
} from './wording/facts.js';
import { type HeadlineParts, headlineOf, nameOfChange } from './wording/headline.js';
import { holdOf } from './wording/holds.js';
import { fitting, laidOut, QUOTE_MAX, ROW_MAX, type Row, withRow } from './wording/layout.js';
import { stepOf } from './wording/step.js';
import { backupProblemOf, type PageContent, partsOfLoss, restartsIn, type Story, storyOf } from './wording/story.js';
import { JOB_STATES } from './wording/terms.js';

export type { PageContent };

/** These say only that an instance is at fault, and the cause says more. */
const SAID_BY_CAUSE: ReadonlySet<unknown> = new Set(['component.fails-callers', 'fault.unhealthy', 'finding.caller-fails']);

const UNNAMED: ReadonlySet<unknown> = new Set(['term.some-dependency', 'term.some-server', 'term.dependency-at']);

const timeOf = (at: number): string => `${isoTime(at).slice(11, 19)} UTC`;

export function wordPage(content: PageContent): string {
  return content.kind === 'end' ? wordEnd(content) : wordProblem(storyOf(content));
}

/** The ages in a page count from the moment at which it was written, so a page that has waited says how old it is. */
export const wordLatePage = (text: string, age: Millis): string =>
  withRow(text, 'since', (since) => {
    const [time = '', ...others] = since.split('; ');
    return [time.replace(/ \(.*\)$/, ''), `this page was written ${describeAge(age)} ago`, ...others].join('; ');
  });

function wordProblem(story: Story): string {
  const { kind, at, rootCause, clauses, lastWords } = story;
  const { told, further, isQuoted, ...parts } = rootOf(story);
  const asks = kind === 'approval' ? '; a plan waits for an approval' : '';
  const state = stateOf(story);
  const headline = headlineOf({
    ...parts,
    state: story.isCorrection ? `correction: ${state}` : state,
    ending: `${parts.ending ?? ''}${asks}`,
  });
  const step = stepOf(story);
  const errors = quotedErrors(story, at).map((each) => describeError(each, story, at, `${headline.text}\n${step}`));
  const logged = withRole(clauses, 'log').map(({ values, text }) => `${values?.line ?? text}`);
  const lastLine = messageIn(lastWords ?? logged[0] ?? '');
  const probe = describeProbe(story, at);
  const { differs, waiting, system, change } = describeOtherFacts(story, at);
  const isOfProbe = told?.code === 'instance.probe-fails';
  const isProbeTold = isOfProbe && headline.whole === undefined;
  // What the first line has only summed up stands whole in one row.
  const hasOwnRow = (isOfProbe && probe !== undefined) || (isQuoted === true && errors.length > 0);
  // With a cause, the rows of the facts say how a service that is down fails.
  const isRepeated = ({ code, names }: Clause): boolean =>
    (code === 'instance.probe-fails' && probe !== undefined && (names.length === 0 || story.lead?.outage === true)) ||
    (rootCause !== undefined && SAID_BY_CAUSE.has(code));
  const findings = withRole(clauses, 'finding').filter((each) => each !== told && !isRepeated(each));
  const chain = rootCause?.chain ?? [];
  const status: Row = ['status', fitting([...findings, ...withRole(clauses, 'background')].map(named), QUOTE_MAX)];
  const probeRow: Row = ['probe', isProbeTold && !probe?.hasBody ? undefined : probe?.text];
  return laidOut(headline.text, [
    ['to fix', step],
    ['more', moreOf(story)],
    ['since', sinceOf(story)],
    ['cause', fitting([hasOwnRow ? undefined : headline.whole, ...further], QUOTE_MAX)],
    ...planOf(story),
    ['log', errors[0] ?? (headline.text.includes(lastLine) ? undefined : lastLine)],
    ['differs', differs],
    ['change', change],
    ['Reknit', handlingOf(story, told)],
    ['waiting', waiting],
    ...(probe?.hasBody ? [probeRow] : []),
    ['chain', chain.length > 2 ? namesIn(chain).join(' → ') : undefined],
    ['log', errors[1]],
    ...(rootCause === undefined ? [status] : []),
    ['system', system],
    ...(probe?.hasBody ? [] : [probeRow]),
    ...(rootCause === undefined ? [] : [status]),
  ]);
}

/** A page without its condition has only the id. */
function nounIn({ lead, subject }: PageContent): string {
  const [kind, name] = subject.split(/\/(.*)/);
  if (lead !== undefined) return nounOf(lead);
  if (subject === 'store' || subject === 'backup') return nounOf({ kind: subject, name: subject });
  return name === undefined || kind === 'copy' ? (name ?? subject) : nounOf({ kind: kind as ConditionKind, name });
}

function stateOf(story: Story): string | undefined {
  const { kind, lead, outage } = story;
  if (kind === 'notice' && story.reason !== undefined) return undefined;
  if (lead === undefined || lead.state === 'ok') return `${nounIn(story)} ${outage ? 'is down' : 'needs attention'}`;
  if (lead.kind === 'backup' && lead.state !== 'unknown') return `${nounOf(lead)} is failing`;
  const [, ofJob] = JOB_STATES.find(([codes]) => means(reasonIn(lead), ...codes)) ?? [];
  return ofJob === undefined ? describeState(lead) : `the job ${lead.name} ${ofJob}`;
}

interface Root extends Omit<HeadlineParts, 'state'> {
  /** The clause that the first line has taken. */
  readonly told?: Clause | undefined;
  /** The other clauses of the cause. */
  readonly further: readonly string[];
  /** The root is an error, which the row `log` quotes. */
  readonly isQuoted?: true;
}

function rootOf(story: Story): Root {
  const { rootCause, origin, clauses } = story;
  if (origin?.loss !== undefined) return { root: { text: describeState(origin) }, further: [] };
  if (rootCause !== undefined) return rootOfCause(rootCause, story);
  const [told] = [...withRole(clauses, 'finding'), ...withRole(clauses, 'handling'), ...withRole(clauses, 'count')];
  const names = told?.names.filter((name) => origin === undefined || name !== nounOf(origin)) ?? [];
  const owners = [...(origin === undefined ? [] : [describeState(origin)]), ...(names.length === 0 ? [] : [names.join(', ')])];
  return {
    told,
    root: told ?? (origin && { text: describeState(origin) }),
    owner: told && owners.map((each) => `${each}: `).join(''),
    summary: backupProblemOf(story)?.summary,
    lastResort: story.kind === 'notice' ? `${nounIn(story)} needs attention` : undefined,
    further: [],
  };
}

function rootOfCause(cause: RootCause, story: Story): Root {
  const [lead, ...others] = clausesOf({ text: cause.summary, ...codeAndValues(cause) });
  const first = lead && withNamedService(withNamedApplication(lead, cause), cause);
  const { names = [], code = cause.code, values } = first ?? {};
  const isNamed = Object.values(values ?? {}).includes(cause.chain?.at(-1)?.subject ?? '');
  const owners = isNamed ? [] : names.length === 0 && story.origin !== undefined ? [story.origin.name] : names;
  const isUnknown = code === 'cause.new-error.unknown' || code === 'cause.chain.unexamined';
  const change = cause.change && nameOfChange(cause.change);
  const common = {
    owner: owners.length === 0 ? '' : `${owners.join(', ')}: `,
    aside: change && `, after ${change}`,
    ending: isUnknown ? '' : ` (${cause.confidence})`,
    lastResort: shortestFormOf(cause, owners[0]),
    further: others.filter((each) => each.code !== 'cause.recent-change.since').map(named),
  };
  if (code === 'cause.recent-change' && change !== undefined)
    return { ...common, aside: '', root: { text: `it has been failing since ${change}` } };
  const isError = cause.name === 'new-error' && code !== 'cause.refuses-callers';
  return { ...common, ...(isError && first !== undefined ? rootOfError(first, story) : { root: first }) };
}

function shortestFormOf({ name, chain = [] }: RootCause, owner: string | undefined): string {
  const end = namesIn(chain).at(-1) ?? owner;
  return `${name.replaceAll('-', ' ')}${end === undefined ? '' : `, traced to ${end}`}`;
}

function rootOfError(clause: Clause, story: Story): Pick<Root, 'root' | 'summary' | 'excerpt' | 'isQuoted'> {
  const { code, values } = clause;
  const summary = 'it logs a new error';
  // The values of a very long cause are lost, and the row `log` may quote an error that has taken the place of this one.
  const isLost = values === undefined && code !== undefined && quotedErrors(story).length > 0;
  if (isLost || (values?.error !== undefined && restsOnCeasedError(story, story.at))) return { root: { text: summary } };
  const common = { summary, isQuoted: true } as const;
  if (values?.error === undefined || code === 'cause.new-error.after-restart') return { ...common, root: clause };
  const error = `${values.error}`;
  if (code === 'cause.new-error.repeated') return { ...common, root: clause, excerpt: { words: error } };
  if (code === 'cause.new-error.rejected')
    return {
      ...common,
      root: clause,
      excerpt: { lead: shortTextOf({ code, values: { ...values, error: '' } })?.trim(), words: error },
    };
  const [line] = quotedErrors(story, story.at)[0]?.quote ?? [];
  const excerpt = line === undefined ? undefined : { words: bareMessageIn(line) };
  return { ...common, root: { text: `a new error: ${error}` }, excerpt };
}

/** The chain knows which instance stands behind the proxy that has relayed an error. */
function withNamedApplication(clause: Clause, { chain = [] }: RootCause): Clause {
  const proxy = chain.findIndex(({ code }) => code === 'cause.relayed');
  const application = proxy < 0 ? undefined : namesIn(chain)[proxy + 1];
  return application !== undefined && clause.names[0] === BEHIND_PROXY ? { ...clause, names: [application] } : clause;
}

/** A caller knows its callee at most by an address, but the chain has found out which instance that is. */
function withNamedService(clause: Clause, { chain = [] }: RootCause): Clause {
  const { code, values } = clause;
  const { code: known } = (values?.service ?? {}) as Coded;
  const service = namesIn(chain).at(-1);
  if (service === undefined || !UNNAMED.has(known)) return clause;
  // The chain may end at the caller, whose callee is not supervised.
  if (chain.at(-1)?.code === code) return clause;
  if (clause.names.length > 0 && clause.names[0]!.split(' ')[0] === chain.at(-1)?.subject) return clause;
  const renamed = { code, values: { ...values, service } };
  return { ...clause, ...renamed, text: shortTextOf(renamed) ?? clause.text, names: [] };
}

function sinceOf({ at, since, lead, origin, effects = [], clauses, kind, rootCause }: Story): string | undefined {
  if (kind === 'notice') return undefined;
  // A callee that is back still counts as degraded until its callers have been examined again, so that they keep one page.
  const isBack = ({ code, name }: HealthCondition): boolean =>
    code === 'component.fails-callers' && rootCause?.code === 'cause.dependency-down.serves' && rootCause.blamed?.name === name;
  const others = effects.filter((each) => each !== origin && each !== lead && each.state !== 'ok' && !isBack(each));
  const alike = [...Map.groupBy(others, ({ state }) => state)].map(([state, all]) => {
    const nouns = all.map(nounOf);
    const listed = nouns.length > 4 ? `${nouns.slice(0, 3).join(', ')} and ${nouns.length - 3} more` : nouns.join(', ');
    if (lead !== undefined && isOfMachine(lead)) return `the same holds for ${listed}`;
    return `${listed} ${nouns.length === 1 ? 'is' : 'are'} ${state === 'unknown' ? 'in an unknown state' : state}${state === lead?.state ? ' too' : ''}`;
  });
  const count = lead?.state === 'degraded' && origin?.kind !== 'component' ? withRole(clauses, 'count')[0]?.text : undefined;
  const time = since === undefined ? `${timeOf(at)} or earlier` : `${timeOf(since)} (${describeAge(at - since)} ago)`;
  return fitting([time, ...alike, count], QUOTE_MAX);
}

function handlingOf(story: Story, told: Clause | undefined): string | undefined {
  const { clauses, incident, lostHosts, kind } = story;
  const restarts = restartsIn(story);
  const repairs = clausesOf(...lostHosts.flatMap((host) => [...partsOfLoss(host, 'done'), ...partsOfLoss(host, 'underWay')]));
  // The first line asks for the approval.
  const held = withRole(clauses, 'handling').filter(
    (each) => each !== told && (kind !== 'approval' || each.code !== 'restraint.approval'),
  );
  const done =
    restarts === 0 ? undefined : `has restarted ${incident?.subject} ${['once', 'twice'][restarts - 1] ?? `${restarts} times`}`;
  return fitting([done, holdOf(story)?.text, ...[...held, ...repairs].map(named), describeUnchecked(story)], QUOTE_MAX);
}

function planOf({ kind, incident, at }: Story): readonly Row[] {
  const plan = kind === 'approval' ? incident?.plan : undefined;
  if (plan === undefined) return [];
  const steps = plan.steps.filter(({ skipped, action }) => skipped === undefined && action !== 'page');
  const others = plan.choices?.slice(1).map((choice) => describeChoice({ ...choice, command: undefined }, at)) ?? [];
  const choices = fitting(others, ROW_MAX, '; or ');
  return [
    ['plan', fitting(steps.map((step) => shortTextOf(step) ?? step.text))],
    ['at risk', plan.expectedLoss],
    ['choices', choices && `besides the step below: ${choices}`],
  ];
}

function moreOf({ kind, lead, subject, next, host }: PageContent): string {
  const target = lead === undefined ? subject.replace('component/', '') : lead.kind === 'component' ? lead.name : lead.id;
  const command = kind === 'notice' && next !== undefined ? next : kind === 'end' ? 'reknit incidents' : `reknit why ${target}`;
  return host === undefined ? command : `${command}  (on ${host})`;
}

const nounOfWellJob = ({ lead }: PageContent): string | undefined =>
  lead !== undefined && means(reasonIn(lead), 'job.waits', 'job.runs') ? `the job ${lead.name}` : undefined;

function wordEnd(content: PageContent): string {
  const { at, since, lead, subject, incident, conditions, effects = [] } = content;
  const outage = content.outage === true && lead?.outage !== true;
  const isInstance = incident !== undefined && !isAboutCondition(incident) && lead?.kind === 'component' && !outage;
  const isUndeclared = lead === undefined && conditions !== undefined && (subject.includes('/') || subject === 'store');
  const noun = nounOfWellJob(content) ?? (isInstance ? subject : nounIn(content));
  const recovery =
    lead?.code === 'component.unprobed'
      ? `is ${lead.reason}`
      : outage || lead?.code === 'component.serving'
        ? 'serves again'
        : 'is healthy again';
  const rest = lead !== undefined && lead.state !== 'ok' && outage ? lead : undefined;
  const story = storyOf({
    ...content,
    lead: rest,
    rootCause: undefined,
    reason: undefined,
    next: undefined,
    incident: undefined,
    effects,
  });
  const remains = [...withRole(story.clauses, 'count'), ...withRole(story.clauses, 'finding')];
  const gone = isIdOfMachine(subject) ? 'no longer needs attention' : 'is no longer declared';
  const state = isUndeclared ? gone : `${recovery}${rest === undefined ? '' : `, but is ${rest.state}`}`;
  return laidOut(`resolved: ${noun} ${state}`, [
    ['ended', `${timeOf(at)}${since === undefined ? '' : `, after ${describeAge(at - since)}`}`],
    ['status', fitting(remains.map(named), QUOTE_MAX)],
    ['Reknit', handlingOf(story, undefined)],
    ['to fix', story.clauses.length === 0 ? 'nothing' : stepOf(story)],
    ['more', moreOf(rest === undefined ? content : { ...content, kind: 'problem' })],
  ]);
}
