// `reknit history`: the revisions of the declaration and the recent restarts, the newest last.

import { type History, listRevisions } from '@reknit/operations/apply';
import { task } from '@reknit/operations/cluster';
import { dateTime } from '@reknit/operations/common';
import * as v from 'valibot';
import { EXIT } from '../exit-codes.js';
import type { JsonFlag } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { printTable } from '../output/table.js';
import { terminalFor } from '../output/terminal.js';

type Entry = History['revisions'][number];

const OUTCOMES: Partial<Record<Entry['outcome'], string>> = { restored: 'rolled back', restoring: 'rolling back' };
const RESTART_OUTCOMES: typeof OUTCOMES = { applying: 'under way', applied: 'complete' };

export const HISTORY = task('history', v.object({}), ({ data }: { readonly data?: string }) => listRevisions(data));

export async function history(options: JsonFlag & { readonly data?: string }): Promise<number> {
  const found = await HISTORY.run(options);
  const terminal = terminalFor(options);
  if (options.json === true) jsonDocument<'history'>({ format: 1, ...found });
  const hasReleases = found.revisions.some(({ releases }) => releases.length > 0);
  const rows = found.revisions.map((each) => [
    each.revision === found.current ? terminal.paint.bold(`${each.revision} *`) : `${each.revision}`,
    dateTime(each.at).slice(0, -'.000'.length),
    each.by,
    `${OUTCOMES[each.outcome] ?? each.outcome}${each.isOfFleet ? ' (fleet)' : ''}${each.regressions ? ', worse' : ''}`,
    ...(hasReleases ? [describeReleases(each)] : []),
    [describeChanges(each), ...describeKills(each)].join('; '),
  ]);
  if (rows.length > 0)
    printTable(terminal, ['revision', 'started', 'by', 'outcome', ...(hasReleases ? ['release'] : []), ''], rows);
  else terminal.line(`  No history is recorded in ${found.dataDir}.`);
  for (const { revision, regressions = [] } of found.revisions)
    for (const { component, summary } of regressions) terminal.line(`  ${revision}: ${component}: ${summary}`);
  // The agent of a host that is not upgraded yet lists no restarts.
  const restarts = (found.restarts ?? []).map((each) => [
    each.component,
    dateTime(each.at).slice(0, -'.000'.length),
    each.by,
    `${RESTART_OUTCOMES[each.outcome] ?? each.outcome}${each.isOfFleet ? ' (fleet)' : ''}`,
    describeKills(each).join(),
  ]);
  if (restarts.length > 0) {
    terminal.line();
    printTable(terminal, ['restart of', 'started', 'by', 'outcome', ''], restarts);
  }
  return EXIT.ok;
}

const describeKills = ({ killed }: { readonly killed?: readonly string[] | undefined }): readonly string[] =>
  killed ? [`killed ${killed.join(', ')} at the end of stop.grace`] : [];

/** Names the releases of the components that it has changed, or else all. */
function describeReleases({ releases, changes }: Entry): string {
  const changed = releases.filter((each) =>
    changes.some(({ kind, component }) => component === each.component && kind !== 'refreshed'),
  );
  const shown = changed.length > 0 ? changed : releases;
  const isWithdrawn = (name: string): boolean => shown.some((each) => each.name === name && each.withdrawn !== undefined);
  return [...new Set(shown.map(({ name }) => (isWithdrawn(name) ? `${name} (withdrawn)` : name)))].join(', ');
}

function describeChanges({ changes, undoes }: Entry): string {
  if (undoes !== undefined && changes.length > 0)
    return changes
      .map(({ component, causes }) => `${component} falls back from revision ${undoes} (${causes.join(', ')})`)
      .join('; ');
  if (undoes !== undefined) return `undoes revision ${undoes}`;
  const texts = changes.map(({ kind, component, causes, instances }) => {
    const details = instances === undefined ? causes.join(', ') : `${instances.from} to ${instances.to}`;
    return component === undefined ? `${details} ${kind}` : `${component} ${kind}${details === '' ? '' : ` (${details})`}`;
  });
  return texts.join('; ');
}
