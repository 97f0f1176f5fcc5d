// Declares `reknit completion`.

import type { ReknitCommand } from '../command.js';
import { entriesOf } from '../completion/command-tree.js';
import { SCRIPTS } from '../completion/scripts.js';
import { oneOf } from '../flag-values.js';

export function addCompletion(program: ReknitCommand): void {
  program
    .command('completion')
    .summary('Print a shell completion script')
    .description('Prints a script that completes commands, flags and their values. Generate it again after an upgrade.')
    .argument('<shell>', 'bash, zsh or fish')
    .addHelpText(
      'after',
      `
Examples:
  $ reknit completion fish > ~/.config/fish/completions/reknit.fish
  $ source <(reknit completion bash)    in ~/.bashrc
  $ source <(reknit completion zsh)     in ~/.zshrc, after compinit`,
    )
    .action((shell: string) => {
      process.stdout.write(SCRIPTS[oneOf('the shell', ['bash', 'zsh', 'fish'])(shell)](entriesOf(program)));
    });
}
