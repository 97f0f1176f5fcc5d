// Gauges for the agent's state, computed on each scrape: who is controller, what is held back, and each component's
// state.
import { type EngineStatus, type HealthCondition, healthOf, noticesAmong, stateOf } from '@reknit/health';
import { isBadSignal, type Signal, signalKey } from '@reknit/model';
import { Counter, Gauge, type Registry } from 'prom-client';
import type { BackupReport } from '../backup/duty.js';

const MS_PER_SECOND = 1000;
const US_PER_SECOND = 1_000_000;

/** prom-client's own process metrics run a timer every ten milliseconds, which would keep an idle agent busy. */
function addProcessGauges(registry: Registry): void {
  new Counter({
    name: 'process_cpu_seconds_total',
    help: 'CPU time of the agent.',
    registers: [registry],
    collect() {
      const { user, system } = process.cpuUsage();
      this.reset();
      this.inc((user + system) / US_PER_SECOND);
    },
  });
  gauge(registry, 'process_resident_memory_bytes', 'Memory of the agent.', () => process.memoryUsage.rss());
  gauge(
    registry,
    'process_start_time_seconds',
    'When the agent started, since the epoch.',
    () => (performance.timeOrigin / MS_PER_SECOND) | 0,
  );
}

export function addStateGauges(registry: Registry, status: () => EngineStatus): void {
  addProcessGauges(registry);
  gauge(registry, 'reknit_agent_is_controller', 'Whether this agent is the controller.', () =>
    status().controller?.mine === true ? 1 : 0,
  );
  gauge(
    registry,
    'reknit_controller_epoch',
    'Epoch of the known controller. 0 means none, so only local restarts happen.',
    () => status().controller?.epoch ?? 0,
  );
  gauges(registry, 'reknit_open_incidents', 'Incidents that are not final, by phase.', ['phase'], () => {
    const phases = status().open.map(({ phase }) => phase.kind);
    return [...new Set(phases)].map((phase) => [{ phase }, phases.filter((each) => each === phase).length]);
  });
  gauges(registry, 'reknit_paused', 'The end of each pause, in seconds since the epoch.', ['scope'], () =>
    status().pauses.map(({ subject = 'everything', until }) => [{ scope: subject }, until / MS_PER_SECOND]),
  );
  gauges(
    registry,
    'reknit_mode',
    '1 for the mode that an operator has set, globally or for a component.',
    ['scope', 'mode'],
    () =>
      status().modes.map(({ subject = 'everything', mode }) => [
        { scope: subject, mode: typeof mode === 'object' ? 'maintenance' : mode },
        1,
      ]),
  );
  gauges(
    registry,
    'reknit_held_back',
    'The number of restraints (brakes, budgets, cooldowns, modes) that block the next action on a component. `why` lists them.',
    ['subject'],
    () => status().subjects.map(({ subject, heldBy = [] }) => [{ subject }, heldBy.length]),
  );
  gauges(registry, 'reknit_kill_switch', '1 for the current state of the kill switch.', ['state'], () => {
    const { killSwitch } = status();
    return killSwitch === undefined ? [] : [[{ state: killSwitch.state }, 1]];
  });
  gauges(registry, 'reknit_component_state', '1 for the current supervision state of a component.', ['subject', 'state'], () =>
    status().subjects.map(({ subject, state }) => [{ subject, state }, 1]),
  );
  gauges(
    registry,
    'reknit_instance_state',
    '1 for the state that `status` shows for each member and instance of this host, such as `running` or `down`.',
    ['subject', 'state'],
    () => status().subjects.map((each) => [{ subject: each.subject, state: stateOf(each) }, 1]),
  );
  gauges(registry, 'reknit_component_restarts', 'Restarts of a component since the agent began.', ['subject'], () =>
    status().subjects.map(({ subject, restarts }) => [{ subject }, restarts]),
  );
}

/** Every agent reports the conditions of the whole fleet. */
export function addConditionGauges(registry: Registry, conditions: () => readonly HealthCondition[]): void {
  gauges(
    registry,
    'reknit_condition',
    '1 for the current state of each condition, such as that of a host, a component, the store, a certificate or a disk in trouble.',
    ['kind', 'name', 'state', 'expected'],
    () => conditions().map(({ kind, name, state, expected }) => [{ kind, name, state, expected: String(expected === true) }, 1]),
  );
  gauges(
    registry,
    'reknit_root_cause',
    '1 for the root cause of a failing component, if it is known.',
    ['name', 'cause', 'confidence'],
    () =>
      conditions().flatMap(({ name, rootCause }) =>
        rootCause === undefined ? [] : [[{ name, cause: rootCause.name, confidence: rootCause.confidence }, 1] as const],
      ),
  );
  gauges(
    registry,
    'reknit_condition_end_timestamp_seconds',
    'When a served certificate ends, or a disk that is filling up will be full.',
    ['kind', 'name'],
    () =>
      conditions().flatMap(({ kind, name, endsAt }) =>
        endsAt === undefined ? [] : [[{ kind, name }, endsAt / MS_PER_SECOND] as const],
      ),
  );
  gauges(registry, 'reknit_notice', '1 for each notice about an instance whose probes still pass.', ['subject', 'kind'], () =>
    noticesAmong(conditions()).map(({ subject, kind }) => [{ subject, kind }, 1]),
  );
  gauge(registry, 'reknit_healthy', 'Whether every condition is ok.', () => Number(healthOf(conditions()) === 'healthy'));
}

/** Every agent reports the databases of the whole fleet. `name` is the component, as in `reknit_condition`. */
export function addDatabaseGauges(registry: Registry, conditions: () => readonly HealthCondition[]): void {
  addDatabaseBackupGauges(registry, conditions);
  const instances = () => conditions().flatMap(({ name, roles = [] }) => roles.map((role) => ({ name, ...role })));
  gauges(
    registry,
    'reknit_database_role',
    '1 for the current role of each instance of a database.',
    ['name', 'subject', 'role'],
    () => instances().map(({ name, subject, role }) => [{ name, subject, role }, 1]),
  );
  gauges(
    registry,
    'reknit_database_lag_bytes',
    'How far a replica is behind its primary, if that is known.',
    ['name', 'subject'],
    () =>
      instances().flatMap(({ name, subject, lagBytes }) =>
        lagBytes === undefined ? [] : [[{ name, subject }, lagBytes] as const],
      ),
  );
  gauges(
    registry,
    'reknit_database_can_fail_over',
    'Whether a database with replicas has a primary, and a replica that would take over.',
    ['name'],
    () =>
      conditions().flatMap(({ name, roles = [], whyNoFailover }) => {
        const isPossible = whyNoFailover === undefined && roles.some(({ role }) => role === 'primary');
        return roles.length < 2 ? [] : [[{ name }, Number(isPossible)] as const];
      }),
  );
}

/** Every agent reports the scheduled jobs of the whole fleet. */
export function addScheduleGauges(registry: Registry, conditions: () => readonly HealthCondition[]): void {
  const figures = [
    ['reknit_job_last_success_timestamp_seconds', 'When a run of a scheduled job last succeeded; 0 if none has.', 'succeededAt'],
    ['reknit_job_next_run_timestamp_seconds', 'When its next run is due.', 'nextAt'],
  ] as const;
  for (const [metric, help, field] of figures)
    gauges(registry, metric, help, ['name'], () =>
      conditions().flatMap(({ name, schedule }) =>
        schedule ? [[{ name }, (schedule[field] ?? 0) / MS_PER_SECOND] as const] : [],
      ),
    );
}

function addDatabaseBackupGauges(registry: Registry, conditions: () => readonly HealthCondition[]): void {
  const figures = [
    ['reknit_database_backup_lag_seconds', 'Seconds of writes that a database would lose with all its hosts.', 'lostSeconds', 1],
    ['reknit_database_backup_last_timestamp_seconds', 'When its newest backup was taken.', 'backedUpAt', MS_PER_SECOND],
    ['reknit_database_backup_last_verified_timestamp_seconds', 'When a test restore last passed.', 'verifiedAt', MS_PER_SECOND],
    ['reknit_database_backup_restore_duration_seconds', 'How long that test restore took.', 'restoreSeconds', 1],
  ] as const;
  for (const [metric, help, field, perSecond] of figures)
    gauges(registry, metric, help, ['name'], () =>
      conditions().flatMap(({ name, backup }) =>
        typeof backup?.[field] === 'number' ? [[{ name }, backup[field] / perSecond] as const] : [],
      ),
    );
  gauges(registry, 'reknit_database_backup_problem', '1 for the kind of problem that its backup has.', ['name', 'kind'], () =>
    conditions().flatMap(({ name, backup }) => (backup?.problem ? [[{ name, kind: backup.problem }, 1] as const] : [])),
  );
}

/** Only the agent that runs the backup has values beyond `reknit_backup_active`, so that an alert fires once. */
export function addBackupGauges(registry: Registry, report: () => BackupReport | undefined): void {
  const own = (): BackupReport | undefined => (report()?.runsHere === true ? report() : undefined);
  const secondsOf = (point: BackupReport['snapshot'] | undefined): number | undefined =>
    point ? point.time / MS_PER_SECOND : undefined;
  gauge(registry, 'reknit_backup_active', 'Whether this agent runs the backup.', () => report() && Number(own() !== undefined));
  gauge(registry, 'reknit_backup_lag_seconds', 'Seconds of writes that would be lost with all disks.', () => own()?.lostSeconds);
  gauge(registry, 'reknit_backup_last_snapshot_timestamp_seconds', 'When the newest snapshot was taken.', () =>
    secondsOf(own()?.snapshot),
  );
  gauge(registry, 'reknit_backup_last_verified_timestamp_seconds', 'When a backup was last restored and verified.', () =>
    secondsOf(own()?.verified),
  );
  gauges(registry, 'reknit_backup_problem', '1 for each kind of problem that the backup has.', ['kind'], () =>
    (own()?.problems ?? []).map(({ kind }) => [{ kind }, 1]),
  );
}

// Gauges for the signals of the components' detectors, computed on each scrape.

export interface SignalSource {
  readonly subjects: () => readonly string[];
  readonly signals: (subject: string) => readonly Signal[];
}

export function addSignalGauges(registry: Registry, { subjects, signals }: SignalSource): void {
  const each = <Sample>(sampleOf: (subject: string, signal: Signal) => readonly Sample[]): readonly Sample[] =>
    subjects().flatMap((subject) => signals(subject).flatMap((signal) => sampleOf(subject, signal)));
  gauges(registry, 'reknit_signal_bad', '1 if a detector reports the component as failing.', ['subject', 'signal'], () =>
    each((subject, signal) => [[{ subject, signal: signalKey(signal) }, isBadSignal(signal) ? 1 : 0] as const]),
  );
  gauges(registry, 'reknit_probe_duration_seconds', 'How long the last answer took.', ['subject', 'probe'], () =>
    each((subject, signal) =>
      signal.kind === 'probe' ? [[{ subject, probe: signal.name }, signal.tookMs / MS_PER_SECOND] as const] : [],
    ),
  );
  gauges(registry, 'reknit_probe_failures_in_a_row', 'Failures since the last good answer.', ['subject', 'probe'], () =>
    each((subject, signal) =>
      signal.kind === 'probe' ? [[{ subject, probe: signal.name }, signal.failuresInARow] as const] : [],
    ),
  );
}

// Gauges that are read when somebody asks, and hold nothing in between.

/** A gauge without a value is left out. */
function gauge(registry: Registry, name: string, help: string, read: () => number | null | undefined): void {
  new Gauge({
    name,
    help,
    registers: [registry],
    collect() {
      const value = read() ?? undefined;
      if (value === undefined) this.remove();
      else this.set(value);
    },
  });
}

type Sample = readonly [labels: Readonly<Record<string, string>>, value: number];

/** Label sets that no longer apply disappear at the next read. */
function gauges(registry: Registry, name: string, help: string, labelNames: string[], read: () => readonly Sample[]): void {
  new Gauge({
    name,
    help,
    labelNames,
    registers: [registry],
    collect() {
      this.reset();
      for (const [labels, value] of read()) this.set({ ...labels }, value);
    },
  });
}
