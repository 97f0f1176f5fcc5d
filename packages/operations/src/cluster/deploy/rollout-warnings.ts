// Tells where a rollout will protect a service less than its operator may expect.

import { subjectsOf } from '@reknit/config';
import type { SubjectStatus } from '@reknit/health';
import { stateOf } from '@reknit/health';
import type { Change } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';

export function warningsOfRestarts(
  components: readonly ProcessComponent[],
  changes: readonly Change[],
  subjects: readonly SubjectStatus[],
): readonly string[] {
  const restarted = components.filter(({ name }) =>
    changes.some(({ kind, component }) => kind === 'restarted' && component === name),
  );
  const ofRestarts = restarted.flatMap((component) => {
    const { name, ports, detect, verify } = component;
    const own = subjects.filter(({ subject }) => subjectsOf(component).includes(subject));
    const stopped = own.filter((each) => stateOf(each) === 'stopped').map(({ subject }) => subject);
    const isUnprobed = ports.length > 0 && verify.probes.length === 0 && !detect.some(({ kind }) => kind === 'probe');
    const probe = `detect: [{ tcp: "127.0.0.1:\${port}" }]`;
    return [
      ...(isUnprobed ? [`warning: ${name} has no probe, so a version that never listens passes too; add  ${probe}`] : []),
      ...(stopped.length > 0 && own.length - stopped.length === 1
        ? [`warning: ${name} serves nobody during this restart, because of the stop of ${stopped.join(', ')}`]
        : []),
    ];
  });
  const leaving = changes.flatMap((change) => ((change.instances?.to ?? 0) > 0 ? change.subjects : []));
  const primaries = subjects.filter(({ subject, isPrimary }) => isPrimary === true && leaving.includes(subject));
  return [
    ...ofRestarts,
    ...primaries.map(
      ({ subject }) => `warning: ${subject} is the primary, so it is switched over first, which ends its open connections`,
    ),
  ];
}

/** An instance with a single host has no placement record, so all that move from or to one stop before any starts. */
export function warningsOfMoves(
  components: readonly ProcessComponent[],
  changes: readonly Change[],
  ofHosts: readonly Change[],
): readonly string[] {
  return components.flatMap(({ name, instances, policy, replication }) => {
    const moving = changes.find(
      ({ kind, component, causes }) => kind === 'restarted' && component === name && causes.includes('hosts'),
    );
    if (moving?.subjects.length !== instances || policy.whenCutOff === 'run' || policy.oneShot || replication) return [];
    const left = ofHosts.filter(({ kind, component }) => kind === 'removed' && component === name);
    if (policy.hosts?.length !== 1 && left.length !== 1) return [];
    return [
      `warning: ${name} may serve nobody while it moves; list both its old and its new hosts first, and use  reknit host drain`,
    ];
  });
}
