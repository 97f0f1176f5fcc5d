// `reknit drill postgres`, `redis` and `dropped-table`: runs the rounds, and reports how long each took and what it lost.
import { rmSync } from 'node:fs';
import { isoTime } from '@reknit/base';
import { claim, DATABASES, type DatabaseRound, DrilledDatabase, planDatabaseRounds } from '@reknit/drill';
import { type DatabaseSubject, DROPPED_TABLE } from '@reknit/drill/subjects';
import { LAYOUT_DEFAULTS, requireLinux } from '@reknit/operations/cluster';
import { formatCount, formatElapsed, OperationError, plural } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import { jsonLine } from '../output/json.js';
import { pad } from '../output/table.js';
import { showVerdict, type Terminal, terminalFor } from '../output/terminal.js';
import { watch, whyEnded } from './all-disks-lost.js';
import { begin, type DrillOptions, directoryFor, INTERRUPTED, randomSeed } from './run-drill.js';

const COLUMNS = { round: 6, fault: 11, primary: 12, 'recorded as': 17, 'writes paused': 13, acknowledged: 12, lost: 4 };

type Planned = ReturnType<typeof planDatabaseRounds>;

/** What differs between the drills of a database. */
interface Script {
  readonly plan: Planned;
  /** Runs and shows one round, and returns its line of JSON. */
  play(drilled: DrilledDatabase, round: number): Promise<{ readonly kind: string; readonly objections: readonly string[] }>;
  conclude(): { readonly report: object; readonly success: string };
}

function failovers(terminal: Terminal, plan: Planned): Script {
  let lost = 0;
  return {
    plan,
    async play(drilled, round) {
      if (round === 1) terminal.line(`\n${terminal.paint.dim(row(Object.keys(COLUMNS)))}`);
      const { fault, calmMs } = plan[round - 1]!;
      const result = await drilled.round(fault, calmMs);
      lost += result.lost;
      showRound(terminal, `${round}/${plan.length}`, result);
      return { kind: 'failover', ...result };
    },
    conclude() {
      const loss = lost === 0 ? 'no write was lost' : `asynchronous replication lost ${plural(lost, 'write')}`;
      const success = `${plural(plan.length, 'round')}, each recorded correctly: never two primaries, and ${loss}.`;
      return { report: { kind: 'failover-report', lost }, success };
    },
  };
}

const droppedTables = (terminal: Terminal, plan: Planned): Script => ({
  plan,
  async play(drilled, round) {
    const result = await drilled.dropTable(plan[round - 1]!.calmMs);
    const { acknowledged, restored, moment, restoreMs } = result;
    terminal.line(`\n  round ${round}: a table with ${plural(acknowledged, 'row')} was dropped`);
    terminal.line(`  After ${formatElapsed(restoreMs)} it was back, with the ${plural(restored, 'row')} of ${isoTime(moment)}.`);
    return { kind: 'table-restored', ...result };
  },
  conclude: () => ({
    report: { kind: 'restore-report' },
    success: 'All instances hold every write from before the restored moment, and none from after it.',
  }),
});

/** @returns the exit code */
export async function runDatabaseDrill(kind: DatabaseSubject, options: DrillOptions): Promise<number> {
  requireLinux();
  const { rounds = 1, seed = randomSeed(), json = false, protocol = LAYOUT_DEFAULTS.protocol } = options;
  DATABASES[kind].requirePrograms();
  const terminal = terminalFor({ json });
  const emit = (line: object): void => (json ? jsonLine(line) : undefined);
  const plan = planDatabaseRounds(rounds, seed);
  const script = kind === DROPPED_TABLE ? droppedTables(terminal, plan.slice(0, rounds)) : failovers(terminal, plan);
  const dataDir = await directoryFor(options.data, (text) => terminal.line(`  ${text}`));
  const show = { terminal, json, wanted: script.plan.length };
  const { watcher, ending } = watch(dataDir, show);
  begin(show, { subject: kind, protocol, seed, dataDir }, 'three instances under checked writes');
  const drilled = await DrilledDatabase.open(kind, dataDir, protocol, watcher);
  claim(dataDir, drilled.cluster.runtime.processes);
  const objections: string[] = [];
  try {
    for (let round = 1; round <= script.plan.length; round++) {
      const result = await script.play(drilled, round);
      objections.push(...result.objections.map((text) => `round ${round}: ${text}`));
      emit({ ...result, round });
    }
  } catch (error) {
    if (ending() === undefined && !(error instanceof OperationError)) throw error;
    objections.push(whyEnded(ending()) ?? (error as OperationError).message);
  } finally {
    terminal.progress('  stopping the database and the nodes…');
    if ((ending()?.kind ?? 'signal') === 'signal') await drilled.cluster.stop('reknit drill');
    else drilled.cluster.close();
    terminal.endProgress();
  }
  const passed = objections.length === 0;
  const { report, success } = script.conclude();
  emit({ ...report, passed, objections });
  showVerdict(terminal, objections, success);
  if (options.data === undefined && (passed || objections.includes(INTERRUPTED)))
    rmSync(dataDir, { recursive: true, force: true });
  else if (!passed) terminal.line(`  The logs are in ${dataDir}. To repeat these faults:  --seed ${seed}`);
  return passed ? EXIT.ok : EXIT.failed;
}

const row = (cells: readonly string[]): string =>
  `  ${cells.map((cell, at) => pad(cell, Object.values(COLUMNS)[at] ?? 0)).join('  ')}`.trimEnd();

function showRound({ line, paint }: Terminal, number: string, result: DatabaseRound): void {
  const { fault, victim, primary, recordedAs, pauseMs, acknowledged, lost, objections } = result;
  const mark = objections.length === 0 ? paint.green('✔') : paint.red('✗');
  const counts = [acknowledged, lost].map(formatCount);
  line(row([number, fault, `${victim} → ${primary}`, recordedAs.join(', '), formatElapsed(pauseMs), ...counts, mark]));
}
