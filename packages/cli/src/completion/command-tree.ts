// Flattens commander's tree into what a shell needs to complete it. Hidden commands and options are left out.
import type { Command, Option } from 'commander';

export interface Word {
  readonly word: string;
  readonly summary: string;
}

export interface Flag {
  /** The spellings, for example `-f` and `--file`. */
  readonly names: readonly string[];
  readonly summary: string;
  /** This is undefined if the flag takes no value. An empty list means that the value cannot be completed. */
  readonly value: 'path' | readonly string[] | undefined;
}

export interface CommandEntry {
  /** The words that select the command, for example `reknit member add`. */
  readonly path: string;
  /** The subcommands, or the choices for the first argument. */
  readonly words: readonly Word[];
  readonly flags: readonly Flag[];
  readonly takesPaths: boolean;
}

const PATH_PLACEHOLDER = /[<[](file|dir|path|command)\b/;
/** An argument's description that begins like "raft, paxos or zab" lists its choices. */
const CHOICES = /^[a-z-]+(?:(?:, | or )[a-z-]+)+(?=;|$)/;

export function entriesOf(command: Command, path: string = command.name()): readonly CommandEntry[] {
  const help = command.createHelp();
  const children = help.visibleCommands(command).filter((child) => command.commands.includes(child));
  const [argument] = children.length > 0 ? [] : command.registeredArguments;
  const choices = argument?.argChoices ?? CHOICES.exec(argument?.description ?? '')?.[0].split(/, | or /) ?? [];
  const entry: CommandEntry = {
    path,
    words: [
      ...children.map((child) => ({ word: child.name(), summary: child.summary() })),
      ...choices.map((word) => ({ word, summary: '' })),
    ],
    flags: help.visibleOptions(command).map(flagOf),
    takesPaths: argument !== undefined && PATH_PLACEHOLDER.test(`<${argument.name()}>`),
  };
  // `reknit help` is followed by the same words as `reknit`, so it needs no entry.
  const below = children.filter((child) => child.name() !== 'help');
  return [entry, ...below.flatMap((child) => entriesOf(child, `${path} ${child.name()}`))];
}

function flagOf({ short, long, flags, description, required, optional, argChoices, parseArg }: Option): Flag {
  // The parser that `oneOf` returns carries its choices.
  const choices = argChoices ?? (parseArg as { readonly choices?: readonly string[] } | undefined)?.choices ?? [];
  const value = PATH_PLACEHOLDER.test(flags) ? 'path' : choices;
  return {
    names: [short, long].filter((name) => name !== undefined),
    summary: description,
    value: required || optional ? value : undefined,
  };
}
