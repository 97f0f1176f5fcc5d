// What `up` and `run` print: events and tables in the foreground, and a line for each component with `--detach`.
import { shellWord } from '@reknit/base';
import { means } from '@reknit/base/codes';
import type { EngineEvent } from '@reknit/engine';
import { type AgentStatus, componentsDirectory, type Goal } from '@reknit/host/agent';
import {
  hasCluster,
  type Layout,
  NO_LEADER,
  NothingStarts,
  readAgentConfig,
  readLastUp,
  type SupervisedCluster,
} from '@reknit/operations/cluster';
import { addressOf, instanceRows, instanceTable } from '../output/components.js';
import { note, printEvent } from '../output/events.js';
import { jsonLine } from '../output/json.js';
import { scheduledLines } from '../output/schedules.js';
import { summaryLines } from '../output/start-summary.js';
import type { Terminal } from '../output/terminal.js';
import { nodeRows, nodeTable } from './member-table.js';

export interface Foreground {
  /** The command as it was typed, for messages. */
  readonly command: string;
  readonly about: string;
  readonly terminal: Terminal;
  readonly json: boolean;
  /** A hint to print before anything starts. */
  readonly hint?: string | undefined;
  /** It has no terminal, and exits once everything is ready. The agent's keeper then takes its place. */
  readonly isDetached?: boolean;
  /** It prints neither events nor tables. */
  readonly isBrief?: boolean;
  /** It is `reknit watch`, which has printed its services already. */
  readonly onlyWatches?: boolean;
}

interface Printers {
  readonly say: (event: EngineEvent) => void;
  readonly tell: (text: string) => void;
  /** It prints nothing if a summary will name the failure. */
  readonly tellFailure: (text: string) => void;
}

export function printersFor({ terminal, json, isBrief = false, onlyWatches = false }: Foreground, layout: Layout): Printers {
  // A private store is mentioned only when it has an incident.
  const isRoutine = (event: EngineEvent): boolean =>
    layout.privateStore !== undefined &&
    event.about.kind === 'decision' &&
    (layout.nodes.some(({ name }) => name === event.subject) || means(event, 'incident.controller-elected'));
  const say = (event: EngineEvent): void => {
    if (json) jsonLine<'up'>({ kind: 'event', event });
    else if (!isBrief && !isRoutine(event)) printEvent(terminal, event);
  };
  const tell = (text: string): void => {
    if (json) jsonLine<'up'>({ kind: 'note', at: Date.now(), text });
    else if (isBrief) terminal.line(`  ${text}`);
    else note(terminal, text);
  };
  return { say, tell, tellFailure: isBrief || onlyWatches ? () => undefined : tell };
}

/** The error of a start in which nothing runs names only the first failure. */
export function showFailures(error: unknown, cluster: SupervisedCluster, { terminal, isBrief }: Foreground): void {
  if (isBrief !== true || !(error instanceof NothingStarts) || error.goal.parts.length < 2) return;
  for (const line of [...goalLines(terminal, cluster, error.goal), '']) terminal.line(line);
}

type Found = 'attached' | 'started';

export async function showReady(cluster: SupervisedCluster, agent: Found, goal: Goal, show: Foreground): Promise<void> {
  const { terminal, json, isBrief = false, isDetached } = show;
  const [members, status] = await Promise.all([isBrief ? [] : cluster.members(), cluster.agentStatus()]);
  const nodes = nodeRows(cluster.layout, members, status);
  const instances = instanceRows(status, (subject) => nodes.some(({ name }) => name === subject));
  if (json) {
    const found = { pid: status.process.pid, found: agent };
    return jsonLine<'up'>({
      kind: 'ready',
      dataDir: cluster.dataDir,
      agent: found,
      dashboardUrl: status.dashboardUrl,
      nodes,
      ...(instances.length === 0 ? {} : { instances }),
    });
  }
  if (show.onlyWatches === true) return showNextSteps(cluster, status, agent, show);
  if (agent === 'started' && !isBrief) terminal.line();
  const blocks = [
    isBrief || !hasCluster(cluster.layout) ? [] : nodeTable(terminal.paint, nodes),
    isBrief || instances.length === 0
      ? []
      : instanceTable(terminal.paint, instances, readAgentConfig(cluster.dataDir)?.components, status),
    isDetached === true ? goalLines(terminal, cluster, goal, status) : [],
    scheduledLines(terminal.paint, readAgentConfig(cluster.dataDir)?.components ?? []),
  ];
  for (const block of blocks.filter((lines) => lines.length > 0)) for (const line of [...block, '']) terminal.line(line);
  const runs = members.find(({ replica }) => replica !== undefined)?.replica?.protocol;
  if (runs !== undefined && runs !== cluster.layout.protocol)
    terminal.line(`  The cluster was created with ${cluster.layout.protocol} and has been switched to ${runs}.`);
  showNextSteps(cluster, status, agent, show);
}

function goalLines(
  { paint }: Terminal,
  { dataDir, layout }: SupervisedCluster,
  { parts, awaitsStore }: Pick<Goal, 'parts' | 'awaitsStore'>,
  status?: AgentStatus,
): readonly string[] {
  const { components = [] } = readAgentConfig(dataDir) ?? {};
  const members = layout.nodes.map(({ name }) => name);
  const rows = status === undefined ? [] : instanceRows(status, () => false);
  const lines = summaryLines(paint, {
    parts,
    members,
    isStorePrivate: layout.privateStore !== undefined,
    addressOf(subject) {
      const row = rows.find(({ name }) => name === subject);
      return row && addressOf(row, components);
    },
  });
  return awaitsStore === true ? [...lines, `  ${NO_LEADER}`] : lines;
}

function activityOf(agent: Found, subjects: number, onlyWatches: Foreground['onlyWatches']): string {
  if (onlyWatches === true) return agent === 'attached' ? 'was watching already' : 'is watching';
  if (agent === 'attached') return 'was running already';
  return subjects === 0 ? 'is running' : 'is supervising them';
}

function showNextSteps(
  cluster: SupervisedCluster,
  status: AgentStatus,
  agent: Found,
  { terminal, command, isDetached, onlyWatches }: Foreground,
): void {
  const { dataDir } = cluster;
  const how = activityOf(agent, status.subjects.length, onlyWatches);
  // If another cluster is the default one, the printed commands must name this directory.
  const isDefault = readLastUp()?.dataDir === dataDir;
  const data = isDefault ? '' : ` --data ${shellWord(dataDir)}`;
  // This output often goes to a file or a journal, so it has no token.
  if (status.dashboardUrl !== undefined)
    terminal.line(`  Dashboard:  ${terminal.paint.cyan(status.dashboardUrl)}    log in with  reknit dashboard${data}`);
  if (onlyWatches === true && status.metricsUrl !== undefined) terminal.line(`  Metrics:    ${status.metricsUrl}`);
  if (isDetached === true) {
    terminal.line(`  The agent (pid ${status.process.pid}) ${how}, in the background.`);
    return terminal.line(`  Next:  reknit status${data}    reknit logs -f${data}    reknit down${data}`);
  }
  terminal.line(`  The agent (pid ${status.process.pid}) ${how}. Incidents are printed here.`);
  if (command === 'reknit run') terminal.line(`  Its output is in ${componentsDirectory(dataDir)}`);
  const endOfWatch = agent === 'attached' ? 'ends only this command' : 'ends the watch, and leaves the services running';
  const end =
    onlyWatches === true
      ? endOfWatch
      : cluster.onlyWatches
        ? 'stops monitoring and leaves the process running'
        : `stops ${hasCluster(cluster.layout) ? 'the cluster' : 'everything on this host'}`;
  const where = isDefault ? '' : `REKNIT_DATA=${shellWord(dataDir)} `;
  terminal.line(`  From another terminal:  ${terminal.paint.cyan(`${where}npx reknit status`)}    Ctrl-C ${end}.`);
  terminal.line();
}
