// `reknit host add`, `replace` and `remove`.
import { directoryOfFile } from '@reknit/operations/cluster';
import { invalidError } from '@reknit/operations/common';
import { findFleetFolder } from '@reknit/operations/fleet-folder';
import {
  changeHosts,
  changeHostsOverSsh,
  type HostChangeOptions,
  type HostRequest,
  type HostsChanged,
} from '@reknit/operations/hosts';
import { passwordPrompt } from '../ask-password.js';
import { EXIT } from '../exit-codes.js';
import { jsonDocument } from '../output/json.js';
import { DRY_RUN } from '../output/moves.js';
import { createTerminal, stepPrinter, succeed, type Terminal, terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';
import { exitOnSignal } from './install.js';

interface Flags extends Omit<HostChangeOptions, 'by' | 'file' | `on${string}`> {
  readonly file?: string;
  readonly json?: boolean;
  readonly tarball?: readonly string[];
}

export async function hostChange(request: HostRequest, flags: Flags): Promise<number> {
  const terminal = terminalFor(flags);
  // A change may take an hour, so its progress is shown beside JSON too.
  const progress = flags.json === true ? createTerminal(process.stderr) : terminal;
  const dir = await findFleetFolder('apply', flags);
  if (dir === undefined && flags.tarball !== undefined)
    throw invalidError('--tarball is for the folder of  reknit init', 'type the command there, or leave it out');
  if (dir !== undefined && flags.wait === false)
    throw invalidError('--no-wait is for a host that you start yourself', 'leave it out');
  // As for `apply`, a named file also names the data directory.
  if (dir === undefined && flags.file !== undefined) process.env.REKNIT_DATA = await directoryOfFile(flags.file);
  using _ = exitOnSignal('run the command again to continue');
  const options: HostChangeOptions = {
    ...flags,
    by: userName(),
    onStep: stepPrinter(progress),
    onPlanned: (plan) => printPlan(terminal, plan),
    onAwaited: (advice) => terminal.line(`    ${advice}`),
  };
  const changed = await (dir === undefined
    ? changeHosts(request, options)
    : changeHostsOverSsh(dir, request, { ...options, askPassword: passwordPrompt() })
  ).finally(progress.endProgress);
  if (flags.json === true) jsonDocument<'host-change'>({ ...changed, format: 1 });
  printOutcome(terminal, changed);
  return EXIT.ok;
}

function printPlan({ line, paint }: Terminal, plan: Parameters<HostChangeOptions['onPlanned']>[0]): void {
  const { old, isUnreachable, steps, lastCopies, unfenced, warnings } = plan;
  line(paint.bold(isUnreachable ? `Host ${old!.name} does not answer. The plan:` : 'The plan:'));
  for (const [at, { text }] of steps.entries()) line(`${`${at + 1}`.padStart(4)}. ${text}`);
  for (const { text, isLost } of lastCopies) line(`  Last copy, ${isLost ? paint.red('lost') : 'copied first'}: ${text}`);
  if (isUnreachable && lastCopies.length === 0) line(`  ${old!.name} has the last copy of no database and no shard.`);
  if (unfenced.length > 0) line(`  Cannot be fenced, and may still run if ${old!.name} is only cut off: ${unfenced.join(', ')}`);
  for (const text of warnings) line(`  ${paint.yellow('warning')}: ${text}`);
  line();
}

function printOutcome(
  terminal: Terminal,
  { outcome, old, added, isUnreachable, lastCopies, problems, next }: HostsChanged,
): void {
  const needs = [
    ...(isUnreachable ? ['--confirm-off'] : []),
    ...(lastCopies.some(({ isLost }) => isLost) ? ['--accept-loss'] : []),
  ];
  const done =
    old === undefined ? `${added!.name} is in the fleet` : `${old.name} is ${added ? `replaced by ${added.name}` : 'removed'}`;
  if (outcome === 'dry-run') terminal.line(`${DRY_RUN}${needs.length === 0 ? '' : ` The plan needs ${needs.join(' and ')}.`}`);
  if (outcome === 'done') succeed(terminal, `host ${done}`);
  for (const text of problems) terminal.line(`  ${terminal.paint.yellow('warning')}: ${text}`);
  for (const text of next) terminal.line(`  ${text}`);
}
