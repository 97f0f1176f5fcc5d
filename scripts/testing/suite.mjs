// Runs test files with vitest, prints each as it ends, and returns their results.
import { relative } from 'node:path';
import { DefaultReporter, parseCLI, startVitest } from 'vitest/node';
import { NOT_RUN } from './results.mjs';

/** Collects what vitest's JSON lacks: files that never finished, because their process died, and errors outside of tests. */
class Recorder {
  files = [];
  looseErrors = 0;
  #planned = [];
  /** The files that have ended in time, and those in which a test has failed in time. */
  #decided = new Set();
  #ended = 0;
  #isStopped = false;
  #timer;
  #vitest;
  #onFile;
  #stopAtMs;

  constructor({ onFile, stopAtMs }) {
    this.#onFile = onFile;
    this.#stopAtMs = stopAtMs;
  }

  onInit(vitest) {
    this.#vitest = vitest;
  }

  onTestRunStart(specifications) {
    this.#planned = specifications.map(({ moduleId }) => moduleId);
    if (this.#stopAtMs !== undefined) this.#timer = setTimeout(() => this.#stop(), this.#stopAtMs - Date.now());
  }

  #stop() {
    console.log('== the time is up, so the remaining files do not run');
    this.#isStopped = true;
    void this.#vitest.cancelCurrentRun('time-limit');
  }

  /** vitest prints the errors only at the end, which may be an hour later. */
  onTestCaseResult(test) {
    const { state, errors } = test.result();
    if (state !== 'failed' || this.#isStopped) return;
    this.#decided.add(test.module.moduleId);
    const [error] = errors;
    console.log(`✗ ${relative(process.cwd(), test.module.moduleId)} fails at "${test.name}":\n${detailsOf(error)}`);
  }

  onTestModuleEnd(module) {
    if (this.#isStopped) return;
    this.#decided.add(module.moduleId);
    const unhandled = this.#vitest.state.getUnhandledErrors().find((error) => error.VITEST_TEST_PATH === module.moduleId);
    const file = summaryOf(module.moduleId, module, unhandled);
    const { path, outcome, seconds, cpuSeconds } = file;
    for (const error of [module, ...module.children.allSuites()].flatMap((part) => part.errors()))
      console.log(`✗ ${path} fails outside its tests:\n${detailsOf(error)}`);
    const progress = `${++this.#ended}/${this.#planned.length}`;
    console.log(`[${progress}] ${outcome} ${path} (${seconds} s, CPU ${cpuSeconds?.toFixed(1) ?? '-'} s)`);
    this.#onFile?.(file);
  }

  onTestRunEnd(modules, errors) {
    clearTimeout(this.#timer);
    const byPath = new Map(modules.map((module) => [module.moduleId, module]));
    const unhandled = new Map(errors.toReversed().map((error) => [error.VITEST_TEST_PATH, error]));
    this.files = this.#planned.map((path) =>
      this.#isStopped && !this.#decided.has(path)
        ? { path: relative(process.cwd(), path), outcome: NOT_RUN }
        : summaryOf(path, byPath.get(path), unhandled.get(path)),
    );
    const unfinished = this.files.filter(({ finished }) => !finished).length;
    const unattributed = errors.filter((error) => !byPath.has(error.VITEST_TEST_PATH)).length;
    this.looseErrors = Math.max(0, unattributed - unfinished);
  }
}

/** Prints what tests log, and the errors and totals at the end. The recorder has the line for each file. */
class WithoutFiles extends DefaultReporter {
  printTestModule() {}

  /** A group without chosen files would print all of its files. */
  onTestRunEnd(modules, errors, reason) {
    if (modules.length > 0 || errors.length > 0 || !this.ctx.config.passWithNoTests) super.onTestRunEnd(modules, errors, reason);
  }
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

/**
 * @param suite a mode of vitest.config.ts, and optionally groups of it: MODE[:GROUP...]
 * @param words the arguments of vitest
 * @param only the files to run, whatever the words select
 * @param onFile gets the result of each file as it ends. A later error can still fail the file in what is returned.
 * @param stopAtMs the time at which the run is cancelled
 * @returns `hasFailed` is true for a failure that belongs to no file, such as a filter that matches nothing
 */
export async function runSuite(suite, { words = [], only, onFile, stopAtMs } = {}) {
  const recorder = new Recorder({ onFile, stopAtMs });
  const [mode, ...groups] = suite.split(':');
  const { filter, options } = parseCLI([
    'vitest',
    'run',
    '--mode',
    mode,
    ...groups.map((group) => `--project=${group}`),
    ...words,
  ]);
  process.exitCode = undefined;
  await startVitest(only ?? filter, { ...options, reporters: [new WithoutFiles({ summary: false }), recorder] });
  const { files, looseErrors } = recorder;
  const isExplained = looseErrors === 0 && files.some(({ outcome }) => outcome !== 'passed');
  return { files, hasFailed: (process.exitCode ?? 0) !== 0 && !isExplained };
}
