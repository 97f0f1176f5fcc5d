// Lists the settings that a change alters, with both values. A field that can hold a secret, such as `env`, a command or a probe, is not
// among them: the change only names it.
import { formatDuration } from '@reknit/base';
import type { ProcessComponent } from '@reknit/kinds';
import type { Share } from './shares.js';

export interface ChangedSetting {
  readonly component: string;
  /** Its name in reknit.yaml. */
  readonly field: string;
  /** A value is absent if the field is not set. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  /** It is absent if the setting changes alike on all hosts that keep the component. */
  readonly hosts?: readonly string[];
}

function settingsOf({ policy, replication, schedule, limits, user, group }: ProcessComponent): Readonly<Record<string, unknown>> {
  const { budget, hosts, whenCutOff, restart, oneShot, oncePerFleet, state, files } = policy;
  const time = (ms: number | undefined): string | undefined => (ms === undefined ? undefined : formatDuration(ms));
  return {
    'recover.mode': policy.mode,
    'recover.ladder': policy.ladder?.map((rung) => rung.join(' + ')),
    'recover.budget': budget && `${budget.repairs} per ${time(budget.withinMs)}`,
    'recover.cooldown': time(policy.cooldownMs),
    'recover.maxConcurrent': policy.maxConcurrent,
    'recover.dependsOn': policy.dependsOn,
    'replication.mode': replication?.mode,
    'replication.maxLag': replication?.maxLagBytes,
    'replication.restartFor': time(replication?.restartForMs),
    'replication.lease': time(replication?.leaseMs),
    'replication.budget': replication?.failoversMax,
    'replication.neverPromote': replication?.neverPromote,
    'schedule.cron': schedule?.cron,
    'schedule.timeZone': schedule?.timeZone,
    'schedule.everyHost': schedule?.everyHost,
    'schedule.safeToRepeat': schedule?.safeToRepeat,
    'limits.memory': limits?.memoryBytes,
    'limits.cpu': limits?.cpu,
    'limits.files': limits?.files,
    ...{ hosts, whenCutOff, restart, oneShot, oncePerFleet, state, files, user, group },
  };
}

const textOf = (value: unknown): string | undefined => [value ?? []].flat().join(', ') || undefined;

export function changedSettings(present: readonly Share[], wanted: readonly Share[]): readonly ChangedSetting[] {
  const kept = wanted.flatMap(({ host, components }) =>
    components.flatMap((next) => {
      const old = present.find((share) => share.host === host)?.components.find(({ name }) => name === next.name);
      return old === undefined ? [] : { host, component: next.name, before: settingsOf(old), after: settingsOf(next) };
    }),
  );
  const ofHosts = kept.flatMap(({ host, component, before, after }) =>
    Object.keys(after)
      .map((field) => ({ host, setting: { component, field, from: textOf(before[field]), to: textOf(after[field]) } }))
      .filter(({ setting }) => setting.from !== setting.to),
  );
  return [...Map.groupBy(ofHosts, ({ setting }) => JSON.stringify(setting)).values()].map((alike) => {
    const { setting } = alike[0]!;
    const isEverywhere = alike.length === kept.filter(({ component }) => component === setting.component).length;
    return isEverywhere ? setting : { ...setting, hosts: alike.map(({ host }) => host) };
  });
}
