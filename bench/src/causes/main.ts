// Scores the search for root causes on real faults. README.md describes it.
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { type Outcome, runBatch } from './batch.js';
import type { Fault } from './fault.js';
import { SETS } from './sets.js';

const flag = { type: 'boolean' } as const;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    batch: { type: 'string', default: '12' },
    inside: { type: 'string' },
    record: flag,
    verbose: flag,
    keep: flag,
    blind: flag,
  },
});
const chosen = Object.entries(SETS).flatMap(([set, faults]) =>
  faults.filter(({ name }) => positionals.length === 0 || positionals.includes(set) || positionals.includes(name)),
);
const RECORDINGS = new URL('../../results/causes/', import.meta.url);
const NAMED_SHARE_MIN = 0.8;

/** The shell is the first process of its namespace, so it reaps orphans, and everything ends with it. */
const ISOLATION = `ulimit -c 0; ip link set lo up
echo '127.0.0.1 localhost' > hosts; printf '%s: files\\n' passwd group hosts > nsswitch.conf
for file in hosts nsswitch.conf; do mount --bind $file /etc/$file; done
"$@"; exit`;

function runIsolated(faults: readonly Fault[]): readonly Outcome[] {
  const cwd = mkdtempSync(join(tmpdir(), 'reknit-causes-'));
  chmodSync(cwd, 0o755);
  const self = [process.execPath, fileURLToPath(import.meta.url), '--inside', cwd, ...faults.map(({ name }) => name)];
  const args = ['--net', '--ipc', '--pid', '--mount-proc', '--kill-child', 'sh', '-ec', ISOLATION, 'sh', ...self];
  const { status } = spawnSync('unshare', args, { cwd, stdio: 'inherit' });
  const outcomes = status === 0 ? JSON.parse(readFileSync(join(cwd, 'outcomes.json'), 'utf8')) : [];
  if (values.keep) console.log(`kept ${cwd}`);
  else rmSync(cwd, { recursive: true, force: true });
  return outcomes;
}

function judge(
  { name, expected, decoy }: Fault,
  outcome: Outcome | undefined,
): { isDecoy: boolean; isRight: boolean; isFalse: boolean } {
  const { answer = 'not-run', cause, confirmed = [], facts } = outcome ?? {};
  const wrong = confirmed.filter((each) => !expected.includes(each));
  const isRight = expected.includes(answer);
  const told = `${isRight ? 'right' : 'WRONG'}  ${answer} ${cause?.confidence ?? ''}${wrong.length > 0 ? `  FALSELY CONFIRMED: ${wrong}` : ''}`;
  console.log(name.padEnd(26), values.blind ? (['not-run', 'undetected'].includes(answer) ? answer : 'detected') : told);
  if (cause !== undefined && !values.blind && (values.verbose || !isRight))
    for (const line of [cause.summary, ...cause.evidence.map(({ source, text }) => `${source}: ${text}`)])
      console.log(`    ${line}`);
  if (values.record && facts !== undefined && isRight) {
    mkdirSync(RECORDINGS, { recursive: true });
    writeFileSync(new URL(`${name}.json`, RECORDINGS), `${JSON.stringify({ confidence: cause?.confidence, facts })}\n`);
  }
  return { isDecoy: decoy !== undefined, isRight, isFalse: wrong.length > 0 };
}

if (values.inside !== undefined) {
  writeFileSync('outcomes.json', JSON.stringify(await runBatch(chosen, values.inside)));
  process.exit(0);
}
const size = Number(values.batch);
if (chosen.length === 0 || !(size >= 1))
  throw new Error(`name faults or sets (${Object.keys(SETS).join(', ')}), and a --batch of at least 1`);
const scores: ReturnType<typeof judge>[] = [];
for (let at = 0; at < chosen.length; at += size) {
  const faults = chosen.slice(at, at + size);
  const outcomes = runIsolated(faults);
  scores.push(...faults.map((fault, index) => judge(fault, outcomes[index])));
}
if (!values.blind) {
  const right = scores.filter(({ isRight }) => isRight);
  const share = (decoys: boolean): string =>
    [right, scores].map((some) => some.filter(({ isDecoy }) => isDecoy === decoys).length).join(' of ');
  const falselyConfirmed = scores.filter(({ isFalse }) => isFalse).length;
  console.log(`faults named: ${share(false)}; decoys seen through: ${share(true)}; falsely confirmed: ${falselyConfirmed}`);
  process.exitCode = falselyConfirmed === 0 && right.length >= NAMED_SHARE_MIN * scores.length ? 0 : 1;
}
