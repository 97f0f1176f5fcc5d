// The patterns of PSUBSCRIBE: `*`, `?`, classes such as `[-+]`, `[a-z]` and `[^+]`, and `\` before a literal character.

const TOKEN = /\[(?:\\.|[^\]\\])*\]?|\\?./gs;
const CLASS_ITEM = /\\(.)|([^\]])-([^\]])|([^\]])/gs;

/** It keeps the lengths of the channel's prefixes that match so far, so no pattern makes it backtrack. */
export function matches(pattern: string, channel: string): boolean {
  let ends = [0];
  for (const [token] of pattern.matchAll(TOKEN)) {
    const [first] = ends;
    if (first === undefined) return false;
    ends =
      token === '*'
        ? Array.from({ length: channel.length - first + 1 }, (_, more) => first + more)
        : ends.filter((at) => at < channel.length && accepts(token, channel.charAt(at))).map((at) => at + 1);
  }
  return ends.includes(channel.length);
}

function accepts(token: string, character: string): boolean {
  if (!token.startsWith('[')) return token === '?' || token.endsWith(character);
  const isNegated = token.startsWith('[^');
  const isListed = [...token.slice(isNegated ? 2 : 1).matchAll(CLASS_ITEM)].some(([, escaped, from, to, plain]) =>
    from === undefined ? (escaped ?? plain) === character : [from, character, to].sort()[1] === character,
  );
  return isListed !== isNegated;
}
