// `reknit passwords`.
import type { PasswordsReport } from '@reknit/host/commands';
import { askForPasswords } from '@reknit/operations/cluster';
import { invalidError } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import type { RoutedFlags } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { printTable } from '../output/table.js';
import { terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

type Instance = PasswordsReport['instances'][number];

const WORDS = { 'in-force': 'in force', differs: 'differs', none: 'the user has none', unknown: 'unknown' };

const labelOf = ({ subject, host }: Instance): string => (host === undefined ? subject : `${subject} on ${host}`);

const rowsOf = (instance: Instance): readonly (readonly string[])[] =>
  instance.users.map(({ user, variable, state }) => [labelOf(instance), user, variable, WORDS[state]]);

export async function passwords(
  component: string,
  flags: RoutedFlags & { readonly set?: boolean; readonly force?: boolean },
): Promise<number> {
  const { set = false, force = false } = flags;
  if (force && !set) throw invalidError('--force needs --set', 'add it, or leave --force out');
  const terminal = terminalFor(flags);
  const { line, paint } = terminal;
  const report = await askForPasswords({ component, set, force, by: userName(flags) }, flags.remote);
  const { instances, hostsAgree, changed, outdatedPrograms = [] } = report;
  if (flags.json === true) jsonDocument<'passwords'>({ format: 1, component, ...report });
  printTable(terminal, ['INSTANCE', 'USER', 'VARIABLE', 'PASSWORD'], instances.flatMap(rowsOf));
  line('');
  const failed = instances.filter(({ failure }) => failure !== undefined);
  for (const each of failed) line(`  ${labelOf(each)} could not be compared: ${each.failure}`);
  if (changed.length > 0) {
    line(`  ${paint.green('✔')} Set for ${changed.map(({ user }) => user).join(', ')}. Sessions that are open go on.`);
    for (const { program, variable } of outdatedPrograms)
      line(`  warning: ${program} has another password in ${variable}: correct its env file, or it cannot log in again.`);
    const flag = instances.some(({ host }) => host !== undefined) ? ' --fleet' : '';
    line(`  To restart the programs whose env files have changed, run  reknit apply${flag}`);
  }
  const differing = instances.filter(({ users }) => users.some(({ state }) => state === 'differs')).map(labelOf);
  if (!hostsAgree) line('  The hosts declare different passwords: make them equal in the env files.');
  else if (differing.length > 0 && set)
    line(`  Still different: ${differing.join(', ')}. Repeat the command there, or wait for a replica that is behind.`);
  else if (differing.length > 0) line(`  To give the server the declared passwords, run  reknit passwords ${component} --set`);
  const isCompared = instances.some(({ users }) => users.some(({ state }) => state !== 'unknown'));
  const isFine = hostsAgree && differing.length === 0 && isCompared && (force || failed.length === 0);
  if (!isCompared) line('  No server could be asked: see  reknit status');
  if (isFine && changed.length === 0) line('  No declared password differs.');
  return isFine ? EXIT.ok : EXIT.failed;
}
