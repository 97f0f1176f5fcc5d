// Runs the mutation tests (tests/mutation/README.md). For each mutant it bundles the mutant's search with the patched
// sources and runs it in a worker process. It exits with code 1 if a mutant survives, if a patch does not fit the sources, or if
// the unchanged sources break a rule.
import { fork } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { build } from 'rolldown';
import { applyEdit } from '../tests/mutation/mutant.ts';
import { SIMULATION_FLAGS } from './testing/v8-flags.mjs';

const USAGE = `npm run test:mutation -- [--quick | --sample | --rest | --list] [--only A,B] [--repeats 5] [--workers N] [--json FILE]

  --quick        search for each mutant once instead of five times
  --sample       search once for one mutant of each part, and skip the unchanged sources
  --rest         do what --quick does and --sample leaves out
  --list         print the mutants with their description and source, and run nothing
  --only A,B     use only these mutants
  --repeats N    search for each mutant N times, and print the median
  --workers N    number of processes (default: one per core)
  --json FILE    write the findings as JSON

Examples
  npm run test:mutation
  npm run test:mutation -- --only old-term-commit,stale-read --repeats 9`;

const root = fileURLToPath(new URL('..', import.meta.url));
const home = join(root, 'tmp/mutation');
const WORKER_OPTIONS = [...SIMULATION_FLAGS, '--enable-source-maps'];
/** Workers report every few seconds. A seed that takes this long is in an endless loop, even on the slowest machine. */
const SILENCE_MS_MAX = 300_000;

/** One quickly found mutant for every part and every kind of search. */
const SAMPLE = [
  'vote-before-sync',
  'accepted-before-sync',
  'epoch-before-log',
  'applied-beyond-the-stop-sign',
  'torn-tail-as-whole',
  'needed-revision-compacted',
  'slow-watcher-skips',
  'revoke-by-deposed-leader',
  'no-deadline',
  'hold-promise-not-kept',
  'replica-from-a-message',
  'full-redis-killed',
  'shards-fill-the-disk',
];

/**
 * The seeds after which a search gives up. It is several times what the slowest mutant needs, so that new random draws fail no
 * build.
 */
const SEEDS_MAX = {
  moves: 10,
  walks: 20_000,
  reconfiguration: 1000,
  log: 2000,
  'key space': 4000,
  watches: 2000,
  simulator: 150,
  rollouts: 400,
  edits: 100,
  shards: 3,
  failover: 3,
  stalls: 300,
  truth: 3,
};
/** The seeds that each search runs on the unchanged sources. */
const SEEDS_CLEAN = {
  moves: 3,
  walks: 1000,
  reconfiguration: 40,
  log: 150,
  'key space': 100,
  watches: 300,
  simulator: 8,
  rollouts: 30,
  edits: 10,
  shards: 1,
  failover: 1,
  stalls: 20,
  truth: 1,
};

async function bundle(input, file, plugins = []) {
  await build({
    input: join(root, input),
    platform: 'node',
    plugins,
    // Native modules cannot be bundled.
    external: ['lmdb'],
    // The sources are written in a language that is newer than the oldest Node.
    transform: { target: 'node26' },
    resolve: { conditionNames: ['source', 'node', 'import'] },
    output: { file, format: 'esm', codeSplitting: false, sourcemap: 'inline' },
    logLevel: 'silent',
  });
  return file;
}

/** A bundler plugin that applies the mutant's edits. Each edit must fit in exactly one place. */
function mutate({ name, edits }) {
  const files = new Set(edits.map(({ file }) => file));
  return {
    name: `mutant ${name}`,
    transform(code, id) {
      const own = edits.filter(({ file }) => id === join(root, file));
      if (own.length === 0) return undefined;
      files.delete(own[0].file);
      return { code: own.reduce((text, edit) => applyEdit(name, text, edit), code) };
    },
    generateBundle() {
      if (files.size > 0) throw new Error(`${name}: its search does not use ${[...files].join()}`);
    },
  };
}

/** @returns the worker's reports, one for each repetition */
async function runWorker(job, order) {
  const { search } = order;
  const file = join(home, `${job.name.replaceAll(/[^\w-]+/g, '-')}.mjs`);
  const plugins = job.mutant === undefined ? [] : [mutate(job.mutant)];
  await bundle(`tests/mutation/searches/${search.kind.replace(' ', '-')}.ts`, file, plugins);
  const reports = await new Promise((resolve, reject) => {
    const received = [];
    const worker = fork(file, { execArgv: WORKER_OPTIONS });
    let watchdog = setTimeout(() => worker.kill(), SILENCE_MS_MAX);
    worker.on('message', (one) => {
      watchdog.refresh();
      if (one.kind !== 'alive') received.push(one);
    });
    worker.once('exit', (code) => {
      clearTimeout(watchdog);
      watchdog = undefined;
      if (code === 0 || received.length > 0) resolve(received);
      else reject(new Error(`the worker of ${job.name} ended with ${code ?? 'no answer'}`));
    });
    worker.send(order);
  });
  rmSync(file, { force: true });
  return reports;
}

const median = (values) => values.toSorted((left, right) => left - right)[Math.floor((values.length - 1) / 2)];

async function testMutant(mutant, repeats) {
  const job = { name: mutant.name, mutant };
  const { search } = mutant;
  const reports = await runWorker(job, { search, repeats, seedsMax: SEEDS_MAX[search.kind] });
  const found = reports.filter(({ kind }) => kind === 'found');
  if (found.length < repeats) {
    const { seeds = 0 } = reports.at(-1) ?? {};
    return { name: mutant.name, passed: false, line: `survived ${seeds} seeds of ${describe(search)}` };
  }
  const [seeds, seconds] = [median(found.map((one) => one.seeds)), median(found.map((one) => one.seconds))];
  const line = `${String(seeds).padStart(5)} seeds ${seconds.toFixed(2).padStart(6)} s  ${found[0].finding.slice(0, 110)}`;
  return { name: mutant.name, passed: true, found: { seeds, seconds }, line };
}

/** Extracts the plugin's message from the error of a failed bundle. */
const reasonOf = ({ message }) => /^Error: (.*)$/m.exec(message)?.[1] ?? message;

async function testUnchanged(search) {
  const name = `unchanged: ${describe(search)}`;
  const [reports] = await runWorker({ name }, { search, repeats: 1, seedsMax: SEEDS_CLEAN[search.kind] });
  if (reports?.kind !== 'survived')
    return { name, passed: false, line: `seed ${reports?.seeds}: ${reports?.finding ?? 'no answer'}` };
  return {
    name,
    passed: true,
    clean: { seeds: reports.seeds, seconds: reports.seconds },
    line: `${reports.seeds} seeds, nothing found`,
  };
}

let describe;

const listEntry = ({ name, part, search, why, reference }) =>
  `${name} (${part}; search: ${describe(search)})\n  ${why}\n  Source: ${reference.text}, ${reference.url}`;

async function main() {
  const options = {
    quick: { type: 'boolean', default: false },
    sample: { type: 'boolean', default: false },
    rest: { type: 'boolean', default: false },
    only: { type: 'string' },
    repeats: { type: 'string' },
    workers: { type: 'string', default: String(availableParallelism()) },
    list: { type: 'boolean', default: false },
    json: { type: 'string' },
    help: { type: 'boolean', default: false },
  };
  const { values } = parseArgs({ options });
  if (values.help) {
    console.log(USAGE);
    return 0;
  }
  mkdirSync(home, { recursive: true });
  const { MUTANTS, describeSearch } = await import(
    pathToFileURL(await bundle('tests/mutation/index.ts', join(home, 'index.mjs')))
  );
  describe = describeSearch;
  const names = values.only?.split(',') ?? (values.sample ? SAMPLE : undefined);
  const unknown = names?.find((name) => !MUTANTS.some((mutant) => mutant.name === name));
  if (unknown !== undefined)
    throw new Error(`no mutant is called ${unknown}; they are ${MUTANTS.map(({ name }) => name).join(', ')}`);
  const mutants = MUTANTS.filter(({ name }) => names?.includes(name) ?? !(values.rest && SAMPLE.includes(name)));
  if (values.list) {
    console.log(mutants.map(listEntry).join('\n\n'));
    return 0;
  }
  const repeats = Number(values.repeats ?? (values.quick || values.sample || values.rest ? 1 : 5));
  const results = await runAll(mutants, repeats, Number(values.workers), names === undefined);
  const failed = results.filter(({ passed }) => !passed);
  if (values.json !== undefined) writeFileSync(values.json, `${JSON.stringify(results, undefined, 2)}\n`);
  console.log(
    failed.length === 0 ? `all ${mutants.length} mutants are found` : `failed: ${failed.map(({ name }) => name).join(', ')}`,
  );
  return failed.length === 0 ? 0 : 1;
}

const attempt = (job) => job.run().catch((error) => ({ name: job.name, passed: false, line: reasonOf(error) }));

/** The longest jobs start first. */
async function runAll(mutants, repeats, workers, andUnchanged) {
  const searches = andUnchanged ? new Map(mutants.map(({ search }) => [describe(search), search])) : new Map();
  const jobs = [
    ...[...searches.values()].map((search) => ({ search, name: describe(search), run: () => testUnchanged(search) })),
    ...mutants.map((mutant) => ({ search: mutant.search, name: mutant.name, run: () => testMutant(mutant, repeats) })),
  ].sort((left, right) => Number(right.search.kind === 'simulator') - Number(left.search.kind === 'simulator'));
  console.log(`${mutants.length} mutants, ${repeats === 1 ? 'one search' : `${repeats} searches`} each, on ${workers} processes`);
  const results = [];
  const work = async () => {
    for (let job = jobs.shift(); job !== undefined; job = jobs.shift()) {
      const result = await attempt(job);
      results.push(result);
      console.log(`${result.passed ? '✓' : '✗'} ${result.name.padEnd(36)} ${result.line}`);
    }
  };
  await Promise.all(Array.from({ length: workers }, work));
  return results;
}

process.exitCode = await main();
