// The record of a release run. Each result is appended at once, under a hash of all that it depends on, so a run can end at any moment.
import { createHash, randomInt } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { listFiles } from './checkout.mjs';
import { findInputs } from './inputs.mjs';

export const LEDGER = 'tmp/release-run.jsonl';
/** This one is committed, so that another checkout can continue the run. */
export const SAVED = 'tests/unfinished-release.jsonl';

const hashOf = (data) => createHash('sha256').update(data).digest('hex').slice(0, 16);

function cached(compute) {
  const values = new Map();
  return (key, ...rest) => values.get(key) ?? values.set(key, compute(key, ...rest)).get(key);
}

/** A killed run may leave half a line. */
function readLines(file) {
  if (!existsSync(file)) return [];
  return readFileSync(file, 'utf8')
    .split('\n')
    .flatMap((line) => {
      try {
        return [JSON.parse(line)];
      } catch {
        return [];
      }
    });
}

const textOf = (lines) => lines.map((line) => JSON.stringify(line)).join('\n');

export class Ledger {
  /** It stays until the run has passed as a whole, so that a failure is not lost by drawing other seeds. */
  seed;
  /** The hash of the product's sources and of the version of Node.js. */
  product;
  #inputs = findInputs({
    files: listFiles().filter((path) => path !== SAVED),
    read: cached((path) => readFileSync(path, 'utf8')),
  });
  #hashOfVersion = cached((_version, path) => hashOf(readFileSync(path)));
  #keys = new Map();
  #lines;

  /** Only `begin` and the calls after it write. */
  constructor({ isFresh }) {
    this.product = this.#hashOfProduct();
    const lines = readLines(existsSync(LEDGER) ? LEDGER : SAVED);
    const isOver = lines.some(({ passedAsWhole }) => passedAsWhole !== undefined && passedAsWhole !== this.product);
    const goesOn = !isFresh && !isOver && lines[0]?.seed !== undefined;
    this.#lines = goesOn ? lines : [{ seed: randomInt(1e6, 1e9) }];
    this.seed = this.#lines[0].seed;
    for (const test of this.tests) this.#keys.set(test, this.#keyOf(test, this.product));
  }

  get tests() {
    return [...this.#inputs.own.keys()];
  }

  begin() {
    mkdirSync(dirname(LEDGER), { recursive: true });
    if (readLines(LEDGER)[0]?.seed !== this.seed) writeFileSync(LEDGER, textOf(this.#lines));
  }

  /** The latest result for this state, or undefined. A pass after a failure is flaky. */
  resultOf(test) {
    const results = this.#lines.filter(({ key }) => key === this.#keys.get(test));
    const [last, failure] = [results.at(-1), results.find(({ outcome }) => outcome === 'failed')];
    const isFlaky = last?.outcome === 'passed' && failure !== undefined;
    return isFlaky ? { ...last, outcome: 'flaky', firstFailure: failure.firstFailure } : last;
  }

  /** @returns false, without recording, if the test or the product has been edited since the start */
  record(result) {
    const key = this.#keys.get(result.path);
    if (this.#keyOf(result.path, this.#hashOfProduct()) !== key) return false;
    this.#append({ key, ...result });
    return true;
  }

  /** Keeps the seed and the results of this state. The text of a failure is left out, because it may describe the machine. */
  save() {
    const results = this.tests.flatMap((test) => this.resultOf(test) ?? []);
    const lines = results.map(({ firstFailure: _, ...result }) => result);
    writeFileSync(SAVED, `${textOf([{ seed: this.seed }, ...lines])}\n`);
    return results.length;
  }

  finish() {
    rmSync(SAVED, { force: true });
    this.#append({ passedAsWhole: this.product });
  }

  #append(line) {
    this.#lines.push(line);
    appendFileSync(LEDGER, `\n${JSON.stringify(line)}`);
  }

  #hashOfProduct() {
    return hashOf(process.version + this.#hashOfFiles(this.#inputs.product));
  }

  #keyOf(test, product) {
    return hashOf(product + this.#hashOfFiles(this.#inputs.own.get(test)));
  }

  #hashOfFiles(paths) {
    const hashes = paths.map((path) => {
      const stats = statSync(path, { throwIfNoEntry: false });
      return `${path} ${stats && this.#hashOfVersion(`${path} ${stats.size} ${stats.ctimeMs}`, path)}`;
    });
    return hashOf(hashes.join('\n'));
  }
}
