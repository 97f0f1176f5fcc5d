// `reknit install`.
import { plural } from '@reknit/operations/common';
import { type Action, type HostReport, type InstallOptions, installFleet } from '@reknit/operations/install';
import { passwordPrompt } from '../ask-password.js';
import { EXIT } from '../exit-codes.js';
import { jsonDocument } from '../output/json.js';
import { createTerminal, stepPrinter, succeed, terminalFor } from '../output/terminal.js';

type InstallFlags = Omit<InstallOptions, 'askPassword' | 'onPlanned' | 'onStep'> & { readonly json?: boolean };

/** More files than these are counted instead of named. */
const NAMED_FILES_MAX = 4;

export async function install(dir: string, flags: InstallFlags): Promise<number> {
  const terminal = terminalFor(flags);
  using _ = exitOnSignal('run the command again to continue');
  const installed = await installFleet(dir, {
    ...flags,
    askPassword: passwordPrompt(),
    onStep: stepPrinter(terminal),
    onPlanned(hosts) {
      for (const host of hosts) terminal.line(`  ${terminal.paint.bold(host.name)}: ${describe(host)}`);
    },
  }).finally(terminal.endProgress);
  const { outcome, hosts, problems, next } = installed;
  if (flags.json === true) jsonDocument<'install'>({ format: 1, ...installed });
  if (problems.length > 0) {
    const { line, paint } = createTerminal(process.stderr);
    for (const { host, text } of problems) line(`  ${paint.red('✗')} ${host === null ? '' : `${host}: `}${text}`);
    line(`reknit: ${outcome === 'refused' ? 'nothing was changed' : 'stopped, so no further host is changed'}`);
    return EXIT.failed;
  }
  const names = hosts.map(({ name }) => name).join(', ');
  if (outcome === 'dry-run') terminal.line('  This was a dry run: nothing was changed, and the firewalls were not tested.');
  else succeed(terminal, `${flags.start === false ? 'installed' : 'installed and healthy'}: ${names}`);
  for (const text of next) terminal.line(`  ${text}`);
  return EXIT.ok;
}

function describe({ from, to, arch, actions, files }: HostReport): string {
  const words: Readonly<Record<Action, string>> = {
    install: `install Reknit ${to} for ${arch}`,
    upgrade: from === to ? `upgrade to another build of ${to}` : `upgrade from ${from ?? 'another installation'} to ${to}`,
    back: `go back to ${to}`,
    write: `write ${files.length > NAMED_FILES_MAX ? plural(files.length, 'file') : files.join(' and ')}`,
    join: 'join the cluster',
    start: 'start',
    restart: 'restart the agent and the member',
  };
  return actions.map((action) => words[action]).join(', ') || 'nothing to change';
}

/** An exit closes the connections and removes the temporary files, which the signal's default action would leave. */
export function exitOnSignal(advice: string): Disposable {
  const exit = (): void => {
    console.error(`\nreknit: interrupted; ${advice}`);
    process.exit(EXIT.failed);
  };
  process.on('SIGINT', exit).on('SIGTERM', exit);
  return { [Symbol.dispose]: () => void process.off('SIGINT', exit).off('SIGTERM', exit) };
}
