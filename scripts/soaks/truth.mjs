// Compares what Reknit reports with what is so, through random operations and faults.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build } from 'rolldown';
import { choice, flag, text, UsageError, whole } from '../runner/options.mjs';
import { JOBS, Workers } from '../runner/workers.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const DEFAULTS = { virtual: { rounds: 100, seconds: 900 }, real: { rounds: 4, seconds: 300 } };
const EDITS_SECONDS = 100;

export const isSeeded = true;

export const options = {
  jobs: JOBS,
  world: choice('the world', Object.keys(DEFAULTS), { fallback: 'virtual' }),
  edits: flag('draw edits of reknit.yaml instead of operations and faults, three for each 50 s'),
  nonsense: flag('replace the text of every code by nonsense, to show that no decision reads it'),
  seconds: whole(`about how long a seed lasts (default: 900 virtual, 300 real, ${EDITS_SECONDS} with --edits)`),
  launcher: text('FILE', 'the packages/cli/bin/reknit.mjs of another build, for the real world'),
  verbose: flag('also print the transcripts of seeds that pass'),
};

export const usage = {
  notes: `A round is one seed, and it runs 100 virtual or 4 real ones by default. tests/truth/README.md describes them.
It fails after a false report or harm.`,
  examples: ['--rounds 1000', '--world real --rounds 20 --jobs 4'],
};

/** The checker is bundled, because Node.js would not find its TypeScript files by their `.js` names. */
async function bundle(directory, world) {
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

async function checkEdits({ seed, directory, seconds }, values) {
  const { drawEdits, runEdits } = await load(directory, 'world');
  const { transcript, violations, figures } = await runEdits(drawEdits(seed, Math.ceil(seconds / 25)));
  const replay = `replay: npm run soak -- truth --edits --seed ${seed} --rounds 1 --seconds ${seconds} --verbose`;
  return {
    lines: values.verbose ? [`seed ${seed}:`, ...transcript] : [],
    objections: violations.length === 0 ? [] : [[`seed ${seed}:`, ...violations, replay].join('\n  ')],
    figures,
  };
}

export async function work({ seed, directory, seconds }, values) {
  if (values.edits) return await checkEdits({ seed, directory, seconds }, values);
  const { world } = values;
  const launcher = resolve(values.launcher ?? join(ROOT, 'packages/cli/bin/reknit.mjs'));
  const { describeDeployment, drawPlan, judge, transcriptOf } = await load(directory, 'core');
  const { runReal, runVirtual, withNonsense } = await load(directory, 'world');
  const drawn = drawPlan(seed, seconds * 1000, world);
  const flags = `--world ${world} --seed ${seed} --rounds 1 --seconds ${seconds}${values.launcher ? ` --launcher ${launcher}` : ''}`;
  const hints = [`replay: npm run soak -- truth ${flags}${values.nonsense ? ' --nonsense' : ''}`];
  const title = `seed ${seed} (${describeDeployment(drawn)}, ${drawn.store})`;
  try {
    const onKept = (kept) => hints.push(`logs: ${kept}`);
    // The transcript tells only that a command has failed.
    const onLog = (_at, host, text) => text.startsWith('a command has failed') && hints.push(`on ${host}, ${text}`);
    const run = () => (world === 'real' ? runReal(drawn, { launcher, onKept }) : runVirtual(drawn, onLog));
    const judged = () => run().then((history) => [history, judge(history)]);
    const [history, violations] = await (values.nonsense ? withNonsense(judged) : judged());
    const kinds = [...new Set(violations.map(({ kind }) => kind))].join(', ');
    const { steps, statuses, restores, pages } = history;
    return {
      // A run ends with the first round from which it does not recover.
      covered: { ...drawn, steps: [], rounds: drawn.rounds.filter((_, at) => steps.some(({ round }) => round === at)) },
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

async function open(values) {
  const { world, seconds = values.edits ? EDITS_SECONDS : DEFAULTS[world].seconds } = values;
  // Inside the checkout, the bundle finds the libraries.
  mkdirSync(join(ROOT, 'tmp'), { recursive: true });
  const directory = mkdtempSync(join(ROOT, 'tmp/soak-truth-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  await bundle(directory, world);
  // Real seeds wait for other processes, so this one can run them all.
  const workers = world === 'real' ? undefined : new Workers();
  const plans = [];
  return {
    round: async ({ seed }) => {
      const run = { seed, directory, seconds };
      const report = await (workers === undefined ? work(run, values) : workers.run(run));
      if (report.covered !== undefined) plans.push(report.covered);
      return report;
    },
    conclude: async () => ({ lines: values.edits ? [] : (await load(directory, 'core')).describeCoverage(plans, world) }),
    close: async () => workers?.close(),
  };
}

export function plan(values) {
  const { world, launcher, edits, nonsense, jobs } = values;
  if (launcher !== undefined && world !== 'real') throw new UsageError('--launcher needs --world real.');
  if (edits && world !== 'virtual') throw new UsageError('--edits needs --world virtual.');
  if (nonsense && (world !== 'virtual' || edits)) throw new UsageError('--nonsense needs --world virtual, without --edits.');
  return { rounds: DEFAULTS[world].rounds, jobs, open: () => open(values) };
}
