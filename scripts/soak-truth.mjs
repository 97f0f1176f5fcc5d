// The truth checker over many seeds. Ends with 1 after a false report or harm. See tests/truth/README.md.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { build } from 'rolldown';
import { limitsOf, runSoak } from './soak-frame.mjs';
import { isWorker, Workers } from './soak-workers.mjs';

const USAGE = `npm run soak:truth -- [--world W] [--edits] [--nonsense] [--seeds N] [--first S] [--jobs J] [--seconds T] [--launcher PATH] [--verbose] [--minutes M] [--json FILE]

  --world W        virtual (default) or real
  --edits          draw edits of reknit.yaml instead of operations and faults, three for each 50 s (default: 100 s)
  --nonsense       replace the text of every code by nonsense, to show that no decision reads it
  --seeds N        how many (default: 100 virtual, 4 real)
  --first S        the first seed (default 1)
  --jobs J         seeds at once (default: one a core)
  --seconds T      about how long a seed lasts, with a round for each 100 s (default: 900 virtual, 300 real)
  --launcher PATH  the reknit.mjs that the real world runs (default: this checkout's)
  --verbose        also print the transcripts of seeds that pass
  --minutes M      start no seed after that
  --json FILE      write the result there

  npm run soak:truth -- --seeds 1000
  npm run soak:truth -- --world real --seeds 20 --jobs 4`;

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const DEFAULTS = { virtual: { seeds: 100, seconds: 900 }, real: { seeds: 4, seconds: 300 } };

const [string, boolean] = [{ type: 'string' }, { type: 'boolean' }];
const texts = ['world', 'seeds', 'first', 'jobs', 'seconds', 'launcher', 'minutes', 'json'].map((name) => [name, string]);
const { values } = parseArgs({
  options: { ...Object.fromEntries(texts), edits: boolean, nonsense: boolean, verbose: boolean, help: boolean },
});
const { world = 'virtual' } = values;

function refuse(message) {
  console.error(`${message}\nSee npm run soak:truth -- --help.`);
  process.exit(2);
}

function whole(name, fallback, least = 1) {
  const value = Number(values[name] ?? fallback);
  return Number.isSafeInteger(value) && value >= least ? value : refuse(`--${name} needs a whole number from ${least}.`);
}

if (!Object.hasOwn(DEFAULTS, world)) refuse(`--world ${world}: use virtual or real.`);
if (values.launcher !== undefined && world !== 'real') refuse('--launcher needs --world real.');
if (values.edits && world !== 'virtual') refuse('--edits needs --world virtual.');
if (values.nonsense && (world !== 'virtual' || values.edits)) refuse('--nonsense needs --world virtual, without --edits.');
const [seeds, first] = [whole('seeds', DEFAULTS[world].seeds), whole('first', 1, 0)];
const [jobs, seconds] = [whole('jobs', availableParallelism()), whole('seconds', values.edits ? 100 : DEFAULTS[world].seconds)];
const launcher = resolve(values.launcher ?? join(ROOT, 'packages/cli/bin/reknit.mjs'));

/** The checker is bundled, because Node.js would not find its TypeScript files by their `.js` names. */
async function bundle(directory) {
  await build({
    input: { core: join(ROOT, 'tests/truth/index.ts'), world: join(ROOT, 'tests/truth', world, 'index.ts') },
    platform: 'node',
    // Native modules cannot be bundled.
    external: ['lmdb'],
    transform: { target: 'node26' },
    resolve: { conditionNames: ['source', 'node', 'import'] },
    output: { dir: directory, format: 'esm', entryFileNames: '[name].mjs', chunkFileNames: '[name]-[hash].mjs' },
    logLevel: 'silent',
  });
}

const load = (directory, name) => import(pathToFileURL(join(directory, `${name}.mjs`)).href);

async function checkEdits({ seed, directory }) {
  const { drawEdits, runEdits } = await load(directory, 'world');
  const { transcript, violations, figures } = await runEdits(drawEdits(seed, Math.ceil(seconds / 25)));
  const replay = `replay: npm run soak:truth -- --edits --first ${seed} --seeds 1 --seconds ${seconds} --verbose`;
  return {
    lines: values.verbose ? [`seed ${seed}:`, ...transcript] : [],
    objections: violations.length === 0 ? [] : [[`seed ${seed}:`, ...violations, replay].join('\n  ')],
    figures,
  };
}

async function checkSeed({ seed, directory }) {
  if (values.edits) return await checkEdits({ seed, directory });
  const { describeDeployment, drawPlan, judge, transcriptOf } = await load(directory, 'core');
  const { runReal, runVirtual, withNonsense } = await load(directory, 'world');
  const plan = drawPlan(seed, seconds * 1000, world);
  const flags = `--world ${world} --first ${seed} --seeds 1 --seconds ${seconds}${values.launcher ? ` --launcher ${launcher}` : ''}`;
  const hints = [`replay: npm run soak:truth -- ${flags}${values.nonsense ? ' --nonsense' : ''}`];
  const title = `seed ${seed} (${describeDeployment(plan)}, ${plan.store})`;
  try {
    const onKept = (kept) => hints.push(`logs: ${kept}`);
    // The transcript tells only that a command has failed.
    const onLog = (_at, host, text) => text.startsWith('a command has failed') && hints.push(`on ${host}, ${text}`);
    const run = () => (world === 'real' ? runReal(plan, { launcher, onKept }) : runVirtual(plan, onLog));
    const judged = () => run().then((history) => [history, judge(history)]);
    const [history, violations] = await (values.nonsense ? withNonsense(judged) : judged());
    const kinds = [...new Set(violations.map(({ kind }) => kind))].join(', ');
    const { steps, statuses, restores, pages } = history;
    return {
      // A run ends with the first round from which it does not recover.
      covered: { ...plan, steps: [], rounds: plan.rounds.filter((_, at) => steps.some(({ round }) => round === at)) },
      lines: kinds !== '' || values.verbose ? [`${title}:`, ...transcriptOf(history, violations)] : [],
      objections: kinds === '' ? [] : [[`${title}: ${kinds}`, ...hints].join('\n  ')],
      figures: {
        steps: steps.length,
        statuses: statuses.length,
        restores: restores.length,
        pages: pages.length,
      },
    };
  } catch (error) {
    return { objections: [[`${title} could not be run: ${error.stack}`, ...hints].join('\n  ')] };
  }
}

async function open() {
  // Inside the checkout, the bundle finds the libraries.
  mkdirSync(join(ROOT, 'tmp'), { recursive: true });
  const directory = mkdtempSync(join(ROOT, 'tmp/soak-truth-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  await bundle(directory);
  // Real seeds wait for other processes, so this one can run them all.
  const workers = world === 'real' ? undefined : new Workers(new URL(import.meta.url), Math.min(jobs, seeds));
  const plans = [];
  return {
    round: async ({ number }) => {
      const run = { seed: first + number - 1, directory };
      const report = await (workers === undefined ? checkSeed(run) : workers.run(run));
      if (report.covered !== undefined) plans.push(report.covered);
      return report;
    },
    conclude: async () => ({ lines: values.edits ? [] : (await load(directory, 'core')).describeCoverage(plans, world) }),
    close: async () => workers?.close(),
  };
}

if (values.help) console.log(USAGE);
else if (isWorker()) process.on('message', (run) => void checkSeed(run).then((report) => process.send(report)));
else {
  const soak = { name: `truth checker, ${world}`, concurrency: Math.min(jobs, seeds), open };
  process.exitCode = await runSoak(soak, { ...limitsOf(values), rounds: seeds });
}
