// The commands of the tree: commander's, with the parts that they share.

import { LAYOUT_DEFAULTS, PROTOCOLS } from '@reknit/operations/cluster';
import { Command } from 'commander';
import { ENDPOINTS, oneOf, whole } from './flag-values.js';

export class ReknitCommand extends Command {
  readonly #onExit: (code: number) => void;

  constructor(name: string | undefined, onExit: (code: number) => void) {
    super(name);
    this.#onExit = onExit;
  }

  override createCommand(name?: string): ReknitCommand {
    return new ReknitCommand(name, this.#onExit);
  }

  /** Sets an action that returns the exit code. */
  runs(action: (...words: Parameters<Parameters<Command['action']>[0]>) => Promise<number>): this {
    return this.action(async (...words) => this.#onExit(await action(...words)));
  }

  json(schema: string): this {
    return this.option('--json', `as JSON: schemas/${schema}.schema.json`);
  }

  /** Adds the options of a command that queries a cluster. */
  queries(schema: string): this {
    return this.option('--endpoints <list>', ENDPOINTS).json(schema);
  }

  /** @param lines are typed after `reknit` */
  examples(...lines: readonly string[]): this {
    const typed = lines.map((line) => `\n  $ reknit ${line}`).join('');
    return this.addHelpText('after', `\n${lines.length === 1 ? 'Example' : 'Examples'}:${typed}`);
  }

  /** Adds the options for the ports of a local cluster. */
  ports(): this {
    const { clientPort, portStep } = LAYOUT_DEFAULTS;
    this.option(
      '--client-port <port>',
      `client port of the first node (default: ${clientPort})`,
      whole('--client-port', 1, 65_534),
    );
    return this.option(
      '--port-step <n>',
      `from one node's ports to the next one's (default: ${portStep})`,
      whole('--port-step', 2, 10_000),
    );
  }

  nodes(): this {
    return this.option('--nodes <n>', `how many nodes (default: ${LAYOUT_DEFAULTS.nodes})`, whole('--nodes', 1, 9)).protocol();
  }

  protocol(): this {
    const help = `the consensus protocol (default: "${LAYOUT_DEFAULTS.protocol}")`;
    return this.option('--protocol <name>', help, oneOf('--protocol', PROTOCOLS));
  }
}
