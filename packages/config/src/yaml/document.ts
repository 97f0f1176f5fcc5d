// Parses a YAML document in linear time. The library composes nested collections by recursion, compares each key of a map
// with all others, and searches the whole document for every alias. So deep nesting and a mass of tokens are refused beforehand, and keys and
// aliases are handled here.
import {
  CST,
  type Document,
  isMap,
  isScalar,
  Lexer,
  type LineCounter,
  type Node,
  Parser,
  parseDocument,
  visit,
  type YAMLError,
} from 'yaml';
import { changedKeyOf, lostOf } from './lost-text.js';

export interface YamlMistake {
  readonly offset: number;
  readonly text: string;
}

export interface YamlDocument {
  readonly mistakes: readonly YamlMistake[];
  readonly contents: Node | undefined;
  /** The node that each alias stands for. */
  readonly aliased: ReadonlyMap<Node, Node>;
  /** The values and keys that are not read as they are typed, each with the reason. */
  readonly lost: ReadonlyMap<Node, string>;
}

/** No declaration needs a tenth of that. */
export const DEPTH_MAX = 100;
/** The library takes up to 1.5 kB for a token. A usual line has four: a key, a colon, a value, and its end. */
const TOKENS_MAX = 50_000;
/** Indentation, and the marks that the lexer puts between the tokens. */
const UNCOUNTED: ReadonlySet<string | null> = new Set(['space', 'scalar', 'doc-mode']);

export function parseYaml(source: string, lineCounter: LineCounter): YamlDocument {
  // A lone carriage return ends a line in YAML, but the library would take all that follows a comment for a part of it.
  const text = source.replace(/\r(?!\n)/g, '\n');
  const excess = findExcess(text);
  if (excess !== undefined) {
    lineCounter.addNewLine(0);
    for (const { index } of text.matchAll(/\n/g)) lineCounter.addNewLine(index + 1);
    return { mistakes: [excess], contents: undefined, aliased: new Map(), lost: new Map() };
  }
  const document = parseDocument(text, { lineCounter, prettyErrors: false, uniqueKeys: false });
  const mistakes = syntaxMistakes(document.errors, text);
  const anchors = new Map<string, Node>();
  const aliased = new Map<Node, Node>();
  visit(document, {
    Alias: (_, alias) => {
      const node = anchors.get(alias.source);
      if (node !== undefined) aliased.set(alias, node);
    },
    Value: (_, node) => {
      if (node.anchor !== undefined) anchors.set(node.anchor, node);
      if (isMap(node)) for (const mistake of repeatedKeys(node.items.map(({ key }) => key))) mistakes.push(mistake);
    },
  });
  return {
    mistakes,
    contents: document.contents ?? undefined,
    aliased,
    lost: findLost(document, text, new Set(aliased.values())),
  };
}

function findLost(document: Document, text: string, targets: ReadonlySet<Node>): ReadonlyMap<Node, string> {
  const lost = new Map<Node, string>();
  const note = (node: Node, why: string | undefined): void => void (why !== undefined && lost.set(node, why));
  visit(document, {
    Pair: (_, pair) => note(pair.key as Node, changedKeyOf(pair)),
    Value: (_, node) => note(node, lostOf(node, text, targets.has(node))),
  });
  return lost;
}

/** One wrong indentation makes the parser misread the lines after it, so the errors after the first such one are left out. */
function syntaxMistakes(errors: readonly YAMLError[], text: string): YamlMistake[] {
  const mistakes: YamlMistake[] = [];
  for (const error of errors.toSorted((left, right) => left.pos[0] - right.pos[0])) {
    const explained = explainLayout(error, text);
    const [at] = error.pos;
    // The parser places a wrong indentation at the end of the line before.
    const offset = error.code === 'BAD_INDENT' && explained !== undefined ? at + Math.max(0, text.slice(at).search(/\S/)) : at;
    mistakes.push({ offset, text: `is not YAML: ${explained ?? error.message}` });
    if (explained !== undefined) break;
  }
  return mistakes;
}

/** Returns undefined unless the error is about indentation, a colon, a variable or a cron expression. */
function explainLayout({ code, message, pos: [offset] }: YAMLError, text: string): string | undefined {
  if (code === 'TAB_AS_INDENT') return 'this line is indented with a tab; use spaces';
  if (text[offset - 1] === '$' && text[offset] === '{')
    return 'inside brackets or braces, a value with a variable needs quotes; put the whole value in quotes';
  if (/\b(?:schedule|cron): +[*@]/.test(text.slice(text.lastIndexOf('\n', offset) + 1, offset + 1)))
    return 'a cron expression that begins with * or @ needs quotes; put it in quotes';
  if (message.includes('Flow ')) return undefined;
  if (code === 'BAD_INDENT' || (code === 'UNEXPECTED_TOKEN' && /Unexpected (scalar|seq-item-ind|map-value-ind)/.test(message)))
    return 'this line is not indented like the others of its map or list; align it with them';
  if (code === 'BLOCK_AS_IMPLICIT_KEY') {
    const end = text.indexOf('\n', offset);
    return /:(\s|$)/.test(text.slice(offset, end < 0 ? undefined : end))
      ? 'this value contains a colon and a space; put it in quotes, or begin its map on the next line'
      : 'the next line is indented more than this one, which already has a value; align the two';
  }
  if (code === 'MULTILINE_IMPLICIT_KEY' || message.startsWith('Implicit map keys'))
    return 'this line is not  key: value ; add the colon and a space after it, or correct its indentation';
  return undefined;
}

function* repeatedKeys(keys: readonly unknown[]): Generator<YamlMistake> {
  const seen = new Set<unknown>();
  for (const key of keys) {
    if (!isScalar(key)) continue;
    if (seen.has(key.value)) yield { offset: key.range?.[0] ?? 0, text: 'is not YAML: Map keys must be unique' };
    seen.add(key.value);
  }
}

/** Finds where the text goes beyond a limit. The parser is stopped there, because it closes levels by recursion. */
function findExcess(text: string): YamlMistake | undefined {
  const parser = new Parser();
  let tokens = 0;
  for (const lexeme of new Lexer().lex(text)) {
    Array.from(parser.next(lexeme));
    const { offset, stack } = parser;
    // The document itself is the first entry.
    if (stack.length - 1 > DEPTH_MAX) return { offset, text: `is nested deeper than ${DEPTH_MAX} levels` };
    if (!UNCOUNTED.has(CST.tokenType(lexeme)) && ++tokens > TOKENS_MAX)
      return { offset, text: `has more than ${TOKENS_MAX} keys, values, punctuation marks and line ends up to here: shorten it` };
  }
  return undefined;
}
