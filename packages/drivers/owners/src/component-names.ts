// Gives each service that was found a name that a component may have.
import type { OwnerKind } from './owner.js';

const LENGTH_MAX = 41;
/** `reknit logs` and `reknit why` take these for parts of Reknit. */
const RESERVED = ['agent', 'backup', 'components', 'secret', 'store'];

/** A name begins with a letter, and a hyphen before a final number would make it an instance's. */
const tidy = (text: string, lengthMax: number): string =>
  text
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^(?![a-z])-?/, 'x')
    .slice(0, lengthMax)
    .replace(/[-\d]+$/, (end) => end.replaceAll('-', ''));

/** @param all the names of its owner's services. The only instance of a template is named after that: `postgresql@15-main` is `postgresql`. */
export function componentNameOf(
  { kind, name }: { readonly kind: OwnerKind; readonly name: string },
  all: readonly string[],
  taken: ReadonlySet<string>,
): string {
  const template = name.split('@')[0]!;
  const isOnlyInstance = all.every((other) => other === name || other.split('@')[0] !== template);
  const isFree = (candidate: string): boolean => !taken.has(candidate) && !RESERVED.includes(candidate);
  const plain = [...(isOnlyInstance ? [template] : []), name].map((each) => tidy(each, LENGTH_MAX)).find(isFree);
  if (plain !== undefined) return plain;
  for (let count = 1; ; count++) {
    const suffix = `-${kind}${count === 1 ? '' : count}`;
    const candidate = tidy(name, LENGTH_MAX - suffix.length) + suffix;
    if (isFree(candidate)) return candidate;
  }
}
