// The tables of components: their declarations, and the state of their instances.

import { means } from '@reknit/base/codes';
import { fillIn, subjectsOf } from '@reknit/config';
import {
  describeRole,
  type HealthCondition,
  type InstanceRole,
  type SubjectHealth,
  type SubjectState,
  type SubjectStatus,
  stateOf,
} from '@reknit/health';
import type { AgentConfig, AgentStatus } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { type Usage, usageByPid } from '@reknit/linux';
import { type KeptFiles, keepsHost, sayKeptFiles } from '@reknit/model';
import { formatBytes, formatElapsed } from '@reknit/operations/common';
import { titledTable } from './table.js';
import type { Paint } from './terminal.js';

export const WATCH_ENDED = 'The watch has ended, and has left the services as they are.';

/** True for `reknit watch`, unless a file has given it programs to run. */
export const onlyWatches = ({ isOfWatch, components = [] }: Pick<AgentConfig, 'isOfWatch' | 'components'>): boolean =>
  isOfWatch === true && components.every(({ policy }) => policy.isOwned);

export function describeComponents(components: readonly ProcessComponent[]): readonly string[] {
  return components.map(({ name, instances, ports, command, policy, driver, replication, proxy, unit, container, schedule }) => {
    if (schedule !== undefined) return `${name} at ${schedule.cron} ${schedule.timeZone}: ${command.join(' ')}`;
    const restraint = policy.mode === 'active' ? '' : ` (${policy.mode} only)`;
    if ((unit ?? container) !== undefined)
      return `${name}: ${unit === undefined ? `container ${container}` : `unit ${unit}`}${restraint}`;
    const behind = proxy === undefined ? '' : `, behind ${proxy.port}`;
    const where = ports.length === 0 ? '' : ` on ${ports.slice(0, instances).join(', ')}${behind}`;
    const mode = replication !== undefined && replication.peers.length > 1 ? `, ${replication.mode}` : '';
    return `${name} × ${instances}${where}: ${replication === undefined ? command.join(' ') : driver + mode}${restraint}`;
  });
}

export interface InstanceRow extends Partial<Usage> {
  readonly name: string;
  readonly pid: number | null;
  readonly state: SubjectStatus['state'];
  readonly health?: SubjectHealth;
  readonly address: string | null;
  readonly slow?: string;
  readonly isUnprobed?: boolean;
  readonly files?: KeptFiles;
  readonly restarts?: number;
}

/** @param isNode leaves out the store's own nodes */
export const instanceRows = ({ subjects }: AgentStatus, isNode: (subject: string) => boolean): readonly InstanceRow[] =>
  subjects
    .filter(({ subject }) => !isNode(subject))
    .map(({ subject, process, state, health, endpoint, slow, isUnprobed, files }) => ({
      name: subject,
      pid: process?.pid || null,
      state,
      ...(health && { health }),
      address: endpoint.includes('://') ? endpoint : null,
      ...(slow === undefined ? {} : { slow }),
      ...(isUnprobed && { isUnprobed }),
      ...(files && { files }),
    }));

/** The agent runs on this machine, so its processes are measured here. */
export function withUsage(rows: readonly InstanceRow[], { subjects }: AgentStatus): readonly InstanceRow[] {
  const own = subjects.filter(({ subject }) => rows.some(({ name }) => name === subject));
  const usage = usageByPid(own.flatMap(({ process }) => (process?.pid ? process : [])));
  return rows.map((row) => ({
    ...row,
    restarts: own.find(({ subject }) => subject === row.name)?.restarts ?? 0,
    ...usage.get(row.pid ?? 0),
  }));
}

export function instanceTable(
  paint: Paint,
  rows: readonly InstanceRow[],
  components: readonly ProcessComponent[] = [],
  agent?: AgentStatus,
): readonly string[] {
  const isMeasured = rows.some(({ restarts }) => restarts !== undefined);
  return titledTable(
    paint,
    ['instance', 'pid', 'state', 'address', ...(isMeasured ? ['uptime', 'restarts', 'cpu time', 'memory'] : [])],
    rows.map((row) => [
      paint.bold(row.name),
      String(row.pid ?? '–'),
      paintState(paint, stateOf(agent?.subjects.find(({ subject }) => subject === row.name) ?? row), row),
      addressOf(row, components) ?? '–',
      ...(isMeasured ? usageCells(row) : []),
    ]),
  );
}

function paintState(paint: Paint, state: SubjectState, { slow, isUnprobed, health }: Partial<InstanceRow> = {}): string {
  if (state === 'running' && isUnprobed) return health?.clients === 'serves' ? paint.green('serving') : 'running, not probed';
  // To the engine a timer's job is finished for as long as nothing is wrong with it.
  if (state === 'finished' && means(health?.reason, 'job.runs')) return 'running';
  if (state === 'running') return paint.green(state) + (slow === undefined ? '' : paint.yellow(', slow'));
  return (state === 'down' ? paint.red : state === 'degraded' ? paint.yellow : paint.dim)(state);
}

/** The agent gives every port as a URL, but only a probe of that port shows that the program speaks HTTP there. */
export function addressOf({ name, state, address }: InstanceRow, components: readonly ProcessComponent[]): string | undefined {
  if (state === 'elsewhere' || address === null) return undefined;
  if (!address.startsWith('http')) return address;
  const { host, port } = new URL(address.replace(/^https?:/, 'tcp:'));
  const component = components.find((each) => subjectsOf(each).includes(name));
  const url = component?.detect
    .flatMap((spec) => (spec.kind === 'probe' && spec.probe.kind === 'http' ? [fillIn(spec.probe.url, { port })] : []))
    .find((each) => each.split('/')[2]?.endsWith(`:${port}`));
  return url === undefined ? host : `${url.split(':')[0]}://${host}`;
}

const usageCells = ({ uptimeMs, restarts, cpuMs, memoryBytes }: InstanceRow): readonly string[] => [
  formatUptime(uptimeMs),
  `${restarts}`,
  formatElapsed(cpuMs),
  memoryBytes === undefined ? '–' : formatBytes(memoryBytes),
];

const HOUR_MS = 3_600_000;

function formatUptime(ms: number | undefined): string {
  if (ms === undefined) return '–';
  const hours = Math.floor(ms / HOUR_MS);
  return hours < 48 ? formatElapsed(ms < 1000 ? ms : ms - (ms % 1000)) : `${Math.floor(hours / 24)} d ${hours % 24} h`;
}

/** Returns the agent's own summary, which `why` and `incident` show too. It is empty for a healthy subject. */
export function subjectLines(paint: Paint, status: SubjectStatus): readonly string[] {
  const { subject, reason, heldBy, escalated, summary = reason, next } = status;
  const state = stateOf(status);
  if (state === 'finished' && escalated === undefined) return [];
  if (summary === undefined || (reason ?? heldBy ?? escalated) === undefined) return [];
  // The condition of a unit or a container has told the rest.
  if (status.isOwned && heldBy === undefined) return [];
  const word = paintState(paint, state);
  // The word in front already names the state.
  const text = summary.replace(new RegExp(`^${state}(?:: |, )`), '');
  return [`  ${word}  ${subject}  ${text}${next === undefined || text.includes(next) ? '' : `; next:  ${next}`}`];
}

/** Names an instance that may be expected to move, and does not. One that is declared to stay needs no mention. */
export function stayLines(paint: Paint, { subject, files, isMovable, heldBy }: SubjectStatus): readonly string[] {
  if (!isMovable || !keepsHost(files) || files.kind === 'declared' || heldBy !== undefined) return [];
  return [`  ${paint.dim('stays')}  ${subject}  ${sayKeptFiles(subject, files).text}`];
}

/** Nobody has declared whom a unit or a container calls, so `status` shows what was seen. */
export function callTable(
  paint: Paint,
  conditions: readonly HealthCondition[],
  agent: AgentStatus | undefined,
): readonly string[] {
  if (agent?.subjects.some(({ isOwned }) => isOwned) !== true) return [];
  const rows = conditions.flatMap(({ name, calls }) =>
    calls === undefined ? [] : [[paint.bold(name), calls.toSorted().join(', ')]],
  );
  return rows.length === 0 ? [] : titledTable(paint, ['service', 'calls'], rows);
}

/** Lists the instances of all databases, on all hosts. The only instance of a single machine has no role worth a row. */
export function roleTable(paint: Paint, conditions: readonly HealthCondition[]): readonly string[] {
  const roles = conditions.flatMap(({ roles = [] }) => (roles.length === 1 && roles[0]!.host === undefined ? [] : roles));
  const hasHosts = roles.some(({ host }) => host !== undefined);
  const paintRole = (role: InstanceRole): string =>
    (role.role === 'primary' ? paint.green : role.isStreaming === true ? String : paint.yellow)(describeRole(role));
  const rows = roles.map((role) => [paint.bold(role.subject), ...(hasHosts ? [role.host ?? '–'] : []), paintRole(role)]);
  // The reason of any other condition is printed, and has these notes.
  const notes = conditions
    .filter(({ state }) => state === 'ok')
    .flatMap(({ name, notes: own = [], differences = [], unreplicated = [] }) =>
      [...own, ...differences, ...unreplicated.map((text) => `a change of primary would lose ${text}`)].map(
        (text) => `  ${paint.yellow('note')}  ${name}: ${text}`,
      ),
    );
  return rows.length === 0 ? notes : [...titledTable(paint, ['database', ...(hasHosts ? ['host'] : []), 'role'], rows), ...notes];
}
