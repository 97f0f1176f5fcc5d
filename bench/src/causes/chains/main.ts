// Scores the tracing of failures through chains of services. ../README.md describes it.
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import type { RootCause } from '@reknit/recovery';
import { omissionsIn } from '../base-check.js';
import { finishInside, forEachBatch, inBatches, runIsolated } from '../isolation.js';
import { writeRecording } from '../recordings.js';
import { reportScore, type Verdict } from '../totals.js';
import { type Outcome, runFleet } from './fleet.js';
import { momentsIn, replay } from './replay.js';
import type { Scenario } from './scenario.js';
import { isFalselyConfirmed, isHarmful, isMisleading, isRight, symptomOf } from './score.js';
import { loadSets } from './sets.js';

const ANSWER_WITHIN_MS = 15_000;
const NAMED_SHARE_MIN = 0.8;

const flag = { type: 'boolean' } as const;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    batch: { type: 'string', default: '4' },
    jobs: { type: 'string', default: '1' },
    inside: { type: 'string' },
    older: { type: 'string' },
    json: { type: 'string' },
    record: flag,
    verbose: flag,
    keep: flag,
    blind: flag,
    restricted: flag,
  },
});
const sets = await loadSets();
const chosen = [...sets].flatMap(([set, all]) =>
  all.filter(({ name }) => positionals.length === 0 || positionals.includes(set) || positionals.includes(name)),
);

function show({ summary, chain = [], evidence, nextStep }: RootCause): void {
  const lines = [
    ...chain.map(({ subject, text }) => `${subject}: ${text}`),
    ...evidence.map(({ source, text }) => `${source}: ${text}`),
  ];
  for (const line of [summary, ...lines, `to fix: ${nextStep}`]) console.log(`    ${line}`);
}

function judge(scenario: Scenario, { answers, pages, baseline }: Outcome): Verdict & { readonly harms: boolean } {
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
    harmful && `HARMFUL: ${harmful.nextStep}`,
  ];
  console.log(scenario.name.padEnd(20), words.filter(Boolean).join('  '));
  if (cause !== undefined && (values.verbose || !isNamed)) show(cause);
  return {
    name: scenario.name,
    isDecoy: scenario.decoy !== undefined,
    isNamed,
    isFalse: wrong !== undefined,
    misleads: (misleading ?? wrong ?? harmful) !== undefined,
    omissions,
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

if (values.inside !== undefined) finishInside(await runFleet(chosen, values.inside, values));
const size = Number(values.batch);
if (chosen.length === 0 || !(size >= 1))
  throw new Error(`name scenarios or sets (${[...sets.keys()].join(', ')}), and a --batch of at least 1`);
const alone = chosen.filter(({ isAlone, clockOf, change }) => isAlone || clockOf || change);
const shared = chosen.filter((each) => !alone.includes(each));
const scores: ReturnType<typeof judge>[] = [];
await forEachBatch([...inBatches(shared, size), ...inBatches(alone, 1)], Number(values.jobs), async (batch) => {
  const outcomes = await runIsolated<readonly Outcome[]>(
    [
      ...batch.map(({ name }) => name),
      ...(values.restricted ? ['--restricted'] : []),
      ...(values.older ? ['--older', resolve(values.older)] : []),
    ],
    values,
  );
  for (const [at, scenario] of batch.entries()) {
    const outcome = outcomes?.[at];
    if (outcome === undefined) console.log(scenario.name.padEnd(20), 'not run');
    else if (values.blind) console.log(scenario.name.padEnd(20), outcome.answers.length > 0 ? 'detected' : 'undetected');
    else scores.push(judge(scenario, outcome));
    if (outcome !== undefined && values.record && scores.at(-1)?.isNamed) await record(scenario, outcome);
  }
});
if (!values.blind) {
  const named = scores.filter(({ isNamed }) => isNamed);
  const harmful = scores.filter(({ harms }) => harms).length;
  const isWhole = scores.length === chosen.length;
  console.log(`${reportScore(scores, isWhole ? values.json : undefined)}; harmful advice: ${harmful}`);
  process.exitCode =
    !scores.some(({ misleads, omissions }) => misleads || omissions.length > 0) &&
    isWhole &&
    named.length >= NAMED_SHARE_MIN * chosen.length
      ? 0
      : 1;
}
