// Tells our spelling to somebody who has typed a command line of Compose, kubectl or journalctl.
import { shellWord } from '@reknit/base';
import type { Command } from 'commander';

const LOGS_OPTIONS: Readonly<Record<string, string>> = {
  '--tail': 'use  -n N  for the last N lines',
  '-u': 'give the name without a flag, as in  reknit logs web',
};

/** @param error what the parser has found wrong with the command's arguments */
export function spellingHint(command: Command, error: string): string | undefined {
  const [, option = ''] = /unknown option '(-[^'=]+)/.exec(error) ?? [];
  if (option === '--fleet' && command.options.some(({ long }) => long === '--data') && !['init', 'up'].includes(command.name()))
    return 'type it without that flag on a host of the fleet';
  const file = /too many arguments/.test(error) ? command.args.find((word) => /\.ya?ml$/.test(word)) : undefined;
  if (file !== undefined && command.options.some(({ short, long }) => short === '-f' && long === '--file'))
    return `name the file with  -f ${shellWord(file)}`;
  if (command.name() === 'logs') return LOGS_OPTIONS[option];
  if (command.name() !== 'scale') return undefined;
  const [first = ''] = command.args;
  const [, name, count] = /^([^-][^=]*)=(\d+)$/.exec(first) ?? [];
  if (name !== undefined) return `write  reknit scale ${shellWord(name)} ${count}`;
  return option === '--replicas' ? 'give the number after the name, as in  reknit scale web 3' : undefined;
}
