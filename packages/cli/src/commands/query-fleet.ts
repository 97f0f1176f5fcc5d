// `status`, `logs` and the like, typed beside the folder of `reknit init`.
import { invalidError } from '@reknit/operations/common';
import { queryFleet } from '@reknit/operations/install';
import type { Command } from 'commander';
import { passwordPrompt } from '../ask-password.js';
import { EXIT } from '../exit-codes.js';
import { createTerminal } from '../output/terminal.js';
import { exitOnSignal } from './install.js';

export async function queryFromFolder(dir: string, command: Command): Promise<number> {
  const { file, host, follow } = command.opts();
  const [name, isUnnamed] = [command.name(), command.args.length === 0];
  if (command.parent!.name() === 'host' && isUnnamed)
    throw invalidError('this machine is not a host of the fleet', `name one:  reknit host ${name} HOST`);
  using _ = exitOnSignal('the hosts go on as before');
  if (follow) process.stdout.once('error', () => process.exit(EXIT.ok));
  return await queryFleet(dir, {
    words: wordsOf(command),
    file,
    host,
    isForAll: name === 'logs' && isUnnamed && host === undefined,
    isEndless: follow === true,
    askPassword: passwordPrompt(),
    onLine: (stream, line) => createTerminal(process[stream]).line(line),
  });
}

/** Leaves out the flags that have chosen the fleet. A time becomes an age, because a host may have another time zone. */
function wordsOf(command: Command): readonly string[] {
  const { file: _file, fleet: _fleet, since, ...rest } = command.opts();
  const values: Record<string, unknown> = { ...rest, since: since && `${Math.ceil((Date.now() - since) / 1000)}s` };
  const flags = command.options.flatMap((option) => {
    const value = values[option.attributeName()];
    return value === undefined ? [] : [value === true ? option.long! : `${option.long}=${value}`];
  });
  return [...(command.parent!.parent ? [command.parent!.name()] : []), command.name(), ...command.args, ...flags];
}
