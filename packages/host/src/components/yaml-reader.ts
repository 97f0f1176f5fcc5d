// Reads values from a YAML document together with their positions, and collects every mistake, so that all can be
// reported at once. A missing or wrong value reads as undefined, and the caller checks `problems` at the end.
//
// Reading continues after a mistake, so anything that was built from a document with mistakes must not be used.
import { formatDuration, parseLenientDuration } from '@reknit/base';
import { closestWord } from '@reknit/config';
import { isAlias, isMap, isScalar, isSeq, LineCounter, type Node, type Pair, type YAMLMap } from 'yaml';
import { parseYaml, type YamlDocument } from './yaml-document.js';

export interface Problem {
  /** Lines and columns are counted from 1. */
  readonly line: number;
  readonly column: number;
  /** The path, such as `components.web.detect[0].every`. It is empty for the file as a whole. */
  readonly path: string;
  /** One sentence that says what was found and what was expected. */
  readonly text: string;
}

/** A longer file is no declaration of components. */
const TEXT_MAX = 1024 * 1024;
/** Limits the total size of all alias expansions. Without a limit a short file could expand to gigabytes. */
const EXPANDED_MAX = 4 * TEXT_MAX;
/** A person fixes a few mistakes at a time, and a hundred usually have one cause. */
const PROBLEMS_MAX = 100;

/** No sensible interval or timeout is longer than a week. */
const DURATION_DAYS_MAX = 7;
const DAY_MS = 24 * 3_600_000;

/** A wrong value is cut to this length when a message quotes it. */
const SHOWN_MAX = 200;
const MERGE_KEY = '<<';

export class YamlReader {
  readonly #lines: LineCounter = new LineCounter();
  readonly #problems: Problem[] = [];
  readonly #warnings: Problem[] = [];
  readonly #document: YamlDocument | undefined;
  #expanded = 0;

  constructor(text: string) {
    if (text.length > TEXT_MAX) {
      this.fail(0, '', `is longer than ${TEXT_MAX} characters: it is something else than a declaration of components`);
      return;
    }
    this.#document = parseYaml(text, this.#lines);
    for (const mistake of this.#document.mistakes) this.fail(mistake.offset, '', mistake.text);
  }

  /** The mistakes in the order of the file. */
  get problems(): readonly Problem[] {
    return this.#problems.toSorted(byPosition);
  }

  /** The values that are accepted but probably do not mean what their author thinks. */
  get warnings(): readonly Problem[] {
    return this.#warnings.toSorted(byPosition);
  }

  /** Whether further mistakes are left untold. */
  get isFull(): boolean {
    return this.#problems.length >= PROBLEMS_MAX;
  }

  get root(): Field {
    return new Field(this, this.#document?.contents, { path: '', offset: 0 });
  }

  fail(offset: number, path: string, text: string): void {
    this.#note(this.#problems, { offset, path }, text);
  }

  warn(offset: number, path: string, text: string): void {
    this.#note(this.#warnings, { offset, path }, text);
  }

  /** Returns the node that an alias stands for. */
  resolve(node: Node | null | undefined): Node | undefined {
    if (!isAlias(node)) return node ?? undefined;
    if (this.#expanded > EXPANDED_MAX) return undefined;
    const offset = node.range?.[0] ?? 0;
    const target = this.#document?.aliased.get(node);
    if (target === undefined)
      this.warn(
        offset,
        '',
        `has *${node.source} without &${node.source} above it, which is read as nothing: add the anchor, or quote the text`,
      );
    const [start = 0, end = 0] = target?.range ?? [];
    this.#expanded += end - start;
    if (this.#expanded > EXPANDED_MAX)
      this.fail(offset, '', `has aliases that stand for more than ${EXPANDED_MAX} characters: use fewer of them`);
    return target;
  }

  /** The entries of a map with those that `<<` merges in. Its own entries win, then those of the map that is named first. */
  pairsOf(map: YAMLMap, path: string): Map<string, Pair> {
    const pairs = new Map<string, Pair>();
    const seen = new Set<YAMLMap>();
    const pending = [map];
    for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
      if (seen.has(next)) continue;
      seen.add(next);
      for (const pair of next.items) {
        const key = keyOf(pair);
        if (key === MERGE_KEY) this.#pushMerged(pair, path, pending);
        else if (!pairs.has(key)) pairs.set(key, pair);
      }
    }
    return pairs;
  }

  #pushMerged(pair: Pair, path: string, pending: YAMLMap[]): void {
    const value = this.resolve(pair.value as Node | null);
    for (const item of isSeq(value) ? value.items.toReversed() : [value]) {
      const merged = this.resolve(item as Node | undefined);
      if (isMap(merged)) pending.push(merged);
      else
        this.fail(offsetOf(pair), path, 'merges something that is no map: expected  <<: *name  for a map marked  &name  above');
    }
  }

  #note(list: Problem[], { offset, path }: Position, text: string): void {
    if (list.length >= PROBLEMS_MAX) return;
    const { line, col } = this.#lines.linePos(offset);
    list.push({ line: Math.max(1, line), column: Math.max(1, col), path, text });
  }
}

const byPosition = (a: Problem, b: Problem): number => a.line - b.line || a.column - b.column;

interface Position {
  readonly path: string;
  /** The offset of its key, which is used if the value is missing. */
  readonly offset: number;
}

/** One value, present or not. */
export class Field {
  readonly path: string;
  readonly #reader: YamlReader;
  readonly #node: Node | undefined;
  readonly #offset: number;

  constructor(reader: YamlReader, node: Node | undefined, { path, offset }: Position) {
    this.#reader = reader;
    this.#node = node;
    this.path = path;
    this.#offset = node?.range?.[0] ?? offset;
  }

  /** A `key:` without a value counts as absent. */
  get isPresent(): boolean {
    return this.#node !== undefined && !(isScalar(this.#node) && this.#node.value === null);
  }

  get isMap(): boolean {
    return isMap(this.#node);
  }

  get isList(): boolean {
    return isSeq(this.#node);
  }

  /** Whether a mistake was found so far, anywhere in the file. */
  get isInWrongFile(): boolean {
    return this.#reader.problems.length > 0;
  }

  /**
   * Reports a mistake in this value.
   * @param behind the offset within the value, if it is known
   */
  fail(text: string, behind = 0): undefined {
    this.#reader.fail(this.#offset + behind, this.path, text);
    return undefined;
  }

  warn(text: string): void {
    this.#reader.warn(this.#offset, this.path, text);
  }

  /** The word that was probably meant. It is not searched for once no more mistakes are told. */
  closestWord(known: readonly string[]): string | undefined {
    return this.#reader.isFull ? undefined : closestWord(this.source ?? '', known);
  }

  /** @param expected completes "expected …" */
  wrong(expected: string): undefined {
    return this.fail(this.isPresent ? `is ${this.#spoken()}: expected ${expected}` : `is missing: expected ${expected}`);
  }

  text(expected: string): string | undefined {
    if (!this.isPresent) return undefined;
    const value = this.#scalar();
    if (typeof value === 'string' && value.startsWith('~/') && isScalar(this.#node) && this.#node.type === 'PLAIN')
      this.warn('begins with ~, which only a shell replaces by the home directory: write the whole path');
    if (typeof value === 'string' && value !== '') return value;
    if (typeof value === 'number') return this.source;
    return this.wrong(expected);
  }

  /** The value as it stands in the file, without quotes. */
  get source(): string | undefined {
    if (!isScalar(this.#node)) return undefined;
    return this.#node.source ?? String(this.#node.value);
  }

  whole(min: number, max: number): number | undefined {
    if (!this.isPresent) return undefined;
    const value = /^\d+$/.test(this.source ?? '') ? Number(this.source) : this.#scalar();
    if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return value;
    return this.wrong(`a whole number from ${min} to ${max}`);
  }

  /** The comparison ignores case. */
  oneOf<Choice extends string>(choices: readonly Choice[]): Choice | undefined {
    if (!this.isPresent) return undefined;
    const found = choices.find((choice) => choice.toLowerCase() === this.source?.toLowerCase());
    if (found !== undefined) return found;
    const near = this.closestWord(choices);
    return this.wrong(`${choices.join(', ')}${near === undefined ? '' : ` (did you mean "${near}"?)`}`);
  }

  flag(): boolean | undefined {
    if (!this.isPresent) return undefined;
    if (/^(?:true|yes|on)$/i.test(this.source ?? '')) return true;
    return /^(?:false|no|off)$/i.test(this.source ?? '') ? false : this.wrong('true or false');
  }

  /** Returns the duration in milliseconds. */
  duration({
    minMs = 1,
    maxDays = DURATION_DAYS_MAX,
  }: {
    readonly minMs?: number;
    readonly maxDays?: number;
  } = {}): number | undefined {
    if (!this.isPresent) return undefined;
    const ms = parseLenientDuration(this.source ?? '');
    if (ms !== undefined && ms > maxDays * DAY_MS) return this.wrong(`a duration of ${maxDays} days at the most`);
    if (ms !== undefined && ms >= minMs) return ms;
    return this.wrong(
      `a duration with its unit, such as 500ms, 1s or 10m${minMs > 1 ? `, of at least ${formatDuration(minMs)}` : ''}`,
    );
  }

  list(expected: string): readonly Field[] {
    if (!this.isPresent) return [];
    if (!isSeq(this.#node)) {
      this.wrong(expected);
      return [];
    }
    return this.#node.items.map((item, at) => {
      const node = this.#reader.resolve(item as Node);
      return new Field(this.#reader, node, { path: `${this.path}[${at}]`, offset: this.#offset });
    });
  }

  fields(expected: string): Fields | undefined {
    if (!this.isPresent) return undefined;
    if (isMap(this.#node)) return new Fields(this.#reader, this.#node, { path: this.path, offset: this.#offset });
    return this.wrong(expected);
  }

  /**
   * Returns the value as strings, lists and sorted entries, without comments, quotes, aliases and the order of keys. Use
   * it only for a value that was read without a mistake.
   */
  plain(): unknown {
    if (this.isList) return this.list('a list').map((item) => item.plain());
    const fields = this.isMap ? this.fields('a map') : undefined;
    if (fields === undefined) return this.source ?? null;
    return Object.fromEntries(fields.names.toSorted().map((name) => [name, fields.get(name).plain()]));
  }

  #scalar(): unknown {
    return isScalar(this.#node) ? this.#node.value : undefined;
  }

  #spoken(): string {
    if (isMap(this.#node)) return 'a map';
    if (isSeq(this.#node)) return 'a list';
    const text = JSON.stringify(this.#scalar());
    return text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text;
  }
}

/** Reads a map field by field. A field that nobody asked for is a mistake. */
export class Fields {
  readonly path: string;
  readonly #reader: YamlReader;
  readonly #offset: number;
  readonly #pairs: Map<string, Pair>;
  readonly #asked: Set<string> = new Set();

  constructor(reader: YamlReader, map: YAMLMap, { path, offset }: Position) {
    this.#reader = reader;
    this.path = path;
    this.#offset = offset;
    this.#pairs = reader.pairsOf(map, path);
  }

  get names(): readonly string[] {
    return [...this.#pairs.keys()];
  }

  has(name: string): boolean {
    return this.#pairs.has(name);
  }

  get(name: string): Field {
    this.#asked.add(name);
    const pair = this.#pairs.get(name);
    const offset = pair === undefined ? this.#offset : offsetOf(pair);
    return new Field(this.#reader, this.#reader.resolve(pair?.value as Node | null | undefined), {
      path: this.#below(name),
      offset,
    });
  }

  /** Treats the map as if it had no such entry. */
  ignore(name: string): void {
    this.#pairs.delete(name);
  }

  /** Reports a mistake of the map as a whole. */
  fail(text: string): undefined {
    this.#reader.fail(this.#offset, this.path, text);
    return undefined;
  }

  /** Reports a mistake in a key. */
  failAt(name: string, text: string): undefined {
    const pair = this.#pairs.get(name);
    this.#reader.fail(pair === undefined ? this.#offset : offsetOf(pair), this.#below(name), text);
    return undefined;
  }

  /** Ends the reading and reports the unknown fields. */
  close(): void {
    const known = [...this.#asked];
    for (const name of this.names) {
      if (this.#asked.has(name)) continue;
      const near = closestWord(name, known);
      this.failAt(name, `is not known here: ${near === undefined ? `there are ${known.join(', ')}` : `did you mean "${near}"?`}`);
    }
  }

  #below(name: string): string {
    return this.path === '' ? name : `${this.path}.${name}`;
  }
}

const keyOf = ({ key }: Pair): string => String(isScalar(key) ? key.value : key);
const offsetOf = ({ key }: Pair): number => (isScalar(key) ? (key.range?.[0] ?? 0) : 0);
