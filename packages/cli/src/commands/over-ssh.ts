// Runs a command that is typed beside the folder of `reknit init` on a host of that fleet.
import { invalidError } from '@reknit/operations/common';
import { forwardToFleet } from '@reknit/operations/install';
import type { Command } from 'commander';
import { passwordPrompt } from '../ask-password.js';
import { confirmReleases, mayAsk } from '../confirm-release.js';
import { EXIT } from '../exit-codes.js';
import { printLine } from '../output/terminal.js';
import { exitOnSignal } from './install.js';

export async function runOverSsh(dir: string, command: Command, kind: 'query' | 'change'): Promise<number> {
  const { file, host, follow = false, cancel, dryRun } = command.opts();
  const [name, isUnnamed] = [command.name(), command.args.length === 0];
  if (name === 'dashboard') return await (await import('./dashboard.js')).fleetDashboard(dir, command.opts());
  if (command.parent!.name() === 'host' && isUnnamed)
    throw invalidError('this machine is not a host of the fleet', `name one:  reknit host ${name} HOST`);
  using _ = exitOnSignal('steps that have started on the hosts continue');
  if (follow) process.stdout.once('error', () => process.exit(EXIT.ok));
  const query = { host, isForAll: name === 'logs' && isUnnamed && host === undefined, isEndless: follow };
  return await forwardToFleet(dir, {
    ...(kind === 'query' ? { words: wordsOf(command), query } : { words: withoutFile(command.parent!.args) }),
    file,
    confirm: mayAsk(name, command.opts()) ? confirmReleases : undefined,
    use: name !== 'apply' || cancel ? 'none' : dryRun ? 'dry-run' : 'deploy',
    askPassword: passwordPrompt(),
    onLine: printLine,
  });
}

const withoutFile = (typed: readonly string[]): readonly string[] =>
  typed.filter((word, at) => !/^(-f|--file\b)/.test(word) && !/^(-f|--file)$/.test(typed[at - 1] ?? ''));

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
