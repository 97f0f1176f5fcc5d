// Connects the scheduler to the rest of the agent: the store, the pauses, the deploys, the health of dependencies, and the pages.
import { type Millis, speaks } from '@reknit/base';
import { type Said, said, say } from '@reknit/base/codes';
import { conditionId, deriveConditions, type HealthEvidence, isInMaintenance, isReporting } from '@reknit/health';
import { subjectOfRuns } from '@reknit/model';
import { DEFAULT_POLICY, whyNot } from '@reknit/repair';
import { type DeclaredJob, isUnderWay, Scheduler } from '@reknit/rollout';
import type { HostContext } from './host-context.js';
import type { EngineOptions } from './options.js';
import { maintenanceLeft } from './watch/subject-report.js';

/** By then the other hosts have reported their clocks, their pauses and their deploys. */
const HEARD_WITHIN_MS: Millis = 5000;
/** A smaller difference moves no due time out of the window in which it counts as on time. */
const CLOCK_OFF_MS: Millis = 20_000;

/** Of two clocks that differ, nobody knows which is right. @param offsets how far the clocks of the other hosts are ahead */
export const isClockWrong = (offsets: readonly Millis[]): boolean =>
  offsets.length > 1 && offsets.every((ms) => Math.abs(ms) > CLOCK_OFF_MS);

/** Returns why no scheduled job may be declared in this fleet yet. Rejects if that depends on a store that does not answer. */
async function whyNoSchedules({ level, settings }: HostContext): Promise<Said | undefined> {
  if (!speaks(level.inUse(), 'schedules')) await level.look({ timeoutMs: settings.probeTimeoutMs });
  return speaks(level.inUse(), 'schedules') ? undefined : say('schedule.needs-upgrade');
}

export function createScheduler(
  host: HostContext,
  name: string,
  { schedules, rollout, health }: EngineOptions,
  evidence: () => HealthEvidence | undefined,
): Scheduler | undefined {
  if (schedules === undefined) return undefined;
  const { runtime } = host;
  const beganAt = runtime.clock.now();
  const whyDeployHolds = ({ name: job }: DeclaredJob): Said | undefined => {
    const present = rollout?.();
    // The new release may still be taken back, and may need a migration that has not run yet.
    const isChanged = isUnderWay(present) && present?.changes?.some(({ component }) => component === job) === true;
    return isChanged ? say('schedule.deploying') : undefined;
  };
  return new Scheduler({
    ...{ ...schedules, runtime, host: name, store: host.store },
    whyNotShared: () => whyNoSchedules(host),
    heldBy(job, isDue) {
      const held = whyRestrained(host, name, job) ?? whyDeployHolds(job) ?? whyPausedElsewhere(health?.fleet?.hosts() ?? [], job);
      const known = held === undefined && isDue ? evidence() : undefined;
      if (known === undefined) return held;
      if (known.hosts.length > 1 && runtime.clock.now() - beganAt < HEARD_WITHIN_MS) return say('schedule.starting');
      return whyBehind(known, job) ?? whyDependencyHolds(known, job);
    },
    pausedMs: (job) => maintenanceLeft(host, [subjectOfRuns(job)]),
    hasWrongClock: () => isClockWrong(schedules.clocks().map(({ offsetMs }) => offsetMs)),
    isPaged: (job) => isPagedAmong(evidence()?.hosts ?? [], job),
    onChange: () => health?.fleet?.announce(),
  });
}

function whyRestrained(host: HostContext, hostName: string, { name }: DeclaredJob): Said | undefined {
  const view = {
    at: host.stamp(),
    policy: DEFAULT_POLICY,
    restraints: host.restraints.inForce(),
    killSwitch: host.killSwitch?.read(),
  };
  const reasons = whyNot('start', { subject: subjectOfRuns(name), asker: 'engine', view: { ...view, condition: 'down' } });
  const reason = reasons.find(({ kind }) => kind === 'maintenance' || kind === 'observe' || kind === 'kill-switch');
  return reason?.kind === 'maintenance' ? say('schedule.paused-on', { host: hostName }) : reason && said(reason);
}

/** The pause of a job holds on all hosts, wherever it was typed. That of a whole host leaves the runs to the others. */
function whyPausedElsewhere(hosts: HealthEvidence['hosts'], { name }: DeclaredJob): Said | undefined {
  const pausing = hosts.find((host) =>
    host.report?.schedules?.some((each) => each.component === name && isInMaintenance(each, host)),
  );
  return pausing && say('schedule.paused-on', { host: pausing.name });
}

/** A host that was away during a deploy must not run the release of before, or a job that was removed. */
function whyBehind({ hosts }: HealthEvidence, { name }: DeclaredJob): Said | undefined {
  const own = hosts.find(({ isLocal }) => isLocal)?.report?.declaration;
  const mark = own?.components.find((each) => each.name === name)?.mark;
  const ahead = hosts
    .filter(isReporting)
    .flatMap(({ report: { declaration } }) => declaration ?? [])
    .filter(({ stamp }) => own?.stamp !== undefined && (stamp?.revision ?? 0) > own.stamp.revision);
  const isAlike = ahead.some(({ components }) => components.some((each) => each.name === name && each.mark === mark));
  return ahead.length === 0 || isAlike ? undefined : say('schedule.behind-fleet');
}

/** A run that is made up right after a start would otherwise fail for a database that is still starting. */
function whyDependencyHolds(evidence: HealthEvidence, { dependsOn }: DeclaredJob): Said | undefined {
  if (dependsOn.length === 0) return undefined;
  const awaited = deriveConditions(evidence).find(
    ({ kind, name, state, outage, refusesWrites }) =>
      (kind === 'component' || kind === 'store') &&
      dependsOn.includes(name) &&
      (outage || refusesWrites || state === 'down' || (state !== 'ok' && isJobAmong(evidence, name))),
  );
  return awaited && say('schedule.dependency', { name: awaited.name });
}

const isJobAmong = ({ hosts }: HealthEvidence, name: string): boolean =>
  hosts.some(({ report }) => report?.subjects.some(({ component, isJob }) => component === name && isJob));

/** A page that is only proposed may still be dropped. One that is journalled is delivered, however long that takes. */
export const isPagedAmong = (hosts: HealthEvidence['hosts'], job: string): boolean =>
  hosts.some(
    (host) =>
      isReporting(host) &&
      host.report.alarms.some(
        ({ stage, conditions }) => stage !== 'proposed' && conditions.includes(conditionId('schedule', job)),
      ),
  );
