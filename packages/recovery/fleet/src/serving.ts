// What it means that an instance serves, and whether another would serve in its place. stop-guard.ts acts on the answer.

import { type HostEvidence, isElsewhere, isFresh, isReporting, isServing, type SubjectReport, stateIn } from '@reknit/health';
import { componentOf } from '@reknit/model';

/** Nothing waits for an instance that is not meant to run. */
export const isKeptDown = (report: SubjectReport | undefined): boolean =>
  report !== undefined && (stateIn(report) === 'finished' || (stateIn(report) === 'stopped' && report.isStranded !== true));

export interface PlannedStop {
  readonly subject: string;
  /** The default is this host. */
  readonly host?: string;
  /** The instances that may serve in its place. Its own name stands for its copy on another host. */
  readonly others: readonly string[];
  /** Instances that no host reports are not waited for. */
  readonly ignoresUnheard?: boolean;
  /** A host may declare only its own instance of a database, so the others are taken from the reports instead. */
  readonly isReplica?: boolean;
  /** The stop of that replica undoes a change. */
  readonly isRestoring?: boolean | undefined;
  /** It served until its `drain` command ran, which may have made its probes fail. */
  readonly isDrained?: boolean;
  /** It is in the lists of proxies, so only another that is in them can take its requests. */
  readonly isListed?: boolean | undefined;
}

export interface Cover {
  /** The instances of which one has to serve before the stop. If there are none, the stop may begin. */
  readonly awaited: readonly string[];
  /** Another instance has just been found to serve. */
  readonly isCovered: boolean;
}

/** Has the host probe its instance now. Resolves with undefined if it takes no such request, and then its report counts. */
type Confirm = (host: HostEvidence, subject: string) => Promise<boolean | undefined>;

/** While all hosts report, the change itself may be why the others fail, and then nothing must hold up its way back. */
function awaitedSiblings({ subject, isRestoring }: PlannedStop, hosts: readonly HostEvidence[]): readonly string[] {
  const siblingsOn = ({ report }: HostEvidence): readonly string[] =>
    (report?.subjects ?? [])
      .filter((each) => each.subject !== subject && !isElsewhere(each) && componentOf(each.subject) === componentOf(subject))
      .map((each) => each.subject);
  const isAnyLost = hosts.some((host) => !isFresh(host) && host.hasLeft !== true && siblingsOn(host).length > 0);
  return isAnyLost || isRestoring !== true ? hosts.flatMap(siblingsOn) : [];
}

const isListedOn = ({ report }: HostEvidence, subject: string): boolean =>
  report?.upstreams?.backends.some((each) => each.subject === subject && each.state === 'ready') === true;

export async function coverOf(stop: PlannedStop, hosts: readonly HostEvidence[], confirm: Confirm): Promise<Cover> {
  const copies = hosts
    .filter(isReporting)
    .flatMap((host) => host.report.subjects.map((report) => ({ host, report })))
    .filter(({ report }) => !isElsewhere(report));
  const own = copies.find(
    ({ host, report }) => report.subject === stop.subject && (stop.host === undefined ? host.isLocal : host.name === stop.host),
  );
  const copiesOf = (subject: string): typeof copies => copies.filter((each) => each !== own && each.report.subject === subject);
  const serves = async ({ host, report }: (typeof copies)[number]): Promise<boolean> =>
    (await confirm(host, report.subject).catch(() => false)) ?? isServing(report);
  // The agents of the first release send no reports.
  const ignoresUnheard = stop.ignoresUnheard === true || hosts.some((host) => isFresh(host) && host.report === undefined);
  const awaited = (stop.isReplica ? awaitedSiblings(stop, hosts) : stop.others).filter((subject) =>
    copiesOf(subject).length === 0 ? !ignoresUnheard : !copiesOf(subject).every(({ report }) => isKeptDown(report)),
  );
  if (own === undefined || awaited.length === 0) return { awaited: [], isCovered: false };
  const standIns = awaited.flatMap(copiesOf).filter(({ host, report }) => !stop.isListed || isListedOn(host, report.subject));
  for (const copy of standIns) if (await serves(copy)) return { awaited: [], isCovered: true };
  // An instance that fails too has nothing to lose, and the probes may be those of a version that none runs yet.
  return { awaited: stop.isDrained === true || (await serves(own)) ? awaited : [], isCovered: false };
}
