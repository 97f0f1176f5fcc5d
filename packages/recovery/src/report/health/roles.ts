// Adds the roles of a database to the condition of its component. Running instances are not enough: clients need a primary, and the
// primary needs a successor.
import type { RoleReport } from '../../databases/replication/contract.js';
import { lagBehind } from '../../databases/replication/record.js';
import { labelOf } from '../../databases/replication/step.js';
import { formatBytes } from '../../model/format.js';
import { FRESH_MS } from '../../model/freshness.js';
import type { Inspection } from '../../model/replication-driver.js';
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

export function withRoles(base: Judgement, component: string, { hosts, isStarting }: HealthEvidence): Judgement {
  const all = hosts.flatMap((host) =>
    (host.report?.replicas ?? [])
      .filter((report) => report.component === component)
      .map((report): Known => {
        const isFresh = isReporting(host) && host.ageMs + report.observedAgoMs <= FRESH_MS;
        return { report, host, observation: isFresh ? report.observation : undefined };
      }),
  );
  const [first] = all;
  if (first === undefined) return base;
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
      whyNoFailover: primary.report.term?.whyNoFailover,
    };
  return { ...withoutPrimary(base, all, epoch, isStarting === true, unobserved), roles };
}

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

export function describeRole({ role, isKept, isSynchronous, isStreaming, lagBytes, replayBlockedBy }: InstanceRole): string {
  if (role !== 'replica') return role;
  if (isKept) return 'kept copy, detached';
  const state = isStreaming !== true ? ', not streaming' : lagBytes === undefined ? '' : `, ${formatBytes(lagBytes)} behind`;
  const blocked = replayBlockedBy === undefined ? '' : `, its replay is blocked (${replayBlockedBy})`;
  return `${isSynchronous === true ? 'synchronous ' : ''}replica${state}${blocked}`;
}

const inspectionsOf = (all: readonly Known[]): readonly (Inspection & { readonly label: string })[] =>
  all.flatMap(
    (known) => (known.observation && known.report.inspection && { ...known.report.inspection, label: labelIn(known) }) ?? [],
  );

/** A problem that several instances have is named once. */
function findingsOf(all: readonly Known[]): readonly string[] {
  const inspections = inspectionsOf(all);
  return [...new Set(inspections.flatMap(({ problems }) => problems))].map((text) => {
    const labels = inspections.filter(({ problems }) => problems.includes(text)).map(({ label }) => label);
    return `${labels.join(', ')}: ${text}`;
  });
}

/** Both may be intended, and settings differ during each rollout, so they change no state. */
function withNotes(judgement: Judgement, all: readonly Known[], { report }: Known): Judgement {
  const differences = differingSettings(inspectionsOf(all));
  const unreplicated = report.declared.length > 1 ? (report.inspection?.unreplicated ?? []) : [];
  const more = differences.length - DIFFERENCES_SHOWN;
  const notes = [
    ...differences.slice(0, DIFFERENCES_SHOWN),
    ...(more > 0 ? [`status --json lists ${more} more of such differences`] : []),
    ...(unreplicated.length === 0 ? [] : [`a change of primary would lose ${unreplicated.join(', and ')}`]),
  ];
  return { ...judgement, reason: [judgement.reason, ...notes].join('; '), differences, unreplicated };
}

function withPrimary(base: Judgement, all: readonly Known[], primary: Known, roles: readonly InstanceRole[]): Judgement {
  const { term, restraint, component } = primary.report;
  const { isVerified = false, refusesWrites = false } = term ?? {};
  const kept = all.filter(({ report, host }) => isReporting(host) && report.kept !== undefined);
  const ill = [primary, ...kept, ...all].find(({ report, host }) => isReporting(host) && report.problem !== undefined);
  const told = `${base.reason} ${term?.whyNoFailover}`;
  const idle = roles.filter(({ role, isStreaming, isKept }) => role !== 'primary' && !isKept && isStreaming !== true);
  const describeIdle = (each: InstanceRole): string =>
    `${labelOf(each)} ${each.role === 'unknown' ? 'cannot be observed' : 'does not stream from it'}`;
  // Clients that are connected, or have the right password, may still write.
  const isShutOut = /refuses (the password|new connections)/.test(primary.report.problem ?? '');
  const refusal = isShutOut ? 'no write can be verified' : 'it takes no writes';
  const problems = [
    ...(isVerified ? [] : [refusesWrites ? refusal : 'no write has been verified yet']),
    ...(term?.whyNoFailover === undefined ? [] : [`it could not fail over now, because ${term.whyNoFailover}`]),
    ...[...new Set([ill ?? [], kept].flat())].flatMap((each) =>
      told.includes(each.report.problem ?? '') ? [] : [`${labelIn(each)}: ${each.report.problem}`],
    ),
    ...(base.state === 'ok' ? idle.map(describeIdle) : [base.reason]),
    ...findingsOf(all),
    ...partialArchive(inspectionsOf(all)),
  ];
  const lead = `${labelIn(primary)} is the primary`;
  const replicas = roles.filter(({ role }) => role !== 'primary').map((role) => `${labelOf(role)}: ${describeRole(role)}`);
  if (problems.length === 0) return { ...base, reason: [lead, ...replicas].join('; ') };
  const reason = [lead, ...problems].join('; ');
  if (kept.length > 0)
    return { state: 'degraded', reason, refusesWrites, evidenceAt: base.evidenceAt, next: `reknit copies ${component}` };
  if (base.state !== 'ok') return { ...base, reason, refusesWrites, expected: base.expected === true && !refusesWrites };
  const isRestrained = [restraint, ...all.map(({ report }) => report.restraint)].some(
    (each) => each !== undefined && term?.whyNoFailover?.includes(each.text),
  );
  return {
    ...{ state: 'degraded', reason, refusesWrites, evidenceAt: base.evidenceAt },
    next: ill === undefined ? `reknit why ${component}` : `reknit logs ${ill.report.subject}`,
    nextOn: ill && nameIfRemote(ill.host),
    expected: problems.length === 1 && isRestrained,
    causedBy: term?.whyNoFailover?.includes('the store') === true ? STORE_ID : undefined,
  };
}

function withoutPrimary(
  base: Judgement,
  all: readonly Known[],
  epoch: number,
  isStarting: boolean,
  unobserved?: Known,
): Judgement {
  const reporting = all.filter(({ host }) => isReporting(host));
  const silent =
    unobserved ??
    all.find(({ report, observation }) => report.epoch === epoch && report.term?.serves === true && observation === undefined);
  const asking = reporting.find(({ report }) => report.whyNotPromoted?.includes('approval') === true);
  const reasonOf = ({ report }: Known): string | undefined => report.problem ?? report.activity ?? report.whyNotPromoted;
  const telling = reporting.filter((known) => reasonOf(known) !== undefined);
  const reasons = [...new Set(telling.map(reasonOf))].map(
    (text) =>
      `${telling
        .filter((known) => reasonOf(known) === text)
        .map(labelIn)
        .join(', ')}: ${text}`,
  );
  // Only its supervisor knows why an instance that has data does not run.
  const isTold =
    telling.length >= reporting.length &&
    !reporting.some(
      ({ observation, report }) =>
        observation?.role === 'stopped' && observation.data === 'present' && report.problem === undefined,
    );
  const silence = unobserved === undefined ? 'does not report' : 'cannot be observed, so new clients are not routed to it';
  const lead = silent === undefined ? 'no primary takes writes' : `its primary, ${labelIn(silent)}, ${silence}`;
  const isBeginning = isStarting && epoch <= 1 && reporting.every(({ report }) => report.problem === undefined);
  const held = reporting.find(({ report }) => report.restraint?.next !== undefined);
  const advice =
    asking !== undefined
      ? { next: 'reknit incidents', nextOn: nameIfRemote(asking.host) }
      : held !== undefined
        ? { next: held.report.restraint?.next, nextOn: nameIfRemote(held.host) }
        : { next: base.next ?? `reknit why ${all[0]?.report.component}` };
  return {
    ...base,
    state: silent === undefined ? 'down' : 'unknown',
    reason: [lead, ...reasons, ...(base.state === 'ok' || isTold ? [] : [base.reason])].join('; '),
    ...advice,
    outage: true,
    // A stop of one replica does not excuse the loss of the primary.
    expected:
      (base.expected === true && base.outage === true) || (isBeginning && (base.state === 'ok' || base.expected === true)),
  };
}
