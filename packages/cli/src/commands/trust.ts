// `reknit secret rotate` and `reknit auth reset`.
import { readFileSync } from 'node:fs';
import { findClusterWithSecret, type SecretOptions } from '@reknit/operations/cluster';
import { invalidError, OperationError, passwordWarnings, systemReason } from '@reknit/operations/common';
import { disableAuth, type RotateOptions, rotateSecret, setRootPassword } from '@reknit/operations/trust';
import { EXIT } from '../exit-codes.js';
import type { JsonFlag } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { printLine, stepPrinter, succeed, terminalFor } from '../output/terminal.js';

export async function rotate(options: RotateOptions & JsonFlag): Promise<number> {
  const terminal = terminalFor(options);
  const { file, done, next } = await rotateSecret(options, stepPrinter(terminal));
  if (done.length === 0)
    terminal.line('  Nothing was changed. This cluster may span several hosts, so take these steps in order:');
  for (const [at, instruction] of next.entries()) terminal.line(`  ${at + 1}. ${instruction}`);
  if (options.json === true) jsonDocument<'secret'>({ format: 1, file, done, next });
  return done.length === 0 ? EXIT.usage : EXIT.ok;
}

export interface ResetOptions extends SecretOptions, JsonFlag {
  readonly disable?: boolean;
  readonly rootPasswordFile?: string;
}

export async function resetAuth(options: ResetOptions): Promise<number> {
  const { disable = false, rootPasswordFile } = options;
  if (!disable && rootPasswordFile === undefined)
    throw invalidError('nothing to reset was specified', 'give --root-password-file FILE or --disable');
  const cluster = findClusterWithSecret(options);
  await (rootPasswordFile === undefined ? disableAuth(cluster) : setRootPassword(cluster, passwordIn(rootPasswordFile)));
  if (options.json === true) jsonDocument<'auth'>({ format: 1, done: disable ? 'disabled' : 'root-password' });
  const disabled = 'authentication is disabled: every client may read and write until  reknit auth enable';
  succeed(terminalFor(options), disable ? disabled : 'root has the new password');
  return EXIT.ok;
}

export function passwordIn(file: string, flag: string = '--root-password-file'): string {
  let text: string;
  try {
    text = readFileSync(file === '-' ? 0 : file, 'utf8');
  } catch (error) {
    throw new OperationError(`cannot read ${file}: ${systemReason(error)}`, `check ${flag}`, 'invalid', {
      cause: error,
    });
  }
  const [password = ''] = text.split(/\r?\n/);
  for (const text of passwordWarnings(file === '-' ? 'the input' : file, password)) printLine('stderr', `warning: ${text}`);
  if (password !== '') return password;
  throw invalidError('the new password is empty', `write it on the first line of ${flag}`);
}
