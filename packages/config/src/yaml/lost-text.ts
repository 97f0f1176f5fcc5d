// Finds where YAML takes typed characters for its own syntax without a complaint, as it does with a generated password that begins
// with !, & or #. No message quotes them, because they may be a secret.
import { isScalar, type Node, type Pair } from 'yaml';

const STANDARD_TAG = /^tag:yaml\.org,2002:(?:str|int|float|bool|null|map|seq|merge)$/;
const QUOTE = 'put the whole value in quotes';

/** Returns what the value lacks, if anything. @param isAliased whether an alias refers to it */
export function lostOf(node: Node, text: string, isAliased: boolean): string | undefined {
  if (node.tag !== undefined && !STANDARD_TAG.test(node.tag))
    return `begins with !, so YAML takes its first word for a tag and leaves it out: ${isScalar(node) ? QUOTE : 'remove it'}`;
  if (!isScalar(node) || node.type !== 'PLAIN' || node.source !== '') return undefined;
  if (node.anchor !== undefined && !isAliased)
    return `begins with &, so YAML takes it for an anchor with an empty value: ${QUOTE}`;
  const [at = 0] = node.range ?? [];
  return /^[ \t]*#[^\s#]/.test(text.slice(at, at + 80))
    ? `begins with #, so YAML takes it for a comment after an empty value: ${QUOTE}, or put a space after the #`
    : undefined;
}

/** Returns what a key that YAML reads as a number, a switch or nothing becomes, unless that is how it is typed. */
export function changedKeyOf({ key }: Pair): string | undefined {
  if (!isScalar(key) || ['string', 'symbol'].includes(typeof key.value) || `${key.value}` === key.source) return undefined;
  return `has the key ${key.source}, which is read as ${key.value}: put it in quotes, or write that`;
}
