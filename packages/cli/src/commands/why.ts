// `reknit why [COMPONENT]`: asks the agent for its decisions, or reads its records if it does not answer.
import { readLastKnown } from '@reknit/host/agent';
import {
  type FoundCluster,
  findCluster,
  queryAgent,
  readIncidents,
  requireComponent,
  type Source,
} from '@reknit/operations/cluster';
import { dateTime } from '@reknit/operations/common';
import type { Decision, Incident, Why } from '@reknit/recovery';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { renderTable } from '../output/table.js';
import { createTerminal, type Terminal } from '../output/terminal.js';

interface Answer extends Why {
  readonly source: Source;
}

export async function why(component: string | undefined, options: QueryOptions): Promise<number> {
  const cluster = findCluster(options.endpoints);
  const answer = (await fromAgent(cluster, component)) ?? (await fromRecords(cluster, component));
  if (options.json === true) jsonDocument({ format: 1, ...answer });
  else show(createTerminal(), answer);
  return EXIT.ok;
}

async function fromAgent({ dataDir }: FoundCluster, component: string | undefined): Promise<Answer | undefined> {
  // Only the agent knows the names on other hosts.
  const { answer } = await queryAgent(dataDir, (agent) => agent.why(component)).catch((error: unknown) => {
    requireComponent(dataDir, component);
    throw error;
  });
  return answer === undefined ? undefined : { ...answer, source: 'agent' };
}

const SHOWN_MAX = 20;

async function fromRecords(cluster: FoundCluster, component: string | undefined): Promise<Answer> {
  requireComponent(cluster.dataDir, component);
  const concerns = (subject: string | undefined): boolean =>
    component === undefined || subject === undefined || subject === component;
  const known = await readIncidents(cluster, { last: SHOWN_MAX, ...(component === undefined ? {} : { subject: component }) });
  const decisions = cluster.dataDir === undefined ? [] : (readLastKnown(cluster.dataDir)?.decisions ?? []);
  return {
    source: known.source,
    at: Date.now(),
    ...(component === undefined ? {} : { subject: component }),
    now: ['no agent answers here: nothing is watched or healed by this machine'],
    decisions: decisions.filter(({ subject }) => concerns(subject)).slice(-SHOWN_MAX),
    incidents: known.incidents,
  };
}

function show(terminal: Terminal, { now, decisions, incidents }: Answer): void {
  const { paint } = terminal;
  for (const sentence of now) terminal.line(`  ${paint.bold(sentence)}`);
  const rows = [...decisions.map(decisionRow), ...incidents.map(incidentRow)].sort((left, right) => left.at - right.at);
  if (rows.length > 0) terminal.line();
  const lines = renderTable(
    ['', '', ''],
    rows.map(({ at, subject, text }) => [paint.dim(dateTime(at)), paint.bold(subject), text]),
    '  ',
  );
  for (const line of lines.slice(1)) terminal.line(line);
}

interface Row {
  readonly at: number;
  readonly subject: string;
  readonly text: string;
}

const decisionRow = ({ at, subject, text }: Decision): Row => ({
  at,
  subject: subject ?? '',
  text: subject === undefined ? text : text.replace(`${subject}: `, ''),
});

const incidentRow = ({ moments, subject, diagnosis, phase, id }: Incident): Row => ({
  at: moments.onset,
  subject,
  text: `incident ${id}: ${diagnosis?.verdict ?? 'not yet diagnosed'}, ${phase.kind}`,
});
