// Measures Reknit beside its peers, prints the tables and keeps the results.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describeMissing, findSystem, isFound, type System, type SystemName } from './cluster/systems.js';
import type { Options } from './options.js';
import { headlinesOf, READMES, withHeadlines } from './report/headlines.js';
import { describeMachine, isInMemory } from './report/machine.js';
import { describeRun, isWhole, PAGE, renderPage, renderResult } from './report/page.js';
import { whyNotPublishable } from './report/publishable.js';
import { publishedResults, publishResult, withRun } from './report/published.js';
import { type Kind, loadResult, newestRuns, type Result, type Results, saveResult, type Versions } from './report/results.js';
import { SUITES } from './suites/all.js';

const say = (line: string): void => console.log(line);

/** Without files it prints the newest run of each suite, or writes the page from what is published. */
export function report(files: readonly string[], { docs }: Pick<Options, 'docs'>): void {
  if (docs) publish(files.map(loadResult));
  else show((files.length > 0 ? files : newestRuns()).map(loadResult));
}

/** Returns false if a sample did not count, or a suite has failed. */
export async function measure(options: Options): Promise<boolean> {
  const peers = options.suites.flatMap((suite) => peersOf(suite, options));
  if (options.docs) requirePublishable(present([...new Set(peers)], options));
  const directory = ownDirectory(options.directory);
  if (isInMemory(directory)) say(`warning: ${directory} is in memory, where a sync costs nothing; choose a disk with --data`);
  const results: Result[] = [];
  for (const suite of options.suites) {
    try {
      const result = await measureSuite(suite, { ...options, directory });
      say(`\n${suite}: kept in ${saveResult(result)}`);
      results.push(result);
      if (options.docs) publish([result]);
    } catch (error) {
      // One suite that cannot be measured must not cost the hour that the others take.
      say(`\n${suite}: FAILED: ${error instanceof Error ? error.message : String(error)}`);
    }
  }
  show(results);
  return results.length === options.suites.length && results.every(isWhole);
}

/** The directory is removed however the process ends. Nothing else in `parent` is touched. */
function ownDirectory(parent: string): string {
  mkdirSync(parent, { recursive: true });
  const directory = mkdtempSync(join(resolve(parent), 'reknit-bench-'));
  const remove = (): void => rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  process.once('exit', remove);
  // Running members would write into it again, so after a signal it goes behind the listener that kills them.
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.prependListener(signal, () => process.off('exit', remove).once('exit', remove));
  return directory;
}

async function measureSuite<K extends Kind>(kind: K, options: Options): Promise<Results[K]> {
  const suite = SUITES[kind];
  const systems = present([...options.reknit, ...peersOf(kind, options)], options);
  if (systems.length === 0) throw new Error('none of the systems is installed');
  const run = {
    kind,
    startedAt: new Date().toISOString(),
    machine: describeMachine(options.directory),
    systems: systems.map(({ name, version }) => ({ name, version })),
  };
  const rounds = options.rounds ?? (options.quick ? suite.quickRounds : suite.rounds);
  const body = await suite.measure({ systems, rounds, directory: options.directory, report: say }, options);
  // A run and a suite's body are a result, which TypeScript cannot follow through the kind.
  return { ...run, ...body } as unknown as Results[K];
}

const peersOf = (kind: Kind, { peers }: Options): readonly SystemName[] => peers ?? SUITES[kind].peers;

function requirePublishable(systems: readonly Versions[]): void {
  const cause = whyNotPublishable(systems);
  if (cause !== undefined) throw new Error(cause);
}

/** Returns the installed systems, and reports the others. */
function present(names: readonly SystemName[], options: Options): readonly System[] {
  const { profiles } = options;
  const nodeFlags = profiles === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${resolve(profiles)}`];
  return names.flatMap((name) => {
    const found = findSystem(name, nodeFlags);
    if (isFound(found)) return [found];
    say(describeMissing(found));
    return [];
  });
}

function show(results: readonly Result[]): void {
  for (const result of results) say(`\n${renderResult(result)}\n\n${describeRun(result)}`);
}

/** The page shows what is published of the other kinds too. */
function publish(results: readonly Result[]): void {
  requirePublishable(results.flatMap(({ systems }) => systems));
  // It throws if a quoted figure would be lost, so it comes before any write.
  const headlines = headlinesOf(results.reduce(withRun, publishedResults()));
  results.forEach(publishResult);
  for (const file of READMES) writeFileSync(file, withHeadlines(readFileSync(file, 'utf8'), headlines));
  writeFileSync(PAGE, renderPage(publishedResults()));
  say(`\nwritten: ${[PAGE, ...READMES].join(', ')}`);
  say('The guide quotes these figures too. Run `npm run docs` to rewrite it.');
}
