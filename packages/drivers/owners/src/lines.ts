// Cuts a stream of text into lines.

/** The journal and Docker cut their lines far below this. What is longer is dropped, so that memory stays bounded. */
const LINE_CHARACTERS_MAX = 1024 * 1024;

/** Returns a function that takes the next piece of text, and returns the lines that it completes. */
export function lineCutter(): (text: string) => readonly string[] {
  let rest = '';
  return (text) => {
    const lines = (rest + text).split('\n');
    rest = lines.pop()!;
    if (rest.length > LINE_CHARACTERS_MAX) rest = '';
    return lines;
  };
}
