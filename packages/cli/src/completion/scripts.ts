// Writes the completion script of each shell. A script holds the whole command tree, so a key press starts no process. Each script
// first finds the command that is being typed (`at`), then offers the values of the preceding flag, the flags, or the next words.
import type { CommandEntry, Word } from './command-tree.js';

const quote = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;
const fishQuote = (text: string): string => `'${text.replace(/['\\]/g, '\\$&')}'`;

const flagWords = ({ flags }: CommandEntry): readonly Word[] =>
  flags.flatMap(({ names, summary }) => names.map((word) => ({ word, summary })));

interface Dialect {
  readonly offer: (words: readonly Word[]) => string;
  readonly offerPaths: string;
}

/** bash and zsh share this part. It reads `typed`, `previous` and `current`. */
function dispatch(entries: readonly CommandEntry[], { offer, offerPaths }: Dialect): string {
  const values = entries.flatMap(({ path, flags }) =>
    flags.flatMap(({ names, value }) => {
      if (value === undefined) return [];
      const action = value === 'path' ? offerPaths : offer(value.map((word) => ({ word, summary: '' })));
      return `    ${names.map((name) => quote(`${path} ${name}`)).join('|')}) ${action}; return;;`;
    }),
  );
  const next = entries.flatMap((entry) => [
    `    ${quote(`${entry.path}:-`)}*) ${offer(flagWords(entry))};;`,
    `    ${quote(`${entry.path}:`)}*) ${entry.takesPaths ? offerPaths : offer(entry.words)};;`,
  ]);
  return `  local at=reknit word
  for word in "\${typed[@]}"; do
    case "$at $word" in
      ${entries.map(({ path }) => quote(path)).join('|')}) at="$at $word";;
    esac
  done
  case "$at $previous" in
${values.join('\n')}
  esac
  case "$at:$current" in
${next.join('\n')}
  esac`;
}

const BASH: Dialect = {
  offer: (words) => `COMPREPLY=($(compgen -W ${quote(words.map(({ word }) => word).join(' '))} -- "$current"))`,
  offerPaths: 'compopt -o default',
};

const bash = (entries: readonly CommandEntry[]): string => `_reknit() {
  local typed=("\${COMP_WORDS[@]:1:COMP_CWORD-1}") previous=\${COMP_WORDS[COMP_CWORD-1]} current=\${COMP_WORDS[COMP_CWORD]}
${dispatch(entries, BASH)}
}
complete -F _reknit reknit
`;

const ZSH: Dialect = {
  offer: (words) =>
    `offers=(${words.map(({ word, summary }) => quote(summary === '' ? word : `${word}:${summary}`)).join(' ')}); _describe reknit offers`,
  offerPaths: '_files',
};

const zsh = (entries: readonly CommandEntry[]): string => `#compdef reknit
_reknit() {
  local -a offers typed=("\${(@)words[2,CURRENT-1]}")
  local previous=\${words[CURRENT-1]} current=\${words[CURRENT]}
${dispatch(entries, ZSH)}
}
# The script works both as a file _reknit in $fpath and when it is sourced.
if [[ \${funcstack[1]} == _reknit ]]; then _reknit "$@"; else compdef _reknit reknit; fi
`;

function fishLines({ path, words, flags, takesPaths }: CommandEntry): readonly string[] {
  const start = `complete -c reknit -n ${fishQuote(`__reknit_at "${path}"`)}`;
  return [
    ...(takesPaths ? [`${start} -F`] : []),
    ...words.map(({ word, summary }) => `${start} -a ${word} -d ${fishQuote(summary)}`),
    ...flags.map(({ names, summary, value }) => {
      const spellings = names.map((name) => name.replace(/^--/, '-l ').replace(/^-(.)$/, '-s $1')).join(' ');
      const takes = value === undefined ? '' : value === 'path' ? ' -r -F' : ` -x -a ${fishQuote(value.join(' '))}`;
      return `${start} ${spellings}${takes} -d ${fishQuote(summary)}`;
    }),
  ];
}

const fish = (entries: readonly CommandEntry[]): string => `function __reknit_at
  set -l at reknit
  for word in (commandline -opc)[2..]
    contains -- "$at $word" ${entries.map(({ path }) => fishQuote(path)).join(' ')}; and set at "$at $word"
  end
  test "$at" = "$argv[1]"
end
complete -c reknit -f
${entries.flatMap(fishLines).join('\n')}
`;

export const SCRIPTS: Readonly<Record<'bash' | 'zsh' | 'fish', (entries: readonly CommandEntry[]) => string>> = {
  bash,
  zsh,
  fish,
};
