// Scores the tracing of failures through chains of services. ../README.md describes it.
import { resolve } from 'node:path';
import type { RootCause } from '@reknit/model';
import { omissionsIn } from '../base-check.js';
import { finishInside, forEachBatch, inBatches, runIsolated, type ScoringOptions } from '../isolation.js';
import { writeRecording } from '../recordings.js';
import { isGoodEnough, reportScore, type Verdict } from '../totals.js';
import { type Outcome, runFleet } from './fleet.js';
import { momentsIn, replay } from './replay.js';
import type { Scenario } from './scenario.js';
import { isFalselyConfirmed, isHarmful, isMisleading, isRight, symptomOf } from './score.js';
import { loadSets } from './sets.js';

const ANSWER_WITHIN_MS = 15_000;

interface ChainsOptions extends ScoringOptions {
  readonly restricted: boolean;
  readonly older?: string;
}

function show({ summary, chain = [], evidence, nextStep }: RootCause): void {
  const lines = [
    ...chain.map(({ subject, text }) => `${subject}: ${text}`),
    ...evidence.map(({ source, text }) => `${source}: ${text}`),
  ];
  for (const line of [summary, ...lines, `to fix: ${nextStep}`]) console.log(`    ${line}`);
}

function judge(
  scenario: Scenario,
  { answers, pages, baseline, restartedInFront }: Outcome,
  options: ScoringOptions,
): Verdict & { readonly harms: boolean } {
  const cause = answers.findLast(({ afterMs, cause }) => afterMs <= ANSWER_WITHIN_MS && cause !== undefined)?.cause;
  const isNamed = answers.length > 0 && isRight(scenario, cause);
  const all = answers.flatMap((each) => each.cause ?? []);
  const wrong = all.find((each) => isFalselyConfirmed(scenario, each));
  const harmful = all.find((each) => isHarmful(scenario, each));
  const paged = pages.flatMap(
    ({ conditions, rootCause }) => (conditions?.includes(`component/${symptomOf(scenario)}`) && rootCause) || [],
  );
  const misleading =
    [cause, all.at(-1)].find((each) => each && isMisleading(scenario, each, 'final')) ??
    paged.find((each) => isMisleading(scenario, each, 'early'));
  const page = pages.at(-1);
  const omissions = page === undefined ? [] : omissionsIn(page, page.at, baseline);
  const firstMs = answers.find((each) => isRight(scenario, each.cause))?.afterMs;
  const words = [
    isNamed ? 'right' : 'WRONG',
    answers.length === 0 ? 'undetected' : `${cause?.name ?? 'unknown'} ${cause?.confidence ?? ''}`,
    firstMs !== undefined && `named after ${Math.round(firstMs / 1000)} s`,
    `pages: ${pages.length} in ${new Set(pages.map(({ incident }) => incident)).size} incidents`,
    wrong && `FALSELY CONFIRMED: ${wrong.summary}`,
    misleading && `MISLEADING: ${misleading.summary}`,
    omissions.length > 0 && `THE PAGE LACKS ${omissions.join(' and ')}`,
    restartedInFront.length > 0 && `RESTARTED IN FRONT: ${restartedInFront.join(', ')}`,
    harmful && `HARMFUL: ${harmful.nextStep}`,
  ];
  console.log(scenario.name.padEnd(20), words.filter(Boolean).join('  '));
  if (cause !== undefined && (options.verbose || !isNamed)) show(cause);
  return {
    name: scenario.name,
    isDecoy: scenario.decoy !== undefined,
    isNamed,
    isFalse: wrong !== undefined,
    misleads: (misleading ?? wrong ?? harmful) !== undefined,
    omissions,
    restartedInFront,
    harms: harmful !== undefined,
  };
}

async function record(scenario: Scenario, { recorded }: Outcome): Promise<void> {
  for (const recording of momentsIn(recorded, symptomOf(scenario))) {
    const cause = await replay(recording);
    if (isRight(scenario, cause)) return writeRecording('chains', scenario.name, { confidence: cause?.confidence, recording });
  }
  console.log('    not recorded: its facts alone do not lead to the right answer');
}

/** Returns whether the score is good enough. @param names of sets or scenarios; none means all */
export async function scoreChains(names: readonly string[], options: ChainsOptions): Promise<boolean> {
  const chosen = [...(await loadSets())].flatMap(([set, all]) =>
    all.filter(({ name }) => names.length === 0 || names.includes(set) || names.includes(name)),
  );
  if (options.inside !== undefined) finishInside(await runFleet(chosen, options.inside, options));
  const alone = chosen.filter(({ isAlone, clockOf, change }) => isAlone || clockOf || change);
  const shared = chosen.filter((each) => !alone.includes(each));
  const scores: ReturnType<typeof judge>[] = [];
  await forEachBatch([...inBatches(shared, options.batch), ...inBatches(alone, 1)], options.jobs, async (batch) => {
    const outcomes = await runIsolated<readonly Outcome[]>(
      [
        ...batch.map(({ name }) => name),
        ...(options.restricted ? ['--restricted'] : []),
        ...(options.older ? ['--older', resolve(options.older)] : []),
      ],
      options,
    );
    for (const [at, scenario] of batch.entries()) {
      const outcome = outcomes?.[at];
      if (outcome === undefined) console.log(scenario.name.padEnd(20), 'not run');
      else if (options.blind) console.log(scenario.name.padEnd(20), outcome.answers.length > 0 ? 'detected' : 'undetected');
      else scores.push(judge(scenario, outcome, options));
      if (outcome !== undefined && options.record && scores.at(-1)?.isNamed) await record(scenario, outcome);
    }
  });
  if (options.blind) return true;
  const harmful = scores.filter(({ harms }) => harms).length;
  const isWhole = scores.length === chosen.length;
  console.log(`${reportScore(scores, isWhole ? options.json : undefined)}; harmful advice: ${harmful}`);
  return isWhole && isGoodEnough(scores);
}
