// Finds the word that was probably meant, for "did you mean" hints.
import { distance } from 'fastest-levenshtein';

/** Comparing takes quadratic time, and no valid name is longer. */
const WORD_MAX = 64;

/** Returns undefined unless a word is at most two typos away, and those do not make up a whole short word. */
export function closestWord(word: string, known: readonly string[]): string | undefined {
  const lower = word.toLowerCase();
  const [best] = known
    .filter((other) => other.length <= WORD_MAX && Math.abs(other.length - word.length) <= 2)
    .map((other) => ({ other, typos: distance(lower, other.toLowerCase()) }))
    .filter(({ other, typos }) => typos <= 2 && typos <= other.length / 2)
    .sort((a, b) => a.typos - b.typos);
  return best?.other;
}
