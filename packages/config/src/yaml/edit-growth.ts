// Carries the components and pages of one reknit.yaml over into another one, which lies in another folder. Comments are kept.
import { type Document, isAlias, isMap, isScalar, isSeq, Pair, Scalar, type YAMLMap, type YAMLSeq } from 'yaml';
import { parseEditable } from './editable.js';

export interface Transplant {
  readonly source: string;
  /** The absolute paths that replace written ones, by their places, such as `components.web.envFile[0]`. */
  readonly paths: ReadonlyMap<string, string>;
  /** The fields to set, by component. A map is merged into the written one. */
  readonly fields: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
}

const MERGE_KEY = '<<';
const keyOf = ({ key }: Pair): string => (isScalar(key) ? (key.source ?? String(key.value)) : String(key));

/** Both texts must be valid files. The target's own pages and watch stay. */
export function withTransplant(text: string, { source, paths, fields }: Transplant): string {
  const [target, from] = [parseEditable(text), parseEditable(source)];
  target.set('components', componentsWith(fields, { from, paths }));
  const [pages, own] = [standalone(from.get('pages', true), 'pages', { from, paths }), target.get('pages', true)];
  if (isSeq(pages) && isSeq(own)) own.items.push(...pages.items);
  else if (isSeq(pages)) target.set('pages', pages);
  if (from.has('watch') && !target.has('watch'))
    target.set('watch', standalone(from.get('watch', true), 'watch', { from, paths }));
  return target.toString({ lineWidth: 0 });
}

/** The text must be a valid file with components. */
export function withFields(text: string, fields: Transplant['fields']): string {
  const from = parseEditable(text);
  const copy = parseEditable('');
  copy.contents = standalone(from.contents, '', { from, paths: new Map() }) as YAMLMap;
  copy.set('components', componentsWith(fields, { from, paths: new Map() }));
  return copy.toString({ lineWidth: 0 });
}

interface Origin extends Pick<Transplant, 'paths'> {
  readonly from: Document;
}

function componentsWith(fields: Transplant['fields'], origin: Origin): YAMLMap {
  const components = standalone(origin.from.get('components', true), 'components', origin) as YAMLMap;
  for (const pair of components.items) setFields(pair.value as YAMLMap, fields[keyOf(pair)] ?? {}, origin.from);
  return components;
}

/** Returns a copy without aliases and merge keys, so that a change to it concerns one place only. */
function standalone(given: unknown, place: string, origin: Origin): unknown {
  const node = isAlias(given) ? given.resolve(origin.from) : given;
  if (!isScalar(node) && !isMap(node) && !isSeq(node)) return node;
  const copy = node.clone() as Scalar | YAMLMap | YAMLSeq;
  delete copy.anchor;
  const path = origin.paths.get(place);
  if (isScalar(copy) && path !== undefined) return Object.assign(new Scalar(path), { comment: copy.comment });
  if (isSeq(node)) (copy as YAMLSeq).items = node.items.map((item, at) => standalone(item, `${place}[${at}]`, origin));
  if (isMap(node))
    (copy as YAMLMap).items = pairsOf(node, origin.from).map(
      (pair) => new Pair(pair.key, standalone(pair.value, `${place}.${keyOf(pair)}`, origin)),
    );
  return copy;
}

/** A map's own entries win, then those of the map that is merged first. */
function pairsOf(map: YAMLMap, document: Document): readonly Pair[] {
  const resolved = (node: unknown): unknown => (isAlias(node) ? node.resolve(document) : node);
  const merged = map.items
    .filter((pair) => keyOf(pair) === MERGE_KEY)
    .map(({ value }) => resolved(value))
    .flatMap((value) => (isSeq(value) ? value.items.map(resolved) : [value]))
    .flatMap((each) => (isMap(each) ? pairsOf(each, document) : []));
  const all = [...map.items.filter((pair) => keyOf(pair) !== MERGE_KEY), ...merged];
  return all.filter((pair, at) => all.findIndex((other) => keyOf(other) === keyOf(pair)) === at);
}

/** A field whose value is undefined is removed. */
function setFields(map: YAMLMap, fields: Readonly<Record<string, unknown>>, document: Document): void {
  for (const [name, value] of Object.entries(fields)) {
    const written = map.get(name, true);
    if (value === undefined) map.delete(name);
    else if (isMap(written) && typeof value === 'object' && !Array.isArray(value)) setFields(written, { ...value }, document);
    else map.set(name, document.createNode(value, { flow: true }));
  }
}
