// `reknit job runs`, `run` and `stop`.
import { describeMoment, sayExit } from '@reknit/model';
import { formatElapsed, invalidError } from '@reknit/operations/common';
import { type ListedRun, listRuns, runJob, stopJob } from '@reknit/operations/jobs';
import { EXIT } from '../exit-codes.js';
import type { RoutedFlags } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { paintOutcome } from '../output/schedules.js';
import { printTable } from '../output/table.js';
import { type Terminal, terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

const lengthOf = ({ outcome, startedAt, endedAt = Date.now() }: ListedRun): string =>
  outcome === 'missed' || outcome === 'unknown' ? '–' : formatElapsed(Math.max(0, endedAt - startedAt));

const exitOf = ({ exit, outcome }: ListedRun): string => (outcome === 'failed' && exit !== undefined ? sayExit(exit).text : '');

function printRun({ line, paint }: Terminal, run: ListedRun): void {
  const { component, id, host, outcome, startedAt, reason, log = [] } = run;
  const length = lengthOf(run) === '–' ? '' : ` ${outcome === undefined ? 'for' : 'after'} ${lengthOf(run)}`;
  line(
    `  ${paint.bold(component)}  run ${id} on ${host}, ${describeMoment(startedAt)}: ${paintOutcome(paint, outcome)}${length}`,
  );
  if (reason !== undefined) line(`  ${reason.text}`);
  if (outcome === undefined) line(`  Follow its output with  reknit logs -f ${component}`);
  if (log.length > 0) line();
  for (const text of log) line(`    ${text}`);
}

export async function runs(job: string, id: string | undefined, flags: RoutedFlags): Promise<number> {
  const terminal = terminalFor(flags);
  const { line, paint } = terminal;
  const { runs: all, missingHosts } = await listRuns(flags.remote, job);
  const shown =
    id === undefined ? all.toReversed() : id === 'last' ? all.slice(0, 1) : all.filter((each) => each.id.startsWith(id));
  if (id !== undefined && shown.length === 0) {
    const others = missingHosts.length === 0 ? '' : `; host ${missingHosts.join(', ')} could not be asked`;
    throw invalidError(`${job} has no run "${id}"${others}`, `list them with  reknit job runs ${job}`);
  }
  if (flags.json === true) jsonDocument<'job-runs'>({ format: 1, runs: shown, missingHosts });
  if (id !== undefined) for (const run of shown) printRun(terminal, run);
  else if (shown.length === 0) line(`  ${job} has not run yet.`);
  else
    printTable(
      terminal,
      ['run', 'started', 'host', 'by', 'length', 'outcome', ''],
      shown.map((run) => [
        ...[run.id, describeMoment(run.startedAt), run.host, run.by ?? run.trigger],
        ...[lengthOf(run), paintOutcome(paint, run.outcome), exitOf(run)],
      ]),
    );
  if (missingHosts.length > 0)
    line(
      `  ${paint.yellow('note')}  the runs on host ${missingHosts.join(', ')} are missing: it is down, or takes no commands from this one`,
    );
  return EXIT.ok;
}

export async function run(
  job: string,
  flags: RoutedFlags & Partial<Record<'force' | 'wait', boolean | undefined>>,
): Promise<number> {
  const terminal = terminalFor(flags);
  const result = await runJob(flags.remote, job, {
    ...{ by: userName(flags), force: flags.force === true, waits: flags.wait !== false },
    onStarted: ({ id, host }) => terminal.progress(`  … run ${id} of ${job} is under way on ${host}`),
  }).finally(terminal.endProgress);
  show(terminal, result, flags);
  return (result.outcome ?? 'succeeded') === 'succeeded' ? EXIT.ok : EXIT.failed;
}

export async function stop(job: string, flags: RoutedFlags): Promise<number> {
  const result = await stopJob(flags.remote, job, userName(flags));
  show(terminalFor(flags), result, flags);
  return result.outcome === undefined ? EXIT.failed : EXIT.ok;
}

function show(terminal: Terminal, result: ListedRun, flags: RoutedFlags): void {
  if (flags.json === true) jsonDocument<'job-runs'>({ format: 1, runs: [result], missingHosts: [] });
  printRun(terminal, result);
}
