// Decisions are pure: what they need comes in by an input or the view, and what they do goes out as an effect.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const SOURCES = join(import.meta.dirname, '../..');
const PURE = [
  'engine/src/supervisor.ts',
  ...readdirSync(join(SOURCES, 'engine/src/supervisor')).map((name) => `engine/src/supervisor/${name}`),
  'repair/src/recover/why-not.ts',
  ...readdirSync(join(SOURCES, 'rollout/src'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && !/^(goals\/|jobs\/|fleet\/(controller|follower|head)\.)/.test(name))
    // These carry out what schedules/machine.ts and the machine of rollouts decide.
    .filter((name) => !/^(restarts\/restarts|schedules\/(ledger|own-run|ports|scheduled-job|scheduler))\./.test(name))
    .filter((name) => !['components.ts', 'executor.ts', 'exits.ts', 'index.ts'].includes(name))
    .map((name) => `rollout/src/${name}`),
];
const IMPURE = /\b(async|await|Promise|Driver|Runtime|Clock|Journal|StoreClient|HostContext|Executor)\b(?!-)/;

it.each(PURE)('%s waits for nothing, and has no driver, clock, journal or store', (path) => {
  const code = readFileSync(join(SOURCES, path), 'utf8').replace(/\/\*[\s\S]*?\*\/|\/\/.*/g, '');
  expect(IMPURE.exec(code)?.[0]).toBeUndefined();
});
