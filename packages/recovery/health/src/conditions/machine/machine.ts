// The conditions of the machines: disks, served certificates and kills for memory. A disk and the memory have one only while there is
// something to say. They are derived after the components, so they order no repair and hold none back. Pure.
import type { Millis } from '@reknit/base';
import { codeAndValues, joined, means, say } from '@reknit/base/codes';
import { isSpecific } from '@reknit/diagnosis';
import type { MachineReport } from '@reknit/model';
import { calleesOf } from '../changes.js';
import { conditionId, conditionOf, type HealthCondition, reasonIn } from '../condition.js';
import { type HealthEvidence, isInMaintenance, isReporting, nameIfRemote, type ReportingHost } from '../evidence.js';
import { isElsewhere } from '../subject-state.js';
import { expiryAmong, findingsOfCertificates } from './certificates.js';
import { findingOfDisk } from './disks.js';
import type { MachineFinding } from './finding.js';
import { causeOfKills, findingsOfKills } from './memory.js';

/** A failure may be noticed this long after the kill that has caused it. */
const KILL_EXPLAINS_MS: Millis = 60_000;

const findingsIn = ({ disks, certificates, kills }: MachineReport): readonly MachineFinding[] => [
  ...disks.map(findingOfDisk),
  ...findingsOfCertificates(certificates),
  ...kills.flatMap(findingsOfKills),
];

function conditionFrom({ kind, name, components, forMs, leftMs, ...finding }: MachineFinding, at: number): HealthCondition {
  const since = forMs === undefined ? undefined : at - forMs;
  return {
    ...conditionOf(kind, name, { ...finding, evidenceAt: at, since, expected: finding.isExpected }),
    ...(components.length > 0 && { components }),
    ...(leftMs !== undefined && { endsAt: Math.round(at + leftMs) }),
  };
}

/** The conditions of one look at a machine, for which no agent runs. */
export const conditionsOfMachine = (report: MachineReport, at: number): readonly HealthCondition[] =>
  findingsIn(report).map((finding) => conditionFrom(finding, at));

export function withMachines(conditions: readonly HealthCondition[], evidence: HealthEvidence): readonly HealthCondition[] {
  const hosts = evidence.hosts.filter(isReporting).filter(({ report }) => report.machine !== undefined);
  if (hosts.length === 0) return conditions;
  const own = conditions.map((each) =>
    each.kind === 'component' ? withKill(withExpiry(each, hosts, evidence.now), hosts, evidence.now) : each,
  );
  const all = own.map((each) => withExpiredCallee(each, own));
  return [...all, ...hosts.flatMap((host) => conditionsOfHost(host, all, evidence))];
}

function conditionsOfHost(
  host: ReportingHost,
  all: readonly HealthCondition[],
  { now, hosts }: HealthEvidence,
): HealthCondition[] {
  return findingsIn(host.report.machine!).map((finding) => {
    const { kind, name, components, state, next } = finding;
    const isPaused = kind !== 'disk' && components.every((each) => isComponentPaused(each, host));
    const isExpected = finding.isExpected === true || isPaused || isInMaintenance(host.report, host);
    const breaks = state === 'ok' ? [] : all.filter((each) => isBrokenBy(each, finding, host)).map(({ id }) => id);
    const nextOn = next === undefined ? undefined : nameIfRemote(host);
    return {
      ...conditionFrom({ ...finding, name: hosts.length > 1 ? `${host.name}:${name}` : name, isExpected }, now - host.ageMs),
      ...(nextOn !== undefined && { nextOn }),
      ...(breaks.length > 0 && { breaks }),
    };
  });
}

const isComponentPaused = (component: string, host: ReportingHost): boolean =>
  host.report.subjects.some((each) => each.component === component && isInMaintenance(each, host));

/** Only a failure whose own page names the finding counts. Otherwise nobody would hear of that. */
function isBrokenBy(condition: HealthCondition, finding: MachineFinding, { report }: ReportingHost): boolean {
  const { kind, name, state, rootCause } = condition;
  if (state === 'ok') return false;
  if (kind === 'member') {
    const holdsAgent =
      finding.kind === 'disk' && report.machine?.disks.some((each) => each.name === finding.name && each.holdsAgent);
    const isFull = means(reasonIn(condition), 'member.full', 'member.shards-full');
    return holdsAgent === true && isFull && report.subjects.some(({ subject }) => subject === name);
  }
  if (kind !== 'component' || rootCause === undefined || !finding.isNamedBy(rootCause)) return false;
  const root = rootCause.chain?.at(-1);
  if (finding.kind !== 'disk') return finding.components.includes(root?.component ?? name);
  if (root !== undefined) return report.subjects.some((each) => each.subject === root.subject && !isElsewhere(each));
  return report.subjects.some((each) => each.component === name && each.rootCause?.name === rootCause.name);
}

function withExpiry(condition: HealthCondition, hosts: readonly ReportingHost[], now: number): HealthCondition {
  const { name, outage, rootCause: known } = condition;
  const ownOn = ({ report }: ReportingHost) => report.machine!.certificates.filter(({ component }) => component === name);
  const serving = hosts.filter((host) => !isComponentPaused(name, host) && !isInMaintenance(host.report, host));
  const expiry = expiryAmong(serving.flatMap(ownOn));
  if (expiry === undefined) return condition;
  const { rootCause, isOfAll, forMs } = expiry;
  // It is down anyway, and perhaps for another reason.
  if (outage) return known?.name === rootCause.name || (isOfAll && !isSpecific(known)) ? { ...condition, rootCause } : condition;
  const { expected: _, causedBy: _cause, nextOn: _on, ...rest } = condition;
  const state = isOfAll ? 'down' : 'degraded';
  const reason = say(`component.${state}`, {
    reason: condition.state === 'ok' ? expiry.reason : joined([expiry.reason, reasonIn(condition)]),
  });
  const host = serving.find((each) => expiryAmong(ownOn(each)) !== undefined);
  const nextOn = expiry.next === undefined ? undefined : host && nameIfRemote(host);
  return {
    ...rest,
    ...{ state, reason: reason.text, ...codeAndValues(reason), rootCause, since: Math.round(now - forMs) },
    next: expiry.next ?? `reknit why ${name}`,
    ...(nextOn !== undefined && { nextOn }),
    ...(isOfAll ? { outage: true } : { failsClients: true }),
  };
}

const servesExpired = ({ rootCause }: HealthCondition): boolean => rootCause?.code === 'cause.certificate-expired.served';

/** A caller may say why its calls fail, but seldom to whom they go. */
function withExpiredCallee(caller: HealthCondition, all: readonly HealthCondition[]): HealthCondition {
  const { kind, name, state, causedBy, rootCause } = caller;
  if (kind !== 'component' || state === 'ok' || causedBy !== undefined || servesExpired(caller)) return caller;
  const saysSo = rootCause?.name === 'certificate-expired' && rootCause.location === 'dependency';
  if (!saysSo && isSpecific(rootCause)) return caller;
  const callee = all
    .filter(servesExpired)
    .find((each) => calleesOf(name, all).includes(each.name) || (saysSo && mayBeBlamed(each, caller)));
  return callee === undefined ? caller : { ...caller, causedBy: conditionId('component', callee.name) };
}

/** An error that names another service is not about this one. */
const mayBeBlamed = (callee: HealthCondition, { rootCause }: HealthCondition): boolean =>
  rootCause?.blamed === undefined || [callee.name, callee.rootCause?.values?.name].includes(rootCause.blamed.name.split(':')[0]);

function withKill(condition: HealthCondition, hosts: readonly ReportingHost[], now: number): HealthCondition {
  const { name, state, expected, causedBy, rootCause, since = now } = condition;
  if (state === 'ok' || expected || causedBy !== undefined || isSpecific(rootCause)) return condition;
  const kills = hosts
    .flatMap(({ report }) => report.machine!.kills)
    .find(({ component, agoMs }) => component === name && agoMs.some((ms) => Math.abs(now - ms - since) < KILL_EXPLAINS_MS));
  return kills === undefined ? condition : { ...condition, rootCause: causeOfKills(kills) };
}
