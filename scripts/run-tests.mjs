// Runs one tier of vitest.config.ts. With CI set it also writes the results to tmp/test-results, and runs each test file that
// failed once more, alone: a file that passes then is reported as flaky and does not fail the suite.
// Usage: node scripts/run-tests.mjs TIER[:GROUP...] [ARGUMENTS OF VITEST]
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { DefaultReporter, parseCLI, startVitest } from 'vitest/node';
import { printDearest, RESULTS } from './testing/results.mjs';

/** More failures at once have a common cause: they would fail again, each after its own time limit. */
const REPEATED_FILES_MAX = 10;

/** Collects what vitest's JSON lacks: files that never finished, because their process died, and errors outside of tests. */
class Recorder {
  files = [];
  looseErrors = 0;
  #planned = [];
  #ended = 0;

  onTestRunStart(specifications) {
    this.#planned = specifications.map(({ moduleId }) => moduleId);
  }

  /** vitest prints the errors only at the end, which may be an hour later. */
  onTestCaseResult(test) {
    const { state, errors } = test.result();
    if (state !== 'failed') return;
    const [error] = errors;
    console.log(`✗ ${relative(process.cwd(), test.module.moduleId)} fails at "${test.name}":\n${detailsOf(error)}`);
  }

  onTestModuleEnd(module) {
    const { path, outcome, seconds, cpuSeconds } = summaryOf(module.moduleId, module);
    for (const error of [module, ...module.children.allSuites()].flatMap((part) => part.errors()))
      console.log(`✗ ${path} fails outside its tests:\n${detailsOf(error)}`);
    const progress = `${++this.#ended}/${this.#planned.length}`;
    console.log(`[${progress}] ${outcome} ${path} (${seconds} s, CPU ${cpuSeconds?.toFixed(1) ?? '-'} s)`);
  }

  onTestRunEnd(modules, errors) {
    const byPath = new Map(modules.map((module) => [module.moduleId, module]));
    const unhandled = new Map(errors.toReversed().map((error) => [error.VITEST_TEST_PATH, error]));
    this.files = this.#planned.map((path) => summaryOf(path, byPath.get(path), unhandled.get(path)));
    const unfinished = this.files.filter(({ finished }) => !finished).length;
    const unattributed = errors.filter((error) => !byPath.has(error.VITEST_TEST_PATH)).length;
    this.looseErrors = Math.max(0, unattributed - unfinished);
  }
}

/** Prints what tests log, and the errors and totals at the end. The recorder has the line for each file. */
class WithoutFiles extends DefaultReporter {
  printTestModule() {}
}

/** @param unhandled the first error of the file that nothing caught */
function summaryOf(path, module, unhandled) {
  const state = module?.state();
  const finished = state === 'passed' || state === 'failed' || state === 'skipped';
  const tests = module === undefined ? [] : [...module.children.allTests()];
  const { setupDuration = 0, collectDuration = 0, duration = 0 } = module?.diagnostic() ?? {};
  const count = (wanted) => tests.filter((test) => test.result().state === wanted).length;
  return {
    path: relative(process.cwd(), path),
    outcome: finished && state !== 'failed' && unhandled === undefined ? 'passed' : 'failed',
    finished,
    group: module?.project.name,
    seconds: Math.round((setupDuration + collectDuration + duration) / 100) / 10,
    cpuSeconds: module?.meta().cpuSeconds,
    passedTests: count('passed'),
    failedTests: count('failed'),
    skippedTests: count('skipped'),
    firstFailure: [
      ...tests.filter((test) => test.result().state === 'failed').map((test) => describe(test.fullName, test.result().errors[0])),
      ...(module?.errors() ?? []).map((error) => describe('outside its tests', error)),
      ...(unhandled === undefined ? [] : [describe('an unhandled error', unhandled)]),
    ][0],
  };
}

/** The stack of a time-out lacks the message, and the frames of vitest say nothing. */
function detailsOf({ message, diff, stack = '' } = {}) {
  const frames = stack.split('\n').filter((line) => /^\s+at (?!.*(node_modules|node:|<anonymous>\)))/.test(line));
  return [message, diff ?? [], frames].flat().join('\n');
}

const describe = (where, error) => `${where}: ${error?.message.split('\n')[0]}`.slice(0, 400);

/** @param only the one file to run, whatever the words select */
async function vitest(suite, words, only) {
  const recorder = new Recorder();
  const [tier, ...groups] = suite.split(':');
  const { filter, options } = parseCLI([
    'vitest',
    'run',
    '--mode',
    tier,
    ...groups.map((group) => `--project=${group}`),
    ...words,
  ]);
  process.exitCode = undefined;
  await startVitest('test', only === undefined ? filter : [only], {
    ...options,
    reporters: [new WithoutFiles({ summary: false }), recorder],
  });
  if (only === undefined) printDearest(recorder.files);
  return { ...recorder, passed: (process.exitCode ?? 0) === 0 };
}

/** @returns the file's results in its second run */
async function repeat(suite, words, { path, firstFailure }) {
  console.log(`== once more, alone: ${path}`);
  const { passed, files } = await vitest(suite, words, join(process.cwd(), path));
  const again = files.find((file) => file.path === path);
  if (again === undefined) throw new Error(`vitest did not find ${path} again`);
  return { ...again, firstFailure, outcome: passed ? 'flaky' : 'failed' };
}

async function runAndRepeat(suite, words) {
  const first = await vitest(suite, words);
  const files = first.files.filter(({ outcome }) => outcome === 'passed');
  const failed = first.files.filter(({ outcome }) => outcome === 'failed');
  for (const file of failed) files.push(failed.length > REPEATED_FILES_MAX ? file : await repeat(suite, words, file));
  mkdirSync(RESULTS, { recursive: true });
  writeFileSync(join(RESULTS, `${suite}.json`), JSON.stringify({ suite, files }, undefined, 2));
  const explained = failed.length > 0 && first.looseErrors === 0;
  return (first.passed || explained) && files.every(({ outcome }) => outcome !== 'failed');
}

const [suite, ...words] = process.argv.slice(2);
if (suite === undefined) throw new Error('which tier? vitest.config.ts lists them');
const passed = process.env.CI === undefined ? (await vitest(suite, words)).passed : await runAndRepeat(suite, words);
// What a test left open must not keep the suite from ending.
process.exit(passed ? 0 : 1);
