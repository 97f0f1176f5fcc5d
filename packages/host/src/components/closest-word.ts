// Finds the word that was probably meant, for "did you mean" hints.

/** Comparing takes quadratic time, and no valid name is longer. */
const WORD_MAX = 64;

/** Returns undefined unless a word is at most two typos away, and those do not make up a whole short word. */
export function closestWord(word: string, known: readonly string[]): string | undefined {
  const lower = word.toLowerCase();
  const [best] = known
    .filter((other) => other.length <= WORD_MAX && Math.abs(other.length - word.length) <= 2)
    .map((other) => ({ other, slips: editDistance(lower, other.toLowerCase()) }))
    .filter(({ other, slips }) => slips <= 2 && slips <= other.length / 2)
    .sort((a, b) => a.slips - b.slips);
  return best?.other;
}

/** Levenshtein's distance. */
function editDistance(left: string, right: string): number {
  let row = Array.from({ length: right.length + 1 }, (_, at) => at);
  for (let i = 1; i <= left.length; i++) {
    const next = [i];
    for (let j = 1; j <= right.length; j++)
      next.push(Math.min(next[j - 1]! + 1, row[j]! + 1, row[j - 1]! + Number(left[i - 1] !== right[j - 1])));
    row = next;
  }
  return row[right.length]!;
}
