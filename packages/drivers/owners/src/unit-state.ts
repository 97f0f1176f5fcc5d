// Makes the state of a unit from its properties and from what systemd has said about it.
import { exitOf, type JournalEntry } from './journal.js';
import type { ServiceEnd, ServiceExit, ServicePhase, ServiceState } from './owner.js';
import { SETUP_PROPERTIES } from './setup-failure.js';
import { isService, type Properties, textOf } from './systemctl.js';
import { DEPENDENCY_PROPERTIES } from './unit-bindings.js';
import { PURPOSE_PROPERTIES } from './unit-purpose.js';

const START_COMMANDS = ['ExecStartPre', 'ExecStart', 'ExecStartPost', 'ExecMount', 'ExecActivate'];

export const STATE_PROPERTIES: readonly string[] = [
  ...['Id', 'LoadState', 'ActiveState', 'SubState', 'Result', 'Job', 'InvocationID', 'NRestarts', 'MainPID', 'ControlGroup'],
  ...[
    'ExecMainCode',
    'ExecMainStatus',
    'RestartUSec',
    ...START_COMMANDS,
    'ActiveEnterTimestamp',
    'StateChangeTimestamp',
    'StateChangeTimestampMonotonic',
  ],
  ...['AssertResult', 'AssertTimestampMonotonic'],
  ...PURPOSE_PROPERTIES,
  ...SETUP_PROPERTIES,
  ...DEPENDENCY_PROPERTIES,
];

export function phaseOf({ id, load, active, sub }: Readonly<Record<'id' | 'load' | 'active' | 'sub', string>>): ServicePhase {
  if (sub.includes('auto-restart')) return 'restarting';
  if (active === 'activating') return 'starting';
  if (active === 'deactivating') return 'stopping';
  if (active === 'failed') return 'down';
  if (active === 'inactive' || active === '') return load === 'not-found' || load === '' ? 'missing' : 'down';
  return sub === 'exited' || !isService(id) ? 'finished' : 'running';
}

export const phaseIn = (unit: Properties): ServicePhase =>
  phaseOf({
    id: textOf(unit, 'Id'),
    load: textOf(unit, 'LoadState'),
    active: textOf(unit, 'ActiveState'),
    sub: textOf(unit, 'SubState'),
  });

/** A start may fail before there is a main process, as when nginx tests its configuration. */
function exitIn(unit: Properties): ServiceExit | undefined {
  const [code, status] = [textOf(unit, 'ExecMainCode'), Number(textOf(unit, 'ExecMainStatus'))];
  // Only a service has a main process.
  const ofMain = Number(code) === 0 ? undefined : exitOf(code === '1' ? 'exited' : 'killed', status);
  if (textOf(unit, 'Result') === 'success' || (ofMain !== undefined && status !== 0)) return ofMain;
  const commands = START_COMMANDS.flatMap((key) => unit.get(key) ?? []);
  const failed = commands
    .map((text) => /ignore_errors=no .* code=(exited|killed|dumped) ; status=([1-9]\d*)/.exec(text))
    .find(Boolean);
  return failed ? exitOf(failed[1] === 'exited' ? 'exited' : 'killed', Number(failed[2])) : ofMain;
}

/** Returns the index of systemd's first line about the last start, or -1. */
function lastStartIn(said: readonly JournalEntry[], result: string): number {
  const kinds = said.map(({ event }) => event?.kind);
  const start = kinds.lastIndexOf('start');
  const stop = Math.max(kinds.lastIndexOf('stop-request'), kinds.lastIndexOf('stop'));
  // A start that fails before it has a process, as without its env file, is not announced. The stop before it says nothing of it.
  if (stop > start && result !== 'success' && said.findLastIndex(({ isFailedStart }) => isFailedStart) > stop) return stop + 1;
  // systemd may say both "Starting" and "Started".
  return kinds[start - 1] === 'start' ? start - 1 : start;
}

/** What the journal tells about a unit that is down, as far as it may be read. */
export interface UnitRecords {
  /** systemd's last lines about it. */
  readonly said: readonly JournalEntry[];
  readonly dependency?: ServiceEnd['dependency'];
}

/** A start that a condition has skipped is no failure. One that an assertion has refused is, although it leaves no result. */
function resultOf(unit: Properties): string {
  if (textOf(unit, 'AssertResult') === 'no' && Number(textOf(unit, 'AssertTimestampMonotonic')) > 0) return 'assert';
  // A mount that systemd has forgotten, and a target, have no result.
  return ['exec-condition', ''].includes(textOf(unit, 'Result')) ? 'success' : textOf(unit, 'Result');
}

function endOf(unit: Properties, { said, dependency }: UnitRecords): ServiceEnd {
  const kinds = said.map(({ event }) => event?.kind);
  const result = resultOf(unit);
  const start = lastStartIn(said, result);
  const last = said.slice(Math.max(start, 0));
  const startedAt = said[start]?.line.at;
  // How its process took the stop says nothing about the failure.
  if (dependency !== undefined) {
    const hasFailed = dependency.hasFailed || said.at(-1)?.lacksDependency === true;
    return { reason: hasFailed ? 'failure' : 'exit', isOutOfMemory: false, detail: 'dependency', dependency };
  }
  const has = (kind: string): boolean => last.some(({ event }) => event?.kind === kind);
  const exit = exitIn(unit) ?? last.findLast(({ event }) => event?.exit !== undefined)?.event?.exit;
  // At the start limit, `Result` keeps the reason of the last failure, and only the journal names the limit.
  const isAtLimit =
    result === 'start-limit-hit' || last.some(({ line }) => line.text.includes('Start request repeated too quickly'));
  const wasRequested = kinds.lastIndexOf('stop') > kinds.lastIndexOf('failure') && has('stop');
  const reason = (): ServiceEnd['reason'] => {
    if (wasRequested || (has('stop-request') && !isAtLimit)) return 'request';
    // A requested stop that times out has this result too.
    if (result === 'timeout' && said.length === 0 && phaseIn(unit) === 'down') return 'unknown';
    if (result !== 'success' || has('failure')) return 'failure';
    return has('start') || phaseIn(unit) === 'restarting' ? 'exit' : 'unknown';
  };
  const detail = isAtLimit ? 'start-limit-hit' : result;
  return {
    reason: reason(),
    isOutOfMemory: result === 'oom-kill' || has('out-of-memory'),
    // A one-shot that was started too often has done nothing wrong by exiting.
    ...(exit !== undefined && !(isAtLimit && exit.code === 0 && textOf(unit, 'Type') === 'oneshot') && { exit }),
    ...(detail !== 'success' && { detail }),
    ...(startedAt !== undefined && { startedAt }),
  };
}

/** `Restart=always` with a pause of minutes runs a job again and again, as a timer would. */
const isBetweenRuns = (unit: Properties): boolean =>
  phaseIn(unit) === 'restarting' &&
  textOf(unit, 'Result') === 'success' &&
  /^\d+(?:min|h|d|w)\b/.test(textOf(unit, 'RestartUSec'));

export function stateOf(name: string, unit: Properties, job: ServiceState['job'], records: UnitRecords): ServiceState {
  const phase = isBetweenRuns(unit) ? 'finished' : phaseIn(unit);
  if (phase === 'missing') return { name, phase, restarts: 0 };
  const [invocation, cgroup, pid] = [textOf(unit, 'InvocationID'), textOf(unit, 'ControlGroup'), Number(textOf(unit, 'MainPID'))];
  const [, day, time] = textOf(unit, phase === 'running' ? 'ActiveEnterTimestamp' : 'StateChangeTimestamp').split(' ');
  // systemd forgets a stopped unit that nothing refers to.
  const since = Date.parse(`${day}T${time}Z`) || records.said.at(-1)?.line.at;
  return {
    name,
    phase,
    restarts: Number(textOf(unit, 'NRestarts')),
    ...(job !== undefined && { job }),
    ...(invocation !== '' && { invocation }),
    ...(pid > 0 && { pid }),
    ...(cgroup !== '' && { cgroup }),
    ...(since !== undefined && { since }),
    ...((phase === 'down' || phase === 'restarting') && { end: endOf(unit, records) }),
  };
}

/** Reads `systemctl list-jobs`, and returns the job of each unit. */
export function jobsIn(listing: string): ReadonlyMap<string, ServiceState['job']> {
  const jobOf = (type: string): ServiceState['job'] =>
    (['stop', 'restart', 'reload'] as const).find((job) => type.includes(job)) ?? 'start';
  return new Map([...listing.matchAll(/^ *\d+ +(\S+) +(\S+)/gm)].map(([, unit, type]) => [unit!, jobOf(type!)]));
}
