// Gives the values of a YAML document together with their positions, and collects every mistake, so that all can be
// reported at once. It knows nothing of what the values mean.
import { Document, isAlias, isMap, isScalar, isSeq, LineCounter, type Node, type Pair, visit, type YAMLMap } from 'yaml';
import { closestWord } from '../closest-word.js';
import { DEPTH_MAX, parseYaml, type YamlDocument } from './document.js';
import { ourSpelling } from './other-spellings.js';

export interface Problem {
  /** Lines and columns are counted from 1. */
  readonly line: number;
  readonly column: number;
  /** The path, such as `components.web.detect[0].every`. It is empty for the file as a whole. */
  readonly path: string;
  /** One sentence that says what was found and what was expected. */
  readonly text: string;
}

export interface Warning extends Problem {
  /** It is set if the value would do harm as it is read. It is a part of the JSON of every declaration that has this value. */
  readonly stored?: string;
}

/** A longer file is no declaration of components. */
const TEXT_MAX = 1024 * 1024;
/** Limits the total size of all alias expansions. Without a limit a short file could expand to gigabytes. */
const EXPANDED_MAX = 4 * TEXT_MAX;
/** Limits their keys and values too, because each takes a few hundred bytes however short it is. */
const EXPANDED_NODES_MAX = 100_000;
/** A person fixes a few mistakes at a time, and a hundred usually have one cause. */
const PROBLEMS_MAX = 100;

/** A wrong value is cut to this length when a message quotes it. */
const SHOWN_MAX = 200;
const MERGE_KEY = '<<';

export class YamlReader {
  readonly #lines: LineCounter = new LineCounter();
  readonly #problems: Problem[] = [];
  /** These replace other warnings about the same value. */
  readonly #misread: Warning[] = [];
  /** Where the values that lack a part of their text were read. */
  readonly #paths: Map<Node, string> = new Map();
  readonly #warnings: Problem[] = [];
  readonly #document: YamlDocument | undefined;
  #expanded = 0;
  #expandedNodes = 0;

  constructor(text: string) {
    if (text.length > TEXT_MAX) {
      this.fail(0, '', `is longer than ${TEXT_MAX} characters: it is probably not a reknit.yaml`);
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
  get warnings(): readonly Warning[] {
    const lost = [...(this.#document?.lost ?? [])].map(([node, text]): Warning => {
      const path = this.#paths.get(node) ?? '';
      // A component that lacks a word of its command, or its user, does harm. The path says which component it is.
      const isHarmful = isScalar(node) && path.startsWith('components.');
      return { ...this.#problemAt({ offset: node.range?.[0] ?? 0, path }, text), ...(isHarmful && { stored: '' }) };
    });
    const exact = new Set(this.#misread.map(placeOf));
    const others = [...lost.slice(0, PROBLEMS_MAX), ...this.#warnings].filter((each) => !exact.has(placeOf(each)));
    return [...this.#misread, ...others].toSorted(byPosition);
  }

  /** Whether further mistakes are left untold. */
  get isFull(): boolean {
    return this.#problems.length >= PROBLEMS_MAX;
  }

  get root(): Field {
    return new Field(this, this.#document?.contents, { path: '', offset: 0 });
  }

  lineAt(offset: number): number {
    return this.#lines.linePos(offset).line;
  }

  fail(offset: number, path: string, text: string): void {
    this.#note(this.#problems, { offset, path }, text);
  }

  warn(offset: number, path: string, text: string): void {
    this.#note(this.#warnings, { offset, path }, text);
  }

  misread(position: Position, text: string, stored: string): void {
    if (this.#misread.length < PROBLEMS_MAX) this.#misread.push({ ...this.#problemAt(position, text), stored });
  }

  /** Returns why a value lacks a part of its text, if it does. */
  lostOf(node: Node, path: string): string | undefined {
    const why = this.#document?.lost.get(node);
    if (why !== undefined) this.#paths.set(node, path);
    return why;
  }

  /** Returns the node that an alias stands for. */
  resolve(node: Node | null | undefined): Node | undefined {
    if (!isAlias(node)) return node ?? undefined;
    if (this.#excess() !== undefined) return undefined;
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
    if (target !== undefined) visit(target, { Node: () => void this.#expandedNodes++ });
    const excess = this.#excess();
    if (excess !== undefined) this.fail(offset, '', `has aliases that stand for more than ${excess}: use fewer of them`);
    return target;
  }

  /** Names the limit that the aliases have gone beyond, if any. */
  #excess(): string | undefined {
    if (this.#expanded > EXPANDED_MAX) return `${EXPANDED_MAX} characters`;
    return this.#expandedNodes > EXPANDED_NODES_MAX ? `${EXPANDED_NODES_MAX} keys and values` : undefined;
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
        this.fail(
          offsetOf(pair),
          path,
          'merges something that is not a map: expected  <<: *name  for a map marked  &name  above',
        );
    }
  }

  #note(list: Problem[], position: Position, text: string): void {
    if (list.length < PROBLEMS_MAX) list.push(this.#problemAt(position, text));
  }

  #problemAt({ offset, path }: Position, text: string): Problem {
    const { line, col } = this.#lines.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col), path, text };
  }
}

const byPosition = (a: Problem, b: Problem): number => a.line - b.line || a.column - b.column;
const placeOf = ({ line, column }: Problem): string => `${line}:${column}`;

interface Position {
  readonly path: string;
  /** The offset of its key, which is used if the value is missing. */
  readonly offset: number;
}

/** The offset of a key and its value. The value is a function, because only the aliases that are read count as expanded. */
type Entries = Map<string, { readonly offset: number; readonly value: () => Field }>;

/** It only creates nodes, and stays empty. */
const NODE_FACTORY = new Document();

/** One value, present or not. */
export class Field {
  readonly path: string;
  /** Why YAML has taken a part of the typed value for its own syntax, if it has. */
  readonly lostText: string | undefined;
  readonly #reader: YamlReader;
  readonly #node: Node | undefined;
  readonly #offset: number;
  /** The entries that were asked for. Any other entry of a map is unknown. */
  readonly #asked = new Set<string>();
  readonly #children = new Map<string, Field>();
  #entries: Entries | undefined;
  #items: readonly Field[] | undefined;

  constructor(reader: YamlReader, node: Node | undefined, { path, offset }: Position) {
    this.#reader = reader;
    this.#node = node;
    this.path = path;
    this.lostText = node && reader.lostOf(node, path);
    this.#offset = node?.range?.[0] ?? offset;
  }

  /** A `key:` without a value counts as absent. */
  get isPresent(): boolean {
    return this.#node !== undefined && this.value !== null;
  }

  get isMap(): boolean {
    return isMap(this.#node);
  }

  get isList(): boolean {
    return isSeq(this.#node);
  }

  get isUnquoted(): boolean {
    return isScalar(this.#node) && this.#node.type === 'PLAIN';
  }

  /** Whether a mistake was found so far, anywhere in the file. */
  get isInWrongFile(): boolean {
    return this.#reader.problems.length > 0;
  }

  /** A scalar as YAML reads it. */
  get value(): unknown {
    return isScalar(this.#node) ? this.#node.value : undefined;
  }

  /** A scalar as it stands in the file, without quotes, so that `1.10` is not `1.1`. */
  get source(): string | undefined {
    return isScalar(this.#node) ? (this.#node.source ?? String(this.#node.value)) : undefined;
  }

  /** The items of a list. */
  get items(): readonly Field[] {
    this.#items ??= (isSeq(this.#node) ? this.#node.items : []).map(
      (item, at) =>
        new Field(this.#reader, this.#reader.resolve(item as Node), { path: `${this.path}[${at}]`, offset: this.#offset }),
    );
    return this.#items;
  }

  /** The keys of a map. */
  get names(): readonly string[] {
    return [...this.#allEntries().keys()];
  }

  has(name: string): boolean {
    return this.#allEntries().has(name);
  }

  get(name: string): Field {
    this.#asked.add(name);
    return this.#peek(name);
  }

  /** Treats the map as if it had no such entry. */
  ignore(name: string): void {
    this.#allEntries().delete(name);
  }

  /** Returns a field in the same place that holds this value. */
  withValue(value: unknown): Field {
    const node = NODE_FACTORY.createNode(value, { aliasDuplicateObjects: false });
    return new Field(this.#reader, node, { path: this.path, offset: this.#offset });
  }

  /** Returns a map in the same place that has these entries. Each keeps its own path and position. */
  withEntries(entries: Iterable<readonly [string, Field]>): Field {
    const map = this.withValue({});
    map.#entries = new Map();
    for (const [name, field] of entries)
      map.#entries.set(name, { offset: this.#allEntries().get(name)?.offset ?? field.#offset, value: () => field });
    return map;
  }

  fail(text: string): undefined {
    this.#reader.fail(this.#offset, this.path, text);
    return undefined;
  }

  /** Reports a mistake in a key. */
  failAt(name: string, text: string): undefined {
    this.#reader.fail(this.#allEntries().get(name)?.offset ?? this.#offset, this.#below(name), text);
    return undefined;
  }

  /** @param expected completes "expected …" */
  wrong(expected: string): undefined {
    return this.fail(`is ${this.isPresent ? this.#spoken() : 'missing'}: expected ${expected}`);
  }

  warn(text: string): void {
    this.#reader.warn(this.#offset, this.path, text);
  }

  /** Warns of a value that would do harm as it is read. @param stored see `Warning` */
  misread(text: string, stored: string): void {
    this.#reader.misread({ offset: this.#offset, path: this.path }, text, stored);
  }

  /** The word that was probably meant. It is not searched for once no more mistakes are told. */
  closestWord(known: readonly string[], word: string = this.source ?? ''): string | undefined {
    return this.#reader.isFull ? undefined : closestWord(word, known);
  }

  /** Suggests the closest of the known words, or lists them all. */
  hint(known: readonly string[], word?: string): string {
    const near = this.closestWord(known, word);
    return near === undefined ? `there are ${known.join(', ')}` : `did you mean "${near}"?`;
  }

  /** Reports the entries of a map that nobody has asked for. */
  refuseUnknown(): void {
    const known = [...this.#asked];
    for (const name of this.names.filter((each) => !this.#asked.has(each))) {
      const ours = ourSpelling(name, known);
      this.failAt(name, `is not known here: ${ours === undefined ? this.hint(known, name) : `write  ${ours}`}`);
    }
  }

  /** Returns lists and objects with sorted keys, without comments and aliases. Scalars are their `source` or their `value`. */
  plain(scalars: 'source' | 'value', depth = 0): unknown {
    // An alias within its own anchor has no end.
    if (depth > DEPTH_MAX) return this.fail(`is nested deeper than ${DEPTH_MAX} levels`);
    if (this.#reader.isFull) return null;
    if (this.isList) return this.items.map((item) => item.plain(scalars, depth + 1));
    if (!this.isMap) return this[scalars] ?? null;
    return Object.fromEntries(this.names.toSorted().map((name) => [name, this.#peek(name).plain(scalars, depth + 1)]));
  }

  #peek(name: string): Field {
    const field = this.#children.get(name) ?? this.#allEntries().get(name)?.value() ?? this.#child(name, undefined, this.#offset);
    this.#children.set(name, field);
    return field;
  }

  #allEntries(): Entries {
    this.#entries ??= new Map(
      [...(isMap(this.#node) ? this.#reader.pairsOf(this.#node, this.path) : [])].map(([name, pair]) => {
        const offset = offsetOf(pair);
        return [name, { offset, value: () => this.#child(name, this.#reader.resolve(pair.value as Node | null), offset) }];
      }),
    );
    return this.#entries;
  }

  #child(name: string, node: Node | undefined, offset: number): Field {
    return new Field(this.#reader, node, { path: this.#below(name), offset });
  }

  #below(name: string): string {
    return this.path === '' ? name : `${this.path}.${name}`;
  }

  #spoken(): string {
    if (this.isMap) return 'a map';
    if (this.isList) return 'a list';
    const text = JSON.stringify(this.value);
    return text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text;
  }
}

const keyOf = ({ key }: Pair): string => String(isScalar(key) ? key.value : key);
const offsetOf = ({ key }: Pair): number => (isScalar(key) ? (key.range?.[0] ?? 0) : 0);
