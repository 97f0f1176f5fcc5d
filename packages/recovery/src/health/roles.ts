// Adds the roles of a database to the condition of its component. Running instances are not enough: clients need a primary, and the
// primary needs a successor.
import type { RoleReport } from '../replication/contract.js';
import { lagBehind } from '../replication/record.js';
import { formatBytes, labelOf } from '../replication/step.js';
import { type InstanceRole, type Judgement, STORE_ID } from './condition.js';
import { FRESH_MS, type HealthEvidence, type HostEvidence, isReporting, nameIfRemote } from './evidence.js';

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
  const declared = (primary ?? all.find(({ host }) => host.isLocal === true) ?? first).report.declared;
  const roles = declared.map((subject) =>
    roleOf(
      subject,
      all.find(({ report }) => report.subject === subject),
      primary,
    ),
  );
  if (primary !== undefined && primary.observation?.fault === undefined)
    return { ...withPrimary(base, all, primary, roles), roles, whyNoFailover: primary.report.term?.whyNoFailover };
  return { ...withoutPrimary(base, all, epoch, isStarting === true), roles };
}

/** Without a fleet an instance is known by its subject alone. */
const hostOf = ({ name, subject }: RoleReport): string | undefined => (name === subject ? undefined : name);
const labelIn = ({ report }: Known): string => labelOf({ subject: report.subject, host: hostOf(report) });

function roleOf(subject: string, known: Known | undefined, primary: Known | undefined): InstanceRole {
  const host = known && hostOf(known.report);
  const named = { subject, ...(host === undefined ? {} : { host }) };
  if (known === primary && known !== undefined) return { ...named, role: 'primary' };
  const { role = 'unknown' } = known?.observation ?? {};
  if (known === undefined || role !== 'replica')
    return { ...named, role: role === 'stopped' || role === 'starting' ? role : 'unknown' };
  const { position, replicas = [] } = primary?.observation ?? {};
  const stream = replicas.find(({ name }) => name === known.report.name);
  const lagBytes =
    position &&
    lagBehind({ position }, stream === undefined ? known.observation?.position : { ...position, offset: stream.offset });
  return {
    ...named,
    role,
    isSynchronous: primary?.report.term?.synchronous.includes(known.report.name) === true,
    isStreaming: stream !== undefined && known.observation?.isStreaming === true,
    ...(lagBytes === undefined ? {} : { lagBytes }),
  };
}

export function describeRole({ role, isSynchronous, isStreaming, lagBytes }: InstanceRole): string {
  if (role !== 'replica') return role;
  const state = isStreaming !== true ? ', not streaming' : lagBytes === undefined ? '' : `, ${formatBytes(lagBytes)} behind`;
  return `${isSynchronous === true ? 'synchronous ' : ''}replica${state}`;
}

function withPrimary(base: Judgement, all: readonly Known[], primary: Known, roles: readonly InstanceRole[]): Judgement {
  const { term, restraint, component } = primary.report;
  const ill = all.find(({ report, observation }) => observation !== undefined && report.problem !== undefined);
  const idle = roles.filter(({ role, isStreaming }) => role !== 'primary' && isStreaming !== true);
  const problems = [
    ...(term?.isVerified === true ? [] : ['no write has been verified yet']),
    ...(term?.whyNoFailover === undefined ? [] : [`it could not fail over now, because ${term.whyNoFailover}`]),
    ...(ill === undefined || base.reason.includes(ill.report.problem ?? '') ? [] : [`${labelIn(ill)}: ${ill.report.problem}`]),
    ...(base.state === 'ok' ? idle.map((role) => `${labelOf(role)} does not stream from it`) : [base.reason]),
  ];
  const lead = `${labelIn(primary)} is the primary`;
  const replicas = roles.filter(({ role }) => role !== 'primary').map((role) => `${labelOf(role)}: ${describeRole(role)}`);
  if (problems.length === 0) return { ...base, reason: [lead, ...replicas].join('; ') };
  const reason = [lead, ...problems].join('; ');
  if (base.state !== 'ok') return { ...base, reason };
  const isRestrained = [restraint, ...all.map(({ report }) => report.restraint)].some(
    (each) => each !== undefined && term?.whyNoFailover?.includes(each.text),
  );
  return {
    ...{ state: 'degraded', reason, evidenceAt: base.evidenceAt },
    next: ill === undefined ? `reknit why ${component}` : `reknit logs ${ill.report.subject}`,
    nextOn: ill && nameIfRemote(ill.host),
    expected: problems.length === 1 && isRestrained,
    causedBy: term?.whyNoFailover?.includes('the store') === true ? STORE_ID : undefined,
  };
}

function withoutPrimary(base: Judgement, all: readonly Known[], epoch: number, isStarting: boolean): Judgement {
  const reporting = all.filter(({ host }) => isReporting(host));
  const silent = all.find(
    ({ report, observation }) => report.epoch === epoch && report.term?.serves === true && observation === undefined,
  );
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
  const lead = silent === undefined ? 'no primary takes writes' : `its primary, ${labelIn(silent)}, does not report`;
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
