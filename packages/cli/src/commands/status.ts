// `reknit status`: the conditions of the whole fleet, each member's own status, and what the agent knows of its processes.
import type { ClusterConfiguration, PlanUnderWay } from '@reknit/client';
import type { AgentStatus } from '@reknit/host/agent';
import {
  clientUrl,
  connectTo,
  evidenceOf,
  type FoundCluster,
  findCluster,
  isSpread,
  type Layout,
  type MemberView,
  queryAgent,
  readExternalAgents,
  readLayout,
  readMembers,
  roleOf,
  silentAgentSentence,
  type Upgrade,
} from '@reknit/operations/cluster';
import { formatBytes, formatCount, OperationError } from '@reknit/operations/common';
import { deriveConditions, type Health, type HealthCondition, healthOf, localEvidence } from '@reknit/recovery';
import { EXIT, type ExitCode } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { backupLines } from '../output/backup-status.js';
import { type InstanceRow, instanceRows, instanceTable, subjectLines } from '../output/components.js';
import { conditionLines } from '../output/conditions.js';
import { jsonDocument } from '../output/json.js';
import { killSwitchSentence, modeSentence, pauseSentence } from '../output/restraints.js';
import { rolloutSentence } from '../output/rollout.js';
import type { Paint } from '../output/sanitize.js';
import { adviceOf, noteOnOtherDirectory, whyUnreachable } from '../output/status-advice.js';
import { renderTable } from '../output/table.js';
import { createTerminal, type Terminal } from '../output/terminal.js';
import { paintRole } from './member-table.js';
import { planSentence } from './reconfigure.js';

export interface StatusOptions extends QueryOptions {
  /** Judges this host and the store only. */
  readonly local?: boolean;
}

interface Report {
  readonly health: Health;
  readonly conditions: readonly HealthCondition[];
  readonly cluster: FoundCluster;
  readonly members: readonly MemberView[];
  readonly agent: AgentStatus | undefined;
  /** The pid of an agent that runs but does not answer. */
  readonly silentPid?: number | undefined;
  /** The change of members or protocol that is under way. */
  readonly plan: PlanUnderWay | undefined;
  /** The unfinished upgrade, if there is one. */
  readonly upgrade: Upgrade | undefined;
}

/** The report when no cluster was found. */
const NOWHERE: Report = {
  health: 'unreachable',
  conditions: [],
  cluster: { endpoints: [], dataDir: undefined },
  members: [],
  agent: undefined,
  plan: undefined,
  upgrade: undefined,
};

export async function status(options: StatusOptions): Promise<number> {
  const cluster = clusterOf(options);
  const [{ answers, configuration }, elsewhere, { answer: agent, silentPid }] = await Promise.all([
    askMembers(cluster),
    // The agent itself reports an outage of an external etcd.
    readExternalAgents(cluster).catch(() => undefined),
    queryAgent(cluster.dataDir, (connection) => connection.status({ withEvidence: true })),
  ]);
  const members = answers.map((member) => ({
    ...member,
    name: nameIn(cluster, member.endpoint) ?? member.name,
    role: roleOf(member.role, subjectOf(agent, member.endpoint)),
  }));
  const upgrade = combinedUpgrade(configuration?.upgrade, elsewhere?.upgrade);
  const dataDir = layoutIn(cluster) === undefined ? undefined : cluster.dataDir;
  const evidence = evidenceOf({ dataDir, members, agent, silentPid }, Date.now());
  const conditions = deriveConditions(options.local === true ? localEvidence(evidence) : evidence);
  const isAnswered = agent !== undefined || members.some(({ role }) => role !== 'unreachable');
  const health = isAnswered ? healthOf(conditions) : 'unreachable';
  const report = { health, conditions, silentPid, cluster, members, agent, plan: configuration?.plan, upgrade };
  if (options.json === true) jsonDocument(reportJson(report));
  else show(createTerminal(), report);
  return exitCodeOf(report);
}

/** With --json a report is printed in any case, and the error goes to standard error. */
function clusterOf({ endpoints, json }: QueryOptions): FoundCluster {
  try {
    return findCluster(endpoints);
  } catch (error) {
    if (json === true && error instanceof OperationError && error.code === 'unreachable') jsonDocument(reportJson(NOWHERE));
    throw error;
  }
}

/** A deployment of components alone has no members to ask. */
async function askMembers(
  cluster: FoundCluster,
): Promise<{ answers: readonly MemberView[]; configuration: ClusterConfiguration | undefined }> {
  const { endpoints } = cluster;
  if (endpoints.length === 0) return { answers: [], configuration: undefined };
  const client = connectTo(cluster);
  const layout = layoutIn(cluster);
  const areSpread = layout === undefined || isSpread(layout);
  const [answers, configuration] = await Promise.all([
    readMembers(client, cluster, { areSpread, withOthers: true }),
    // A failure is ignored, because silent members are reported anyway.
    client.configuration.show({ timeoutMs: CONFIGURATION_TIMEOUT_MS }).catch(() => undefined),
  ]);
  client.close();
  return { answers, configuration };
}

const CONFIGURATION_TIMEOUT_MS = 1500;

/** Combines the upgrade of the members with that of agents whose records are in an external etcd. */
function combinedUpgrade(members: Upgrade | undefined, agents: Upgrade | undefined): Upgrade | undefined {
  if (members === undefined || agents === undefined) return members ?? agents;
  return { to: Math.max(members.to, agents.to), waitsFor: [...members.waitsFor, ...agents.waitsFor] };
}

const layoutIn = ({ dataDir }: FoundCluster): Layout | undefined => (dataDir === undefined ? undefined : readLayout(dataDir));

function nameIn(cluster: FoundCluster, endpoint: string): string | undefined {
  return layoutIn(cluster)?.nodes.find((node) => clientUrl(node) === endpoint)?.name;
}

function exitCodeOf({ health }: Report): ExitCode {
  if (health === 'unreachable') return EXIT.unreachable;
  return health === 'healthy' ? EXIT.ok : EXIT.failed;
}

const subjectOf = (agent: AgentStatus | undefined, endpoint: string): AgentStatus['subjects'][number] | undefined =>
  agent?.subjects.find((subject) => subject.endpoint === endpoint);

function reportJson({ health, conditions, cluster, members, agent, silentPid, plan, upgrade }: Report): object {
  return {
    format: 1,
    health,
    conditions,
    dataDir: cluster.dataDir ?? null,
    members: members.map(({ endpoint, name, role, ...rest }) => {
      const subject = subjectOf(agent, endpoint);
      return {
        name,
        endpoint,
        role,
        ...rest,
        ...(subject === undefined ? {} : { process: processJson(subject) }),
      };
    }),
    instances: agent === undefined ? [] : instancesOf(agent, members),
    agent: agent === undefined ? null : agentJson(agent),
    ...(silentPid === undefined ? {} : { silentAgent: { pid: silentPid } }),
    plan: plan ?? null,
    upgrade: upgrade ?? null,
    revision: agent?.declaration?.revision ?? null,
    rollout: agent?.declaration?.rollout ?? null,
    backup: agent?.backup ?? null,
    pauses: agent?.pauses ?? [],
    modes: agent?.modes ?? [],
    killSwitch: agent?.killSwitch ?? null,
    openIncidents: (agent?.open ?? []).map(({ id, subject, phase }) => ({ id, subject, phase: phase.kind })),
  };
}

/** Returns the supervised subjects that are not members. */
const instancesOf = (agent: AgentStatus, members: readonly MemberView[]): readonly InstanceRow[] =>
  instanceRows(agent, (subject) => members.some(({ name }) => name === subject));

const agentJson = ({ process, observer, since, metricsUrl, store, otherAgents }: AgentStatus): object => ({
  pid: process.pid,
  observer,
  since,
  metricsUrl: metricsUrl ?? null,
  store: store ?? null,
  otherAgents: otherAgents ?? [],
});

const processJson = ({ state, process, restarts, reason }: AgentStatus['subjects'][number]): object => ({
  state,
  pid: process?.pid ?? null,
  restarts,
  ...(reason === undefined ? {} : { reason }),
});

const UPGRADED =
  'every member and agent runs the new version; once you do not want to go back, finish with  reknit upgrade finish';

function show(terminal: Terminal, report: Report): void {
  const { paint } = terminal;
  const { health, conditions, members, agent, cluster, plan, upgrade } = report;
  for (const line of conditionLines(paint, health, conditions)) terminal.line(line);
  terminal.line();
  const instances = agent === undefined ? [] : instancesOf(agent, members);
  const tables = [
    members.length === 0 ? [] : table(paint, members, agent),
    instances.length === 0 ? [] : instanceTable(paint, instances),
  ];
  for (const lines of tables.filter(({ length }) => length > 0)) {
    for (const line of lines) terminal.line(line);
    terminal.line();
  }
  if (plan !== undefined) terminal.line(`  ${paint.yellow('under way')}  ${planSentence(plan)}`);
  if (upgrade?.waitsFor.length === 0) terminal.line(`  ${paint.yellow('upgrade')}  ${UPGRADED}`);
  const asked = { cluster, layout: layoutIn(cluster), members, agent, isHealthy: health === 'healthy' };
  for (const line of whyUnreachable(asked)) terminal.line(`  ${paint.red('unreachable')}  ${line}`);
  if (agent?.backup !== undefined) for (const line of backupLines(paint, agent.backup, Date.now())) terminal.line(line);
  showAgent(terminal, agent);
  const note = noteOnOtherDirectory(cluster);
  if (note !== undefined) terminal.line(`  ${paint.yellow('note')}  ${note}`);
  terminal.line(`  ${report.silentPid === undefined ? adviceOf(asked, Date.now()) : silentAgentSentence(report.silentPid)}`);
}

/** Prints what the agent is doing, what restrains it, and which other agents it knows. */
function showAgent(terminal: Terminal, agent: AgentStatus | undefined): void {
  const { paint } = terminal;
  for (const subject of agent?.subjects ?? []) for (const line of subjectLines(paint, subject)) terminal.line(line);
  for (const { id, subject, phase } of agent?.open ?? [])
    terminal.line(`  ${paint.yellow('open')}  ${subject}  ${phase.kind}  ${id}`);
  const change = rolloutSentence(agent?.declaration?.rollout, agent?.declaration?.restraint);
  if (change !== undefined) terminal.line(`  ${paint.yellow('change')}  ${change}`);
  for (const pause of agent?.pauses ?? []) terminal.line(`  ${paint.yellow('paused')}  ${pauseSentence(pause, Date.now())}`);
  for (const mark of agent?.modes ?? []) terminal.line(`  ${paint.yellow('mode')}  ${modeSentence(mark)}`);
  if (agent?.unsharedRestraints !== undefined) terminal.line(`  ${paint.red('warning')}  ${agent.unsharedRestraints}`);
  if (agent?.undeliveredPage !== undefined) terminal.line(`  ${paint.red('warning')}  ${agent.undeliveredPage}`);
  const thrown = killSwitchSentence(agent?.killSwitch);
  if (thrown !== undefined) terminal.line(`  ${paint.red('kill switch')}  ${thrown}`);
  for (const { name, host, standing } of agent?.otherAgents ?? [])
    terminal.line(`  ${standing === 'alive' ? paint.dim('agent') : paint.yellow('agent')}  ${name} on ${host}  ${standing}`);
}

function table(paint: Paint, members: readonly MemberView[], agent: AgentStatus | undefined): readonly string[] {
  const round = members.find(({ replica }) => replica !== undefined)?.replica?.roundName ?? 'term';
  const head = ['node', 'pid', 'role', 'clients', 'revision', 'applied', 'protocol', round, 'size', 'restarts'].map((title) =>
    paint.dim(title),
  );
  const number = (value: number | undefined): string => (value === undefined ? '–' : formatCount(value));
  const rows = members.map((member) => {
    const subject = subjectOf(agent, member.endpoint);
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
  return renderTable(head, rows, '  ');
}

/** Adds the replica's current phase, if the protocol names one. */
function protocolOf({ replica }: MemberView): string {
  if (replica === undefined) return '–';
  return replica.phase === null ? replica.protocol : `${replica.protocol}, ${replica.phase}`;
}
