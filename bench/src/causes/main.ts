// Scores the search for root causes on real faults. README.md describes it.
import { parseArgs } from 'node:util';
import { type Outcome, runBatch } from './batch.js';
import type { Fault } from './fault.js';
import { runHealthy } from './healthy.js';
import { finishInside, forEachBatch, inBatches, runIsolated } from './isolation.js';
import { writeRecording } from './recordings.js';
import { SETS } from './sets.js';
import { reportScore, type Verdict } from './totals.js';

const flag = { type: 'boolean' } as const;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    batch: { type: 'string', default: '12' },
    jobs: { type: 'string', default: '1' },
    inside: { type: 'string' },
    healthy: { type: 'string' },
    json: { type: 'string' },
    record: flag,
    verbose: flag,
    keep: flag,
    blind: flag,
  },
});
const chosen = Object.entries(SETS).flatMap(([set, faults]) =>
  faults.filter(({ name }) => positionals.length === 0 || positionals.includes(set) || positionals.includes(name)),
);
const NAMED_SHARE_MIN = 0.8;

function judge({ name, expected, decoy }: Fault, outcome: Outcome | undefined): Verdict {
  const { answer = 'not-run', cause, confirmed = [], facts, omissions = [] } = outcome ?? {};
  const wrong = confirmed.filter((each) => !expected.includes(each));
  const isRight = expected.includes(answer);
  const misleads =
    wrong.length > 0 || (!isRight && cause !== undefined && (cause.name !== 'new-error' || cause.change !== undefined));
  const told = `${isRight ? 'right' : misleads ? 'MISLEADING' : 'WRONG'}  ${answer} ${cause?.confidence ?? ''}${wrong.length > 0 ? `  FALSELY CONFIRMED: ${wrong}` : ''}`;
  console.log(name.padEnd(26), values.blind ? (['not-run', 'undetected'].includes(answer) ? answer : 'detected') : told);
  if (!values.blind) for (const each of omissions) console.log(`    THE PAGE LACKS ${each}`);
  if (cause !== undefined && !values.blind && (values.verbose || !isRight))
    for (const line of [cause.summary, ...cause.evidence.map(({ source, text }) => `${source}: ${text}`)])
      console.log(`    ${line}`);
  if (values.record && facts !== undefined && isRight) writeRecording('causes', name, { confidence: cause?.confidence, facts });
  return { name, isDecoy: decoy !== undefined, isNamed: isRight, isFalse: wrong.length > 0, misleads, omissions };
}

if (values.inside !== undefined)
  finishInside(await (values.healthy ? runHealthy(Number(values.healthy), values.inside) : runBatch(chosen, values.inside)));
if (values.healthy !== undefined) {
  if (!(Number(values.healthy) > 0)) throw new Error('--healthy takes a number of minutes');
  process.exit((await runIsolated(['--healthy', values.healthy], values)) ? 0 : 1);
}
const size = Number(values.batch);
if (chosen.length === 0 || !(size >= 1))
  throw new Error(`name faults or sets (${Object.keys(SETS).join(', ')}), and a --batch of at least 1`);
const scores: Verdict[] = [];
await forEachBatch(inBatches(chosen, size), Number(values.jobs), async (faults) => {
  const names = faults.map(({ name }) => name);
  const outcomes = (await runIsolated<readonly Outcome[]>(names, values)) ?? [];
  scores.push(...faults.map((fault, index) => judge(fault, outcomes[index])));
});
if (!values.blind) {
  console.log(reportScore(scores, values.json));
  const named = scores.filter(({ isNamed }) => isNamed);
  process.exitCode =
    !scores.some(({ misleads, omissions }) => misleads || omissions.length > 0) && named.length >= NAMED_SHARE_MIN * scores.length
      ? 0
      : 1;
}
