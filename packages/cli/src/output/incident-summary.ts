// One incident on one screen: its root cause, what, since when, why, what was done, and the next command to type.

import type { SubjectStatus } from '@reknit/health';
import { accountOf } from '@reknit/health';
import {
  describeChoice,
  describeRootCause,
  type Incident,
  isFailover,
  isFinal,
  isPlannedChange,
  lastWordsOf,
  nextCommand,
  verdictOf,
} from '@reknit/model';
import { dateTime, formatElapsed } from '@reknit/operations/common';
import { rowsOfAccount } from './causes.js';
import { describeRelease } from './releases.js';
import { pad } from './table.js';
import type { Terminal } from './terminal.js';

const LABEL_WIDTH = 12;
/** `--evidence` shows longer texts in full. The data loss and the command are never cut. */
const TEXT_CHARACTERS_MAX = 240;

/** @param now what the agent says of the subject, while this incident is its present one */
export function summariseIncident(terminal: Terminal, incident: Incident, now?: Pick<SubjectStatus, 'summary' | 'next'>): void {
  const { paint } = terminal;
  const { id, phase, plan } = incident;
  const account = accountOf(incident);
  const { rootCause } = account;
  const rows = rowsOfAccount(account, Date.now());
  const row = (label: string, text: string | undefined): void => {
    if (text !== undefined) terminal.line(`  ${paint.dim(pad(label, LABEL_WIDTH))}${text.replaceAll('\n', ' ')}`);
  };
  // An approval names the plan that is shown here, whatever the agent has by now.
  const next = (phase.kind === 'awaiting-approval' ? undefined : now?.next) ?? nextCommand(incident);
  terminal.line(
    `  ${paint.bold(`${isPlannedChange(incident) ? 'Change' : 'Incident'} ${id}`)}  ${paint.dim('(all details: --evidence)')}`,
  );
  row('Cause', rootCause ? paint.bold(describeRootCause(rootCause)) : rows.length > 0 ? 'unknown' : undefined);
  for (const [label, text] of rows) row(`  ${label}`, text);
  row('What', cut(what(incident)));
  row('Release', incident.release && describeRelease(incident.release));
  row('Since', since(incident));
  row(rootCause ? 'Symptom' : 'Why', cut(why(incident)));
  row('Candidate', isFailover(incident) ? cut(incident.kept?.[0]?.text) : undefined);
  if (!rows.some(([label]) => label === 'log')) row('Last log', cut(lastWordsOf(incident)));
  row('Plan', isFinal(incident) || plan === undefined ? undefined : planned(plan));
  row('May lose', plan?.expectedLoss);
  if (phase.kind === 'awaiting-approval')
    for (const [at, { command = `reknit approve ${id} --plan ${phase.fingerprint}`, ...choice }] of plan?.choices?.entries() ??
      [])
      row(`Choice ${at + 1}`, describeChoice({ command, ...choice }, Date.now()).trimEnd());
  row('Done', cut(done(incident)));
  row('Now', cut(now?.summary));
  row('Next', next === undefined ? `nothing to do; for details:  reknit incident ${id} --evidence` : paint.bold(next));
}

/** The verdict, or else the order. It is undefined for a fault that has no diagnosis yet. */
export const causeOf = (incident: Incident): string | undefined =>
  verdictOf(incident) ?? (incident.request && `${incident.request.action} by ${incident.request.by}`);

const cut = (text: string | undefined): string | undefined =>
  text !== undefined && text.length > TEXT_CHARACTERS_MAX ? `${text.slice(0, TEXT_CHARACTERS_MAX)}…` : text;

function what(incident: Incident): string {
  const { subject, request, phase, acknowledged } = incident;
  const asked = request === undefined ? undefined : `${request.action} asked for by ${request.by}`;
  const seen = acknowledged === undefined ? undefined : `acknowledged by ${acknowledged.by}`;
  const detail = 'reason' in phase ? `: ${phase.reason}` : phase.kind === 'resolved' ? ` by ${phase.by}` : '';
  return [subject, asked, verdictOf(incident), seen, `${phase.kind}${detail}`].filter((part) => part !== undefined).join(' · ');
}

function since({ moments, times: { mttd, mttm, mttr } }: Incident): string {
  const after = (event: string, ms: number | undefined): string =>
    ms === undefined ? '' : `, ${event} after ${formatElapsed(ms)}`;
  return `${dateTime(moments.onset)}${after('detected', mttd)}${after('clients served', mttm)}${after('repaired', mttr)}`;
}

function why({ diagnosis, cause: opened }: Incident): string {
  const cause = diagnosis?.cause?.kind === 'incident' ? diagnosis.cause : opened;
  const findings = diagnosis?.hypotheses.find(({ fault }) => fault === diagnosis.verdict)?.for.map(({ text }) => text) ?? [];
  if (cause.kind === 'incident') return [`follows incident ${cause.id}`, ...findings].join('; ');
  return findings.length === 0 ? cause.evidence : findings.join('; ');
}

function planned({ steps, blastRadius }: NonNullable<Incident['plan']>): string {
  const tried = steps.filter(({ skipped }) => skipped === undefined);
  const words = tried.map(({ action, rung, text }, at) =>
    at === 0
      ? action === 'promote'
        ? text
        : action
      : `${rung === tried[at - 1]?.rung ? ', then' : '; if that fails,'} ${action}`,
  );
  return `${words.join('')} (${blastRadius})`;
}

function done({ runs }: Incident): string {
  const counts = new Map<string, number>();
  for (const { action, outcome = 'under way' } of runs) {
    const text = `${action} ${outcome}`;
    counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  const told = [...counts].map(([text, count]) => (count === 1 ? text : `${text} ${count} times`));
  const last = runs.at(-1);
  if (last === undefined) return 'nothing';
  if (last.action === 'promote' && last.detail !== undefined) return `${told.join(', ')}: ${last.detail}`;
  return `${told.join(', ')}${last.outcome === 'failed' && last.detail !== undefined ? `; last: ${last.detail}` : ''}`;
}
