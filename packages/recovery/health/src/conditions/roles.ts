// Adds the roles of a database to the condition of its component. Running instances are not enough: clients need a primary, and the
// primary needs a successor.

import { joined, type Message, means, type Said, say, textOf, type Wording } from '@reknit/base/codes';
import type { RoleReport } from '@reknit/failover';
import { labelOf, lagBehind, lostByChange } from '@reknit/failover';
import type { Inspection } from '@reknit/model';
import { FRESH_MS, formatBytes } from '@reknit/model';
import { type InstanceRole, type Judgement, STORE_ID } from './condition.js';
import { type HealthEvidence, type HostEvidence, isReporting, nameIfRemote } from './evidence.js';
import { differingSettings, partialArchive } from './setting-differences.js';

/** The reason names this many differences, and the condition's field all of them. */
const DIFFERENCES_SHOWN = 3;

interface Known {
  readonly report: RoleReport;
  readonly host: HostEvidence;
  /** This is absent unless it is fresh. */
  readonly observation: RoleReport['observation'];
}

export function withRoles(base: Judgement, component: string, evidence: HealthEvidence): Judgement {
  const { hosts, isStarting } = evidence;
  const all = hosts.flatMap((host) =>
    (host.report?.replicas ?? [])
      .filter((report) => report.component === component)
      .map((report): Known => {
        const isFresh = isReporting(host) && host.ageMs + report.observedAgoMs <= FRESH_MS;
        return { report, host, observation: isFresh ? report.observation : undefined };
      }),
  );
  const [first] = all;
  if (first === undefined) return withoutRoles(base, component, evidence);
  const epoch = Math.max(...all.map(({ report }) => report.epoch));
  const primary = all.find(
    ({ report, observation }) => report.epoch === epoch && report.term?.serves === true && observation?.role === 'primary',
  );
  // A new agent keeps the lease of a server that admits no connection, and cannot know whether that takes writes.
  const unobserved = all.find(
    ({ host, report }) =>
      isReporting(host) && report.epoch === epoch && report.term && report.problem && report.observation === undefined,
  );
  const declared = (primary ?? all.find(({ host }) => host.isLocal === true) ?? first).report.declared;
  const roles = declared.map((subject) =>
    roleOf(
      subject,
      all.find(({ report }) => report.subject === subject),
      primary ?? unobserved,
    ),
  );
  if (primary !== undefined && primary.observation?.fault === undefined)
    return {
      ...withNotes(withPrimary(base, all, primary, roles), all, primary),
      roles,
      whyNoFailover: whyNoFailoverIn(primary.report),
    };
  // A host that has just booted knows nothing of a primary elsewhere.
  const others = hosts.filter(({ isLocal }) => isLocal !== true);
  const isUninformed = epoch > 0 && declared.length > all.length && others.length > 0 && others.every(isUnheard);
  const start = isStarting !== true ? 'over' : isUninformed ? 'uninformed' : 'under-way';
  return { ...withoutPrimary(base, all, epoch, start, unobserved), roles };
}

/** A process that answers is no evidence that a database takes writes. It may be a replica without a primary. */
function withoutRoles(base: Judgement, component: string, { hosts, isStarting }: HealthEvidence): Judgement {
  const isDatabase = hosts.some(({ report }) => report?.subjects.some((each) => each.component === component && each.isDatabase));
  if (!isDatabase || base.outage) return base;
  return {
    ...base,
    state: 'unknown',
    reason: joined([say('database.roles-unknown'), base.reason]),
    next: base.next ?? `reknit why ${component}`,
    expected: base.state === 'ok' ? isStarting : base.expected,
  };
}

const isUnheard = ({ ageMs }: HostEvidence): boolean => ageMs === undefined;

const whyNoFailoverIn = ({ term }: RoleReport): Said | undefined =>
  term?.whyNoFailover === undefined ? undefined : { text: term.whyNoFailover, ...term.coded?.whyNoFailover };

export const whyNotPromotedIn = ({ whyNotPromoted: text, coded }: RoleReport): Said | undefined =>
  text === undefined ? undefined : { text, ...coded?.whyNotPromoted };

/** Without a fleet an instance is known by its subject alone. */
const hostOf = ({ name, subject }: RoleReport): string | undefined => (name === subject ? undefined : name);
const labelIn = ({ report }: Known): string => labelOf({ subject: report.subject, host: hostOf(report) });

function roleOf(subject: string, known: Known | undefined, primary: Known | undefined): InstanceRole {
  const host = known && hostOf(known.report);
  const named = { subject, ...(host === undefined ? {} : { host }), ...(known?.report.kept && { isKept: true as const }) };
  if (known === primary && known?.observation !== undefined) return { ...named, role: 'primary' };
  const { role = 'unknown', unappliedBytes = 0, replayBlockedBy } = known?.observation ?? {};
  if (known === undefined || role !== 'replica')
    return { ...named, role: role === 'stopped' || role === 'starting' ? role : 'unknown' };
  const { position, replicas = [] } = primary?.observation ?? {};
  const stream = replicas.find(({ name }) => name === known.report.name);
  const isConfirmed = stream !== undefined || (primary !== undefined && primary.observation === undefined);
  const lagBytes =
    position &&
    lagBehind({ position }, stream === undefined ? known.observation?.position : { ...position, offset: stream.offset });
  return {
    ...named,
    role,
    isSynchronous: primary?.report.term?.synchronous.includes(known.report.name) === true,
    isStreaming: isConfirmed && known.observation?.isStreaming === true,
    ...(lagBytes === undefined ? {} : { lagBytes: lagBytes + unappliedBytes }),
    ...(replayBlockedBy === undefined ? {} : { replayBlockedBy }),
  };
}

export const describeRole = (role: InstanceRole): string => textOf(wordsForRole(role));

function wordsForRole({ role, isKept, isSynchronous, isStreaming, lagBytes, replayBlockedBy }: InstanceRole): Wording {
  if (role !== 'replica') return role;
  if (isKept) return say('role.kept');
  const replica = say(isSynchronous === true ? 'role.synchronous' : 'role.replica');
  const lagging = lagBytes === undefined ? replica : say('role.behind', { role: replica, lag: formatBytes(lagBytes) });
  const state = isStreaming === true ? lagging : say('role.not-streaming', { role: replica });
  return replayBlockedBy === undefined ? state : say('role.replay-blocked', { role: state, reason: replayBlockedBy });
}

const inspectionsOf = (all: readonly Known[]): readonly (Inspection & { readonly label: string })[] =>
  all.flatMap(
    (known) => (known.observation && known.report.inspection && { ...known.report.inspection, label: labelIn(known) }) ?? [],
  );

/** A problem that several instances have is named once. */
function findingsOf(all: readonly Known[], kind: 'problems' | 'notes' = 'problems'): readonly string[] {
  const inspections = inspectionsOf(all);
  return [...new Set(inspections.flatMap((each) => each[kind] ?? []))].map((text) => {
    const labels = inspections.filter((each) => each[kind]?.includes(text)).map(({ label }) => label);
    return `${labels.join(', ')}: ${text}`;
  });
}

/** These may be intended, or are part of each rollout or upgrade, so they change no state. */
function withNotes(judgement: Judgement, all: readonly Known[], { report }: Known): Judgement {
  const differences = differingSettings(inspectionsOf(all));
  const own = report.declared.length > 1 ? report.inspection : undefined;
  const data = own?.unreplicated ?? [];
  const more = differences.length - DIFFERENCES_SHOWN;
  const notes = findingsOf(all, 'notes');
  const texts = [
    ...notes,
    ...differences.slice(0, DIFFERENCES_SHOWN),
    ...(more > 0 ? [say('database.more-differences', { count: more })] : []),
    ...(data.length === 0 ? [] : [say('database.unreplicated', { data: data.join(', and ') })]),
  ];
  const unreplicated = lostByChange(own, inspectionsOf(all));
  return { ...judgement, reason: joined([judgement.reason, ...texts]), differences, unreplicated, notes };
}

function withPrimary(base: Judgement, all: readonly Known[], primary: Known, roles: readonly InstanceRole[]): Judgement {
  const { term, component, problem = '', coded } = primary.report;
  const whyNoFailover = whyNoFailoverIn(primary.report);
  const { isVerified = false, refusesWrites = false } = term ?? {};
  const kept = all.filter(({ report, host }) => isReporting(host) && report.kept !== undefined);
  const ill = [primary, ...kept, ...all].find(({ report, host }) => isReporting(host) && report.problem !== undefined);
  const told = `${base.reason.text} ${term?.whyNoFailover}`;
  const idle = roles.filter(({ role, isStreaming, isKept }) => role !== 'primary' && !isKept && isStreaming !== true);
  const describeIdle = (each: InstanceRole): Message =>
    say(each.role === 'unknown' ? 'database.replica-unobserved' : 'database.replica-idle', { name: labelOf(each) });
  // Clients that are connected, or have the right password, may still write.
  const isShutOut = means({ text: problem, ...coded?.problem }, 'error.password-refused', 'error.too-many-clients');
  const refusal = isShutOut ? say('database.shut-out') : say('database.no-writes');
  const problems = [
    ...(isVerified ? [] : [refusesWrites ? refusal : say('database.unverified')]),
    ...(whyNoFailover === undefined ? [] : [say('database.no-failover', { reason: whyNoFailover })]),
    ...[...new Set([ill ?? [], kept].flat())].flatMap((each) =>
      told.includes(each.report.problem ?? '') ? [] : [`${labelIn(each)}: ${each.report.problem}`],
    ),
    ...(base.state === 'ok' ? idle.map(describeIdle) : [base.reason]),
    ...findingsOf(all),
    ...partialArchive(inspectionsOf(all)),
  ];
  const lead = say('database.primary', { name: labelIn(primary) });
  const replicas = roles
    .filter(({ role }) => role !== 'primary')
    .map((role) => say('instance.named', { name: labelOf(role), reason: wordsForRole(role) }));
  if (problems.length === 0) return { ...base, reason: say('database.ok', { reason: joined([lead, ...replicas]) }) };
  const code = refusesWrites ? 'database.refuses-writes' : 'database.degraded';
  const reason = say(kept.length > 0 ? 'database.kept-copy' : code, { reason: joined([lead, ...problems]) });
  if (kept.length > 0)
    return { state: 'degraded', reason, refusesWrites, evidenceAt: base.evidenceAt, next: `reknit copies ${component}` };
  if (base.state !== 'ok') return { ...base, reason, refusesWrites, expected: base.expected === true && !refusesWrites };
  const isRestrained = means(whyNoFailover, 'failover.restrained');
  return {
    ...{ state: 'degraded', reason, refusesWrites, evidenceAt: base.evidenceAt },
    next: ill === undefined ? `reknit why ${component}` : `reknit logs ${ill.report.subject}`,
    nextOn: ill && nameIfRemote(ill.host),
    expected: problems.length === 1 && isRestrained,
    causedBy: means(whyNoFailover, 'failover.no-store') ? STORE_ID : undefined,
  };
}

function withoutPrimary(
  base: Judgement,
  all: readonly Known[],
  epoch: number,
  start: 'uninformed' | 'under-way' | 'over',
  unobserved?: Known,
): Judgement {
  const reporting = all.filter(({ host }) => isReporting(host));
  const silent =
    unobserved ??
    all.find(({ report, observation }) => report.epoch === epoch && report.term?.serves === true && observation === undefined);
  const asking = reporting.find(({ report }) => means(whyNotPromotedIn(report), 'promotion.needs-approval'));
  const reasonOf = ({ report }: Known): string | undefined => report.problem ?? report.activity ?? report.whyNotPromoted;
  const telling = reporting.filter((known) => reasonOf(known) !== undefined);
  const reasons = [...new Set(telling.map(reasonOf))].map((text) => {
    const alike = telling.filter((known) => reasonOf(known) === text);
    const { report } = alike[0]!;
    return say('instance.named', {
      name: alike.map(labelIn),
      reason: report.problem ?? report.activity ?? whyNotPromotedIn(report),
    });
  });
  // Only its supervisor knows why an instance that has data does not run.
  const isTold =
    telling.length >= reporting.length &&
    !reporting.some(
      ({ observation, report }) =>
        observation?.role === 'stopped' && observation.data === 'present' && report.problem === undefined,
    );
  const silence = unobserved === undefined ? 'database.primary-silent' : 'database.primary-unobserved';
  const absence = start === 'uninformed' ? 'database.others-unheard' : 'database.no-primary';
  const lead = silent === undefined ? say(absence) : say(silence, { name: labelIn(silent) });
  const isBeginning = start !== 'over' && epoch <= 1 && reporting.every(({ report }) => report.problem === undefined);
  const held = reporting.find(({ report }) => report.restraint?.next !== undefined);
  const advising = reporting.find(({ report }) => report.advice !== undefined);
  const { text: choices = [], next = 'reknit incidents' } = advising?.report.advice ?? {};
  const waiting = advising ?? asking;
  const advice =
    waiting !== undefined
      ? { next, nextOn: nameIfRemote(waiting.host) }
      : held !== undefined
        ? { next: held.report.restraint?.next, nextOn: nameIfRemote(held.host) }
        : { next: base.next ?? `reknit why ${all[0]?.report.component}` };
  return {
    ...base,
    state: silent === undefined && start !== 'uninformed' ? 'down' : 'unknown',
    reason: joined([lead, ...reasons, ...(base.state === 'ok' || isTold ? [] : [base.reason]), ...[choices].flat()]),
    ...advice,
    outage: true,
    // A stop of one replica does not excuse the loss of the primary.
    expected:
      (base.expected === true && base.outage === true) || (isBeginning && (base.state === 'ok' || base.expected === true)),
  };
}
