// `reknit status`: the conditions of the whole fleet, each member's own status, and what the agent knows of its processes.

import { noticesAmong } from '@reknit/health';
import type { AgentStatus } from '@reknit/host/agent';
import { isPlannedChange } from '@reknit/model';
import {
  type ClusterStatus,
  declaredAt,
  type FoundCluster,
  findCluster,
  layoutIn,
  type MemberView,
  noteOnGrowth,
  readStatus,
  silentAgentSentence,
  siteOf,
  subjectAt,
  task,
  type UnsafeSetting,
  unsafeSettingsIn,
} from '@reknit/operations/cluster';
import { formatBytes, formatCount, OperationError, warnings } from '@reknit/operations/common';
import { planSentence } from '@reknit/operations/reconfigure';
import * as v from 'valibot';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { backupLines, databaseBackupLines } from '../output/backup-status.js';
import {
  callTable,
  type InstanceRow,
  instanceRows,
  instanceTable,
  roleTable,
  stayLines,
  subjectLines,
  withUsage,
} from '../output/components.js';
import { conditionLines } from '../output/conditions.js';
import { jsonDocument } from '../output/json.js';
import { releaseLines } from '../output/releases.js';
import { killSwitchSentence, restraintLines } from '../output/restraints.js';
import { drainedSentences, rolloutSentence } from '../output/rollout.js';
import type { Paint } from '../output/sanitize.js';
import { scheduleTable } from '../output/schedules.js';
import { adviceOf, distinctIncidents, noteOnOtherDirectory, whyUnreachable } from '../output/status-advice.js';
import { titledTable } from '../output/table.js';
import { createTerminal, type Terminal } from '../output/terminal.js';
import { watchLines } from '../output/watch.js';
import type { Output } from '../schemas/outputs.js';
import { paintRole } from './member-table.js';

export interface StatusOptions extends QueryOptions {
  /** Judges this host and the store only. */
  readonly local?: boolean;
}

type Report = ClusterStatus & { readonly instances: readonly InstanceRow[]; readonly unsafe?: readonly UnsafeSetting[] };

/** The report when no cluster was found. */
const NOWHERE: Report = {
  instances: [],
  health: 'unreachable',
  conditions: [],
  cluster: { endpoints: [], dataDir: undefined },
  members: [],
  agent: undefined,
  plan: undefined,
  upgrade: undefined,
};

export const STATUS = task(
  'status',
  v.object({ local: v.exactOptional(v.boolean()) }),
  async (options: StatusOptions): Promise<Report> => {
    const report = await readStatus(addressed(options), options.local === true ? 'local' : 'fleet');
    const growth = report.cluster.dataDir && noteOnGrowth(report.cluster.dataDir);
    if (growth) warnings.publish(`warning: ${growth}`);
    const instances = report.agent === undefined ? [] : instancesOf(report.agent, report.members);
    return { ...report, instances, unsafe: unsafeSettingsIn(report.cluster.dataDir) };
  },
);

export async function status(options: StatusOptions): Promise<number> {
  const report = await STATUS.run(options);
  if (options.json === true) jsonDocument<'status'>(reportJson(report));
  else show(createTerminal(), { ...report, cluster: options.remote ?? report.cluster });
  if (report.health === 'unreachable') return EXIT.unreachable;
  return report.health === 'healthy' ? EXIT.ok : EXIT.failed;
}

/** With --json a report is printed in any case, and the error goes to standard error. */
function addressed({ endpoints, json }: QueryOptions): FoundCluster {
  try {
    return findCluster(endpoints);
  } catch (error) {
    if (json === true && error instanceof OperationError && error.code === 'unreachable')
      jsonDocument<'status'>(reportJson(NOWHERE));
    throw error;
  }
}

function reportJson({
  health,
  conditions,
  cluster,
  members,
  agent,
  silentPid,
  plan,
  upgrade,
  instances,
  unsafe = [],
}: Report): Output<'status'> {
  return {
    format: 1,
    health,
    conditions,
    notices: noticesAmong(conditions),
    ...(unsafe.length > 0 && { unsafe }),
    dataDir: cluster.dataDir ?? null,
    members: members.map(({ endpoint, name, role, ...rest }) => {
      const subject = subjectAt(agent, endpoint);
      return {
        name,
        endpoint,
        role,
        ...rest,
        ...(subject === undefined ? {} : { process: processJson(subject) }),
      };
    }),
    instances,
    agent: agent === undefined ? null : agentJson(agent),
    ...(silentPid === undefined ? {} : { silentAgent: { pid: silentPid } }),
    plan: plan ?? null,
    upgrade: upgrade ?? null,
    revision: agent?.declaration.revision ?? null,
    rollout: agent?.declaration.rollout ?? null,
    restarts: agent?.restarts?.flatMap(({ rollout }) => rollout ?? []),
    releases: agent?.releases,
    backup: agent?.backup ?? null,
    pauses: agent?.pauses ?? [],
    modes: agent?.modes ?? [],
    drainedHosts: agent?.drainedHosts,
    killSwitch: agent?.killSwitch ?? null,
    watch: agent?.watch,
    openIncidents: (agent?.open ?? []).map(({ id, subject, phase }) => ({ id, subject, phase: phase.kind })),
  };
}

/** Returns the supervised subjects that are not members. */
const instancesOf = (agent: AgentStatus, members: readonly MemberView[]): readonly InstanceRow[] =>
  withUsage(
    instanceRows(agent, (subject) => members.some(({ name }) => name === subject)),
    agent,
  );

const agentJson = ({ process, observer, since, metricsUrl, store, otherAgents }: AgentStatus): Output<'status'>['agent'] => ({
  pid: process.pid,
  observer,
  since,
  metricsUrl: metricsUrl ?? null,
  store: store ?? null,
  otherAgents: otherAgents ?? [],
});

const processJson = ({
  state,
  process,
  restarts,
  reason,
}: AgentStatus['subjects'][number]): Output<'status'>['members'][number]['process'] => ({
  state,
  pid: process?.pid ?? null,
  restarts,
  ...(reason === undefined ? {} : { reason }),
});

const UPGRADED = 'runs the new version; when you no longer need to roll back, run  reknit upgrade finish';

const PRIVATE_STORE = 'is the private store in which Reknit records which instance of a database is the primary';

/** Nobody has asked for that store, so it is shown only while it is ill. It is not ill while nothing runs. */
function withoutPrivateStore(report: Report): Pick<Report, 'conditions' | 'members'> {
  const isOfStore = ({ kind }: Report['conditions'][number]): boolean => kind === 'store' || kind === 'member';
  const isIll = report.health !== 'unreachable' && report.conditions.some((each) => isOfStore(each) && each.state !== 'ok');
  return isIll ? report : { conditions: report.conditions.filter((each) => !isOfStore(each)), members: [] };
}

function show(terminal: Terminal, report: Report): void {
  const { paint } = terminal;
  const { health, agent, cluster, plan, upgrade, instances } = report;
  const isPrivate = layoutIn(cluster)?.privateStore !== undefined;
  const { conditions, members } = isPrivate ? withoutPrivateStore(report) : report;
  for (const line of conditionLines(paint, health, conditions)) terminal.line(line);
  terminal.line();
  const components = declaredAt(siteOf(cluster))?.components;
  const tables = [
    members.length === 0 ? [] : table(paint, members, agent),
    instances.length === 0 ? [] : instanceTable(paint, instances, components, agent),
    scheduleTable(paint, conditions, Date.now()),
    roleTable(paint, conditions),
    callTable(paint, conditions, agent),
  ];
  for (const lines of tables.filter(({ length }) => length > 0)) {
    for (const line of lines) terminal.line(line);
    terminal.line();
  }
  if (isPrivate && members.length > 0) terminal.line(`  ${paint.yellow('note')}  ${members[0]?.name} ${PRIVATE_STORE}`);
  if (plan !== undefined) terminal.line(`  ${paint.yellow('under way')}  ${planSentence(plan)}`);
  if (upgrade?.waitsFor.length === 0)
    terminal.line(`  ${paint.yellow('upgrade')}  ${isPrivate ? 'Reknit' : 'every member and agent'} ${UPGRADED}`);
  const underWay = conditions.flatMap(({ loss }) => loss?.underWay ?? []);
  const asked = { cluster, underWay, layout: layoutIn(cluster), members, agent, isHealthy: health === 'healthy' };
  for (const line of whyUnreachable(asked)) terminal.line(`  ${paint.red('unreachable')}  ${line}`);
  const ofStore = agent?.backup === undefined ? [] : backupLines(paint, agent.backup, Date.now());
  for (const line of [...ofStore, ...databaseBackupLines(paint, conditions), ...watchLines(paint, agent, conditions)])
    terminal.line(line);
  const jobs = conditions.filter(({ kind }) => kind === 'schedule').map(({ name }) => name);
  showAgent(terminal, agent, jobs);
  for (const { text } of report.unsafe ?? []) terminal.line(`  ${paint.red('unsafe')}  ${text}`);
  const note = noteOnOtherDirectory(cluster);
  if (note !== undefined) terminal.line(`  ${paint.yellow('note')}  ${note}`);
  terminal.line(`  ${report.silentPid === undefined ? adviceOf(asked, Date.now()) : silentAgentSentence(report.silentPid)}`);
}

const rolloutsOf = (agent: AgentStatus | undefined): readonly AgentStatus['declaration'][] =>
  agent === undefined ? [] : [agent.declaration, ...(agent.restarts ?? [])];

const warningsOf = (agent: AgentStatus | undefined): readonly string[] =>
  [
    ...rolloutsOf(agent).flatMap(({ rollout }) => drainedSentences(rollout)),
    agent?.unsharedRestraints,
    agent?.undeliveredPage,
    ...(agent?.pageWarnings ?? []),
  ].filter((text) => text !== undefined);

/** Prints what the agent is doing, what restrains it, and which other agents it knows. */
function showAgent(terminal: Terminal, agent: AgentStatus | undefined, jobs: readonly string[]): void {
  const { paint } = terminal;
  for (const subject of agent?.subjects ?? []) for (const line of subjectLines(paint, subject)) terminal.line(line);
  for (const line of (agent?.subjects ?? []).flatMap((each) => stayLines(paint, each))) terminal.line(line);
  for (const each of agent === undefined ? [] : distinctIncidents(agent))
    terminal.line(
      `  ${paint.yellow(isPlannedChange(each) ? 'change' : 'open')}  ${each.subject}  ${each.phase.kind}  ${each.id}`,
    );
  for (const line of releaseLines(agent?.releases)) terminal.line(line);
  for (const change of rolloutsOf(agent).flatMap((each) => rolloutSentence(each) ?? []))
    terminal.line(`  ${paint.yellow('change')}  ${change}`);
  for (const text of warningsOf(agent)) terminal.line(`  ${paint.red('warning')}  ${text}`);
  for (const line of restraintLines(paint, agent, jobs)) terminal.line(line);
  for (const host of agent?.drainedHosts ?? [])
    terminal.line(`  ${paint.yellow('drained')}  host ${host} takes no instances; undo with  reknit host undrain ${host}`);
  const thrown = killSwitchSentence(agent?.killSwitch);
  if (thrown !== undefined) terminal.line(`  ${paint.red('kill switch')}  ${thrown}`);
  for (const other of agent?.otherAgents ?? []) terminal.line(otherAgentLine(paint, other));
}

/** The default name only repeats the host. */
function otherAgentLine(paint: Paint, { name, host, standing }: NonNullable<AgentStatus['otherAgents']>[number]): string {
  const label = standing === 'alive' ? paint.dim('agent') : paint.yellow('agent');
  return `  ${label}  ${name === `agent of ${host}` ? '' : `${name} `}on ${host}  ${standing}`;
}

function table(paint: Paint, members: readonly MemberView[], agent: AgentStatus | undefined): readonly string[] {
  const round = members.find(({ replica }) => replica !== undefined)?.replica?.roundName ?? 'term';
  const number = (value: number | undefined): string => (value === undefined ? '–' : formatCount(value));
  const rows = members.map((member) => {
    const subject = subjectAt(agent, member.endpoint);
    return [
      paint.bold(member.name),
      String(subject?.process?.pid ?? '–'),
      paintRole(paint, member.role),
      member.endpoint,
      number(member.revision),
      number(member.raftAppliedIndex),
      protocolOf(member),
      number(member.replica?.round ?? member.raftTerm),
      member.dbSize === undefined ? '–' : formatBytes(member.dbSize),
      number(subject?.restarts),
    ];
  });
  return titledTable(
    paint,
    ['node', 'pid', 'role', 'clients', 'revision', 'applied', 'protocol', round, 'size', 'restarts'],
    rows,
  );
}

/** Adds the replica's current phase, if the protocol names one. */
function protocolOf({ replica }: MemberView): string {
  if (replica === undefined) return '–';
  return replica.phase === null ? replica.protocol : `${replica.protocol}, ${replica.phase}`;
}
