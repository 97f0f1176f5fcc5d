/** Quotes a word of a command that is printed for somebody to type, if a shell would otherwise split or expand it. */
export const shellWord = (word: string): string => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);
