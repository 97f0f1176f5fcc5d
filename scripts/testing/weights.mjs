// The weight of a test file is the share of the machine that it takes, relative to one reference file. A faster machine therefore
// measures about the same weights, and what the gate runs never depends on a clock.
import { readFileSync, writeFileSync } from 'node:fs';
import { filesAtOnceOf } from './tiers.mjs';

const FILE = new URL('../../tests/weights.json', import.meta.url);

/** It only computes, and does the same work in each run. */
export const REFERENCE = 'packages/consensus/test/slow/raft/exhaustive.test.ts';
export const REFERENCE_WEIGHT = 100;

/** The weights are those of a machine with this many processors. */
const PROCESSORS = 2;

export const readWeights = () => JSON.parse(readFileSync(FILE, 'utf8'));

export function writeWeights(weights) {
  const sorted = Object.entries(weights).sort(([left], [right]) => (left < right ? -1 : 1));
  writeFileSync(FILE, `${JSON.stringify(Object.fromEntries(sorted), undefined, 2)}\n`);
}

export const weightOfAll = (paths, weights) => paths.reduce((total, path) => total + (weights[path] ?? 0), 0);

/** A file takes one of the workers for its wall time, and the processors for its CPU time. Simulations wait only for a processor. */
function machineSecondsOf({ path, group, seconds, cpuSeconds = 0 }) {
  const waited = group === 'pure' || group === 'virtual' ? 0 : seconds / filesAtOnceOf(path, group);
  return Math.max(waited, cpuSeconds / PROCESSORS);
}

/** @param files the results of one machine, among them that of the reference */
export function weigh(files) {
  const unit = machineSecondsOf(files.find(({ path }) => path === REFERENCE)) / REFERENCE_WEIGHT;
  return Object.fromEntries(files.map((file) => [file.path, Math.max(1, Math.round(machineSecondsOf(file) / unit))]));
}
