// Scores the search for root causes on real faults. README.md describes it.
import { type Outcome, runBatch } from './batch.js';
import type { Fault } from './fault.js';
import { runHealthy } from './healthy.js';
import { finishInside, forEachBatch, inBatches, runIsolated, type ScoringOptions } from './isolation.js';
import { writeRecording } from './recordings.js';
import { SETS } from './sets.js';
import { isGoodEnough, reportScore, type Verdict } from './totals.js';

interface CausesOptions extends ScoringOptions {
  /** The minutes for which healthy programs run instead. */
  readonly healthy?: number;
}

function judge({ name, expected, decoy }: Fault, outcome: Outcome | undefined, options: ScoringOptions): Verdict {
  const { answer = 'not-run', cause, confirmed = [], facts, omissions = [] } = outcome ?? {};
  const wrong = confirmed.filter((each) => !expected.includes(each));
  const isRight = expected.includes(answer);
  const misleads =
    wrong.length > 0 || (!isRight && cause !== undefined && (cause.name !== 'new-error' || cause.change !== undefined));
  const told = `${isRight ? 'right' : misleads ? 'MISLEADING' : 'WRONG'}  ${answer} ${cause?.confidence ?? ''}${wrong.length > 0 ? `  FALSELY CONFIRMED: ${wrong}` : ''}`;
  console.log(name.padEnd(26), options.blind ? (['not-run', 'undetected'].includes(answer) ? answer : 'detected') : told);
  if (!options.blind) for (const each of omissions) console.log(`    THE PAGE LACKS ${each}`);
  if (cause !== undefined && !options.blind && (options.verbose || !isRight))
    for (const line of [cause.summary, ...cause.evidence.map(({ source, text }) => `${source}: ${text}`)])
      console.log(`    ${line}`);
  if (options.record && facts !== undefined && isRight) writeRecording('causes', name, { confidence: cause?.confidence, facts });
  return { name, isDecoy: decoy !== undefined, isNamed: isRight, isFalse: wrong.length > 0, misleads, omissions };
}

/** Returns whether the score is good enough. @param names of sets or faults; none means all */
export async function scoreCauses(names: readonly string[], options: CausesOptions): Promise<boolean> {
  const { inside, healthy } = options;
  const chosen = Object.entries(SETS).flatMap(([set, faults]) =>
    faults.filter(({ name }) => names.length === 0 || names.includes(set) || names.includes(name)),
  );
  if (inside !== undefined) finishInside(await (healthy === undefined ? runBatch(chosen, inside) : runHealthy(healthy, inside)));
  if (healthy !== undefined) return Boolean(await runIsolated(['--healthy', `${healthy}`], options));
  const scores: Verdict[] = [];
  await forEachBatch(inBatches(chosen, options.batch), options.jobs, async (faults) => {
    const words = faults.map(({ name }) => name);
    const outcomes = (await runIsolated<readonly Outcome[]>(words, options)) ?? [];
    scores.push(...faults.map((fault, index) => judge(fault, outcomes[index], options)));
  });
  if (options.blind) return true;
  console.log(reportScore(scores, options.json));
  return isGoodEnough(scores);
}
