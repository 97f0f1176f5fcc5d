// Copies sections from one reknit.yaml into another, and keeps the rest with its comments.
import { attempt } from '@reknit/base';
import { type Document, visit } from 'yaml';
import { parseEditable } from './editable.js';

interface Sections {
  readonly source: string;
  readonly paths: readonly (readonly string[])[];
}

/** Returns undefined if the text is not YAML. */
export function valuesOf(text: string): unknown {
  const document = parseEditable(text);
  return document.errors.length > 0 ? undefined : attempt(() => document.toJS());
}

/** A section that the source lacks is removed. The text stays as it is if nothing differs, or if either is not YAML. */
export function withSectionsOf(text: string, { source, paths }: Sections): string {
  const [own, others] = [valuesOf(text), valuesOf(source)];
  if (own === undefined || others === undefined) return text;
  const valueAt = (values: unknown, path: readonly string[]): string | undefined =>
    JSON.stringify(path.reduce((value, key) => Object(value)[key], values));
  const changed = paths.filter((path) => valueAt(own, path) !== valueAt(others, path));
  if (changed.length === 0) return text;
  const [target, from] = [withoutAliases(text), withoutAliases(source)];
  for (const path of changed) {
    if (from.hasIn(path)) target.setIn(path, from.getIn(path, true));
    else target.deleteIn(path);
  }
  return target.toString({ lineWidth: 0 });
}

/** An alias may refer to a section that is replaced. */
function withoutAliases(text: string): Document {
  const document = parseEditable(text);
  visit(document, { Alias: (_, alias) => alias.resolve(document) });
  return document;
}
