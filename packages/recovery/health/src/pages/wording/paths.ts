// Shortens the absolute paths in the text of a page. Pure.

/** It does not match the path of a URL. A line number and the punctuation of the sentence are no part of it. */
const PATH = /(?<=^|[\s"'(=])(?:\/[^\s/"'():,;]+){2,}(?<!\.)/g;
/** A shorter path is read at a glance, so it may stand several times. */
const LONG_PATH_MIN = 25;

function lastPartsOf(path: string, count: number): string {
  const parts = path.split('/');
  return parts.length > count + 1 ? `…/${parts.slice(-count).join('/')}` : path;
}

export const withShortPaths = (text: string, count: number): string => text.replace(PATH, (path) => lastPartsOf(path, count));

/** Leaves only the name of each long path that has been told, elsewhere or earlier in this text. */
export function withoutToldPaths(text: string, told: string): string {
  const known = new Set(told.match(PATH));
  return text.replace(PATH, (path) => {
    if (known.has(path) && path.length >= LONG_PATH_MIN) return lastPartsOf(path, 1);
    known.add(path);
    return path;
  });
}
