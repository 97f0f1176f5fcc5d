// Finds what keeps Reknit from repairing the instance at the root of a failure. The page is often about its caller, whose own
// condition does not say so. Pure.
import { means } from '@reknit/base/codes';
import { type HostEvidence, isInMaintenance, isReporting, nameIfRemote, type SubjectReport } from '../../conditions/evidence.js';
import { isElsewhere, stateIn } from '../../conditions/subject-state.js';
import { shortTextOf } from './clauses.js';
import type { Story } from './story.js';

interface Hold {
  readonly subject: string;
  /** It is undefined if a clause of the page says it already. */
  readonly text: string | undefined;
  /** The command that ends it. A mode is a lasting choice, so the page does not advise changing it. */
  readonly command: string | undefined;
}

const PAUSES = ['restraint.paused', 'restraint.all-paused', 'restraint.maintenance', 'restraint.all-in-maintenance'] as const;

interface Instance {
  readonly host: HostEvidence;
  readonly report: SubjectReport;
}

const instancesIn = ({ hosts = [] }: Story): readonly Instance[] =>
  hosts
    .filter(isReporting)
    .flatMap((host) => host.report.subjects.flatMap((report) => (isElsewhere(report) ? [] : { host, report })));

/** Returns the instances that a chain has led to, or else the failing ones of the component at the root. */
function rootsIn(story: Story): readonly Instance[] {
  const { rootCause, clauses, origin, lead } = story;
  const callees = clauses.flatMap(({ code, values }) => (code?.startsWith('restraint.callee-') ? `${values?.callee}` : []));
  const named = [...callees, ...(rootCause?.chain?.slice(-1).map(({ subject }) => subject) ?? [])];
  const root = origin ?? lead;
  const isFailing = (report: SubjectReport): boolean =>
    root?.kind === 'component' && report.component === root.name && ['down', 'degraded'].includes(stateIn(report));
  return instancesIn(story).filter(({ report }) => (named.length > 0 ? named.includes(report.subject) : isFailing(report)));
}

function holdOn({ host, report }: Instance, { clauses }: Story): Hold | undefined {
  const { subject, heldBy } = report;
  const unlessTold = (text: string, ...codes: readonly unknown[]): string | undefined =>
    clauses.some(({ code }) => codes.includes(code)) ? undefined : text;
  const text = heldBy && unlessTold(`${subject}: ${shortTextOf(heldBy) ?? heldBy.text}`, heldBy.code);
  if (heldBy?.code === 'restraint.kill-switch') {
    // The shell would take any other path for several files.
    const path = `${heldBy.values?.path}`;
    return { subject, text, command: /^\/[\w./-]+$/.test(path) ? `rm ${path}` : undefined };
  }
  if (isInMaintenance(report, host)) {
    const command = isInMaintenance(host.report, host) ? 'reknit resume' : `reknit resume ${subject}`;
    return { subject, text: unlessTold(`healing of ${subject} is paused, so it is not repaired`, ...PAUSES), command };
  }
  return means(heldBy, 'restraint.observe') ? { subject, text, command: undefined } : undefined;
}

export const holdOf = (story: Story): Hold | undefined => rootsIn(story).flatMap((each) => holdOn(each, story) ?? [])[0];

/** Adds the host to a command about an instance, unless that is the one that sends the page. */
export function typedAt(story: Story, subject: string, command: string): string {
  const host = instancesIn(story).find(({ report }) => report.subject === subject)?.host;
  const name = host && nameIfRemote(host);
  return name === undefined ? command : `${command}  on ${name}`;
}
