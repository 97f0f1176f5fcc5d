// Lists and runs the soaks and the benchmarks: node scripts/runner.mjs soak|bench [NAME] [OPTIONS]
//
// Each is one module in scripts/soaks or scripts/benchmarks, whose first line says what it does. It exports:
//   options   its options, made with runner/options.mjs
//   usage     optionally `words` (the name of its other arguments), `notes` and `examples` for --help
//   plan      of a soak: takes the options' values, and returns what runner/rounds.mjs runs
//   isSeeded  of a soak: true if it takes --seed
//   work      of a soak that uses runner/workers.mjs: answers one request in a worker process
//   run       of a benchmark: takes the values and the words, and returns false if a measurement does not count
import { randomInt } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describeOptions, number, readOptions, text, UsageError, whole } from './runner/options.mjs';
import { limitsOf, runSoak } from './runner/rounds.mjs';
import { isWorker, serve } from './runner/workers.mjs';

const FOLDERS = { soak: 'soaks', bench: 'benchmarks' };
/** Seeds have 32 bits. A random one below this leaves room for those that follow it. */
const RANDOM_SEED_MAX = 2 ** 31;

const SOAK_OPTIONS = {
  rounds: whole('stop after this many rounds'),
  minutes: number('start no round after this time'),
  json: text('FILE', 'write the result there'),
};
const SEED_OPTION = { seed: whole('the first seed (default: a new one, which is printed)', { min: 0 }) };

/** Returns the files by name. They are not imported, so that the list needs no build. */
function findEntries(kind) {
  const folder = join(import.meta.dirname, FOLDERS[kind]);
  const names = readdirSync(folder).filter((name) => name.endsWith('.mjs'));
  return new Map(names.sort().map((name) => [basename(name, '.mjs'), join(folder, name)]));
}

const summaryOf = (file) => /^\/\/ (.*)/.exec(readFileSync(file, 'utf8'))[1];

function listOf(kind, entries) {
  const rows = [...entries].map(([name, file]) => `  ${name.padEnd(12)} ${summaryOf(file)}`);
  return `npm run ${kind} -- NAME [OPTIONS]\n\n${rows.join('\n')}\n\nNAME --help shows the options.`;
}

function helpOf(command, file, options, { words, notes, examples = [] } = {}) {
  return [
    `${command}${words === undefined ? '' : ` [${words}...]`} [OPTIONS]`,
    summaryOf(file),
    describeOptions(options),
    notes,
    examples.map((example) => `  ${command} ${example}`).join('\n'),
  ]
    .filter(Boolean)
    .join('\n\n');
}

function soak(name, entry, given) {
  const values = { ...given, seed: entry.isSeeded ? (given.seed ?? randomInt(RANDOM_SEED_MAX)) : undefined };
  const plan = entry.plan(values);
  if (entry.isSeeded) console.log(`--seed ${values.seed}`);
  return runSoak({ ...plan, name, seed: values.seed }, limitsOf(values, plan));
}

/** @returns the exit code, or undefined in a worker, which goes on until its parent is gone */
async function main([kind, name = '--help', ...args]) {
  if (!Object.hasOwn(FOLDERS, kind)) throw new UsageError('The first argument must be soak or bench.');
  const entries = findEntries(kind);
  if (name === '--help') {
    console.log(listOf(kind, entries));
    return 0;
  }
  const file = entries.get(name);
  if (file === undefined) throw new UsageError(`There is no "${name}". Name one of these:\n\n${listOf(kind, entries)}`);
  const entry = await import(pathToFileURL(file).href);
  const options = { ...(kind === 'soak' && SOAK_OPTIONS), ...(entry.isSeeded && SEED_OPTION), ...entry.options };
  const command = `npm run ${kind} -- ${name}`;
  if (args.includes('--help')) {
    console.log(helpOf(command, file, options, entry.usage));
    return 0;
  }
  try {
    const { values, words } = readOptions(options, args, { takesWords: entry.usage?.words !== undefined });
    if (isWorker()) return serve((request, tell) => entry.work(request, values, tell));
    if (kind === 'soak') return await soak(name, entry, values);
    return (await entry.run(values, words)) === false ? 1 : 0;
  } catch (error) {
    throw error instanceof UsageError ? new UsageError(`${error.message}\nSee ${command} --help.`) : error;
  }
}

try {
  const exitCode = await main(process.argv.slice(2));
  // What a failed run has left open must not keep the process alive.
  if (exitCode !== undefined) process.exit(exitCode);
} catch (error) {
  console.error(error instanceof UsageError ? error.message : error);
  process.exit(error instanceof UsageError ? 2 : 1);
}
