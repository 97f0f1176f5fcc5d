// `reknit incidents` and `reknit incident ID`.

import type { SubjectStatus } from '@reknit/health';
import { type Incident, isFinal, isPlannedChange } from '@reknit/model';
import {
  type FoundCluster,
  findCluster,
  findIncident,
  queryAgent,
  readIncidents,
  sourceNote,
  task,
} from '@reknit/operations/cluster';
import { dateTime, formatElapsed, plural } from '@reknit/operations/common';
import * as v from 'valibot';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { describeIncident } from '../output/incident-details.js';
import { causeOf, summariseIncident } from '../output/incident-summary.js';
import { jsonDocument } from '../output/json.js';
import type { Paint } from '../output/sanitize.js';
import { titledTable } from '../output/table.js';
import { type Terminal, terminalFor } from '../output/terminal.js';

const LAST_DEFAULT = 20;

export const INCIDENTS = task('incidents', v.object({ last: v.number() }), async (input: QueryOptions & { last: number }) => {
  const cluster = findCluster(input.endpoints);
  const known = await readIncidents(cluster, { last: input.last });
  return { ...known, note: sourceNote(known.source, cluster) };
});

export const INCIDENT = task(
  'incident',
  v.object({ id: v.string() }),
  async ({ id, endpoints }: QueryOptions & { id: string }) => {
    const cluster = findCluster(endpoints);
    const { source, incidents: all } = await readIncidents(cluster, { id });
    const found = findIncident(all, id);
    return { source, found, note: sourceNote(source, cluster), state: await presentState(cluster, found) };
  },
);

export async function incidents(options: QueryOptions & { readonly last?: number }): Promise<number> {
  const { source, total, note, incidents: shown } = await INCIDENTS.run({ last: LAST_DEFAULT, ...options });
  if (options.json === true) jsonDocument<'incidents'>({ format: 1, source, total, incidents: shown });
  const terminal = withSourceNote(terminalFor(options), note);
  const faults = shown.filter((each) => !isPlannedChange(each));
  const changes = shown.filter(isPlannedChange);
  if (faults.length > 0) for (const line of table(terminal.paint, faults)) terminal.line(line);
  else terminal.line(shown.length < total ? '  No incidents among the last entries.' : '  No incidents.');
  if (changes.length > 0) for (const line of ['', ...changeTable(terminal.paint, changes)]) terminal.line(line);
  const all = changes.length === 0 ? plural(total, 'incident') : `${total} incidents and changes`;
  if (shown.length < total) terminal.line(`\n  The last ${shown.length} of ${all}; more with --last ${total}`);
  return EXIT.ok;
}

function withSourceNote(terminal: Terminal, note: string | undefined): Terminal {
  if (note !== undefined) terminal.line(`  ${terminal.paint.yellow(note)}\n`);
  return terminal;
}

function changeTable(paint: Paint, changes: readonly Incident[]): readonly string[] {
  const rows = changes.map((change) => [
    dateTime(change.moments.onset),
    subjectCell(paint, change),
    causeOf(change) ?? '–',
    paintPhase(paint, change.phase.kind),
    formatElapsed(change.times.mttr),
    change.id,
  ]);
  return titledTable(paint, ['started', 'component', 'planned change', 'state', 'took', 'id'], rows);
}

function table(paint: Paint, shown: readonly Incident[]): readonly string[] {
  const rows = shown.map(({ moments, phase, times, id }, at) => [
    dateTime(moments.onset),
    subjectCell(paint, shown[at]!),
    causeCell(shown[at]!),
    paintPhase(paint, phase.kind),
    formatElapsed(times.mttd),
    formatElapsed(times.mtta),
    formatElapsed(times.mttm),
    formatElapsed(times.mttr),
    id,
  ]);
  return titledTable(paint, ['started', 'component', 'cause', 'state', 'MTTD', 'MTTA', 'MTTM', 'MTTR', 'id'], rows);
}

const subjectCell = (paint: Paint, { subject, release }: Incident): string =>
  `${paint.bold(subject)}${release === undefined ? '' : ` (release ${release.name})`}`;

/** These verdicts say little by themselves. */
const VAGUE: readonly string[] = ['unhealthy', 'correlated', 'crash-loop'];

function causeCell(incident: Incident): string {
  const [verdict, name] = [causeOf(incident), incident.rootCause?.name];
  if (verdict === undefined) return name ?? '–';
  return name !== undefined && VAGUE.includes(verdict) ? `${name} (${verdict})` : verdict;
}

function paintPhase(paint: Paint, kind: Incident['phase']['kind']): string {
  if (kind === 'resolved') return paint.green(kind);
  if (kind === 'expired') return paint.dim(kind);
  return kind === 'escalated' ? paint.red(kind) : paint.yellow(kind);
}

export async function incident(id: string, options: QueryOptions & { readonly evidence?: boolean }): Promise<number> {
  const { source, found, note, state } = await INCIDENT.run({ ...options, id });
  if (options.json === true) jsonDocument<'incident'>({ format: 1, source, incident: found });
  const terminal = withSourceNote(terminalFor(options), note);
  if (options.evidence === true) describeIncident(terminal, found);
  else if (options.json !== true) summariseIncident(terminal, found, state);
  return EXIT.ok;
}

/** Returns undefined if no local agent is handling the incident. The record is then shown alone. */
async function presentState({ dataDir }: FoundCluster, found: Incident): Promise<SubjectStatus | undefined> {
  if (dataDir === undefined || isFinal(found)) return undefined;
  const status = (await queryAgent(dataDir, (agent) => agent.status()).catch(() => undefined))?.answer;
  return status?.subjects.find((each) => (each.incident ?? each.escalated) === found.id);
}
