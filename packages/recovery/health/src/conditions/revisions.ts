// The condition of a fleet whose hosts do not declare the same. It compares the components and not the numbers of the revisions,
// because hosts that were changed one by one may well agree.
import { joined, type Message, say } from '@reknit/base/codes';
import type { Policy } from '@reknit/model';
import { conditionOf, type HealthCondition } from './condition.js';
import { type DeclarationReport, type HealthEvidence, isInMaintenance, isReporting } from './evidence.js';

interface Marked {
  readonly instances: number;
  readonly policy: Pick<Policy, 'digest'>;
  readonly release?: string | undefined;
}

/** Like the digest, the name of a release does not depend on where a host keeps its files. */
export const markOf = ({ policy, instances, release = '' }: Marked): string =>
  `${policy.digest} ${instances} ${release.slice(release.lastIndexOf('/') + 1)}`;

type Declaring = DeclarationReport & { readonly host: string };

/** The result is empty while the hosts agree, and for one host alone. */
export function revisionConditions({ hosts, now }: HealthEvidence): readonly HealthCondition[] {
  const declaring = hosts.filter(isReporting).flatMap((each) => {
    const { name: host, ageMs, report } = each;
    return report.declaration ? [{ ...report.declaration, host, ageMs, isPaused: isInMaintenance(report, each) }] : [];
  });
  if (declaring.length < 2 || declaring.some(({ isChanging }) => isChanging)) return [];
  const differing = differingComponents(declaring);
  const stuck = declaring.filter(({ problem }) => problem !== undefined);
  if (differing.length + stuck.length === 0) return [];
  const revisions = declaring.map((each) => describeRevision(each, differing));
  const reasons = [
    ...(differing.length === 0 ? [] : [say('revision.differs', { components: differing.join(', '), revisions })]),
    ...stuck.map(({ host, problem }) => say('revision.behind', { host, reason: problem })),
  ];
  return [
    conditionOf('revision', 'fleet', {
      state: 'degraded',
      reason: joined(reasons),
      evidenceAt: now - Math.max(...declaring.map(({ ageMs }) => ageMs)),
      next: `reknit apply -f FILE${declaring.every(({ stamp }) => stamp !== undefined) ? ' --fleet' : ''}`,
      // An operator may try a version on one host for as long as they like.
      expected: stuck.every(({ isPaused }) => isPaused),
    }),
  ];
}

/** Hosts with one revision may still differ in their releases. */
function describeRevision({ host, revision, components }: Declaring, differing: readonly string[]): Message {
  const releases = components.filter(({ name }) => differing.includes(name)).map(({ mark }) => mark.replace(/^\S+ \d+ /, ''));
  const named = [...new Set(releases)].filter(Boolean).join(' and ');
  return named ? say('revision.with-release', { revision, release: named, host }) : say('revision.of-host', { revision, host });
}

function differingComponents(declaring: readonly Declaring[]): readonly string[] {
  const marks = new Map(
    declaring.map(({ host, components }) => [host, new Map(components.map(({ name, mark }) => [name, mark]))]),
  );
  const first = new Map<string, string>();
  const differing = new Set<string>();
  for (const { name, mark, hosts } of declaring.flatMap(({ components }) => components)) {
    if (!first.has(name)) first.set(name, mark);
    if (first.get(name) !== mark || hosts.some((host) => marks.get(host)?.has(name) === false)) differing.add(name);
  }
  return [...differing];
}
