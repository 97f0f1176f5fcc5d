// Without a mode, tests run the sources. The modes run the compiled packages: `quick` and `systemd` those tiers, and `built`
// any other file. `release` runs more files at once, and `search` runs randomised tests at their full size.
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { defineConfig, type TestProjectInlineConfiguration, type ViteUserConfig } from 'vitest/config';
import { findTestFiles } from './scripts/testing/test-files.mjs';
import { tierOf } from './scripts/testing/tiers.mjs';
import { SHARED_PROCESS_FLAGS, SHORT_TEST_FLAGS, SIMULATION_FLAGS } from './scripts/testing/v8-flags.mjs';
import { setCertificatesAside } from './tests/support/environment.js';
import { LongestFirst } from './tests/support/longest-first.js';
import { threadsFromSources } from './tests/support/threads-from-sources.js';

type Group = 'pure' | 'virtual' | 'mocked' | 'isolated' | 'unit' | 'real' | 'alone';

const ROOT = new URL('.', import.meta.url);

setCertificatesAside();

const contains = (path: string, pattern: RegExp): boolean => pattern.test(readFileSync(new URL(path, ROOT), 'utf8'));

/** The tests of these packages keep to their own memory and files. A browser needs real time. */
const PURE =
  /^packages\/(base|etcd-api|failure-detector|hashring|recovery|simulator|store(?!\/(?:backup|etcd-snapshot|grpc)))\/(?!.*\/browser\/)/;

/** A file that changes what belongs to its whole process gets a process of its own, unless each-file.ts undoes the change. */
const CHANGES_PROCESS =
  /\bvi\s*\.(useFakeTimers|stubGlobal|resetModules)\(|'TZ'|\bprocess\.(chdir|umask|env\S+ =)[( ]|setFlagsFromString/;

/** So does one that measures time, because the garbage of other files would cause longer pauses. */
const MEASURES_TIME = /\bperformance\.now\(/;

/** A file that imports one of these runs in virtual time. */
const SIMULATES =
  /\/(truth\/virtual\/|((virtual|moving)-fleet|disturbed-rollout|mutants)\.js)|import \{ simulate\w+ \} from '@reknit\/simulator'/;

function groupOf(path: string): Group {
  if (contains(path, /\bvi\.(mock|doMock|hoisted)\(/)) return 'mocked';
  if (/^tests\/(long|.+\/alone)\//.test(path)) return 'alone';
  if (PURE.test(path)) return 'pure';
  if (/^tests\/(slow|release)\//.test(path) && contains(path, SIMULATES)) return 'virtual';
  if (/^tests\/(?!slow\/).+\//.test(path)) return 'real';
  // A slow file would gain little from a shared process, and may leave much behind in it.
  return path.includes('/slow/') || contains(path, CHANGES_PROCESS) || contains(path, MEASURES_TIME) ? 'isolated' : 'unit';
}

/** The gate runs the pure tests with the lowest priority, so they may get a small share of a processor for minutes. */
const STARVED_TIMEOUT_MS = 1_800_000;

const SIMULATED: TestProjectInlineConfiguration['test'] = {
  execArgv: SIMULATION_FLAGS,
  testTimeout: STARVED_TIMEOUT_MS,
  hookTimeout: STARVED_TIMEOUT_MS,
};

const SHARED: TestProjectInlineConfiguration['test'] = { isolate: false, execArgv: SHARED_PROCESS_FLAGS };

/** All groups share one queue, except `alone`, which follows it. */
const GROUPS: Readonly<Record<Group, TestProjectInlineConfiguration['test']>> = {
  pure: { ...SIMULATED, ...SHARED },
  virtual: SIMULATED,
  mocked: {},
  isolated: {},
  unit: SHARED,
  real: {},
  // These judge how a busy cluster reacts to faults, or load two processors.
  alone: { maxWorkers: 1 },
};

/** vitest hands the conditions to Node.js too, where `import` would give CommonJS packages modules that are not for them. */
const conditions = ['source', 'node', 'default'];
const FROM_SOURCES: ViteUserConfig = { plugins: [threadsFromSources], resolve: { conditions }, ssr: { resolve: { conditions } } };
const FROM_BUILD_FLAGS = ['--import', new URL('tests/support/compiled-packages.ts', ROOT).href];

function isIn(mode: string, path: string): boolean {
  if (mode === 'quick' || mode === 'systemd') return tierOf(path) === mode;
  return mode === 'test' || tierOf(path) !== 'systemd';
}

/**
 * A test with real processes mostly waits, so more files run at once than a small machine has processors. Each file of `systemd`
 * builds the package in dist/, so they take turns.
 */
const workersIn = (mode: string): number | string => ({ test: '100%', quick: '100%', release: 4, systemd: 1 })[mode] ?? 3;

function projectsOf(mode: string): TestProjectInlineConfiguration[] {
  const files = findTestFiles().filter((path) => isIn(mode, path));
  const groups = files.map(groupOf);
  // Only a source can get a mock in place of what it imports.
  const runsSources = (name: string): boolean => mode === 'test' || name === 'mocked';
  return Object.entries(GROUPS).map(([name, options]) => ({
    extends: true,
    ...(runsSources(name) && FROM_SOURCES),
    test: {
      name,
      include: files.filter((_, at) => groups[at] === name),
      sequence: { groupOrder: name === 'alone' ? 2 : 1 },
      // These tests share a machine. A project does not get this from the root, because it reads the root in another mode.
      bail: mode === 'systemd' ? 1 : 0,
      env: {
        SUDO_USER: '',
        ...(mode !== 'test' && { TESTS_BUILT: 'true' }),
      },
      setupFiles: ['tests/support/each-file.ts', 'tests/support/property-seed.ts'],
      maxWorkers: workersIn(mode),
      ...options,
      experimental: { viteModuleRunner: runsSources(name), nodeLoader: false },
      execArgv: [
        ...(options?.execArgv ?? []),
        ...(mode === 'quick' ? SHORT_TEST_FLAGS : []),
        ...(runsSources(name) ? [] : FROM_BUILD_FLAGS),
      ],
    },
  }));
}

/** Each project reads this file again, so the seed is kept in the environment. Setting TESTS_SEED repeats a run. */
function searchFar(): void {
  process.env.REKNIT_TESTS = 'long';
  if (process.env.TESTS_SEED !== undefined) return;
  process.env.TESTS_SEED = `${randomInt(1e6, 1e9)}`;
  console.log(`TESTS_SEED=${process.env.TESTS_SEED}`);
}

export default defineConfig(({ mode }) => {
  if (mode === 'search') searchFar();
  return {
    test: {
      projects: projectsOf(mode),
      environment: 'node',
      pool: 'forks',
      fsModuleCache: mode === 'test',
      fsModuleCachePath: 'tmp/vitest-cache',
      sequence: { sequencer: LongestFirst },
      maxWorkers: workersIn(mode),
      // These end what hangs, and say nothing about speed: a machine may be ten times as slow as another, and have other work.
      testTimeout: 600_000,
      hookTimeout: 300_000,
      expect: { poll: { timeout: 120_000 } },
    },
  };
});
