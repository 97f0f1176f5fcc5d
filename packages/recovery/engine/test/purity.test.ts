// Decisions are pure: what they need comes in by an input or the view, and what they do goes out as an effect.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const SOURCES = join(import.meta.dirname, '../../src');
const PURE = [
  'engine/supervisor.ts',
  ...readdirSync(join(SOURCES, 'engine/supervisor')).map((name) => `engine/supervisor/${name}`),
  'recover/why-not.ts',
  ...readdirSync(join(SOURCES, 'deploy/rollout'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && !/^fleet\/(controller|follower|head)\./.test(name))
    .filter((name) => !['components.ts', 'executor.ts', 'exits.ts', 'index.ts'].includes(name))
    .map((name) => `deploy/rollout/${name}`),
];
const IMPURE = /\b(async|await|Promise|Driver|Runtime|Clock|Journal|StoreClient|HostContext|Executor)\b(?!-)/;

it.each(PURE)('%s waits for nothing, and has no driver, clock, journal or store', (path) => {
  const code = readFileSync(join(SOURCES, path), 'utf8').replace(/\/\*[\s\S]*?\*\/|\/\/.*/g, '');
  expect(IMPURE.exec(code)?.[0]).toBeUndefined();
});
