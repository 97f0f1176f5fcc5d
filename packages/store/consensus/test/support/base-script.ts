// Runs the commands of a golden transcript, and writes down what the replicas did. script.ts describes the language.
import type { NodeId } from '../../src/index.js';
import type { BaseSandbox } from './base-sandbox.js';
import { ELECTION_TIMEOUT } from './sandbox.js';

/** Most words after a command name members. */
export type Commands = Record<string, (...words: NodeId[]) => unknown>;

export abstract class BaseScript<World extends BaseSandbox> {
  protected world: World | undefined;
  /** The last role that was seen of each running member. */
  protected readonly roles = new Map<NodeId, string>();
  readonly #lines: string[] = [];

  protected abstract create(words: readonly string[]): World;
  protected abstract status(world: World, id: NodeId): string;

  run(text: string): string {
    for (const line of text.split('\n')) {
      if (/^(#|> |$)/.test(line)) this.#lines.push(line);
      if (line.startsWith('> ')) this.#execute(line.slice(2).split(' '));
    }
    return `${this.#lines.join('\n').trimEnd()}\n`;
  }

  protected commands(world: World): Commands {
    return {
      campaign: (id) => world.tick(id, 2 * ELECTION_TIMEOUT),
      tick: (id, by) => world.tick(id, Number(by)),
      propose: (id, ...payloads) => this.printRefusal(id, world.propose(id, payloads)),
      read: (id) => world.read(id),
      deliver: (from, to, count) => {
        for (let left = Number(count ?? 1); left > 0; left--) world.deliver(from, to);
      },
      drop: (from, to) => world.link(from, to).splice(0),
      stabilize: (_without, ...stalledDisks) => world.stabilize({ stalledDisks }),
      'lose-link': (left, right) => world.loseLink(left, right),
      connect: (left, right) => world.connect(left, right),
      kill: (id) => {
        this.roles.delete(id);
        world.kill(id);
      },
      restart: (id) => world.startConnected(id),
      install: (id) => world.install(id),
      status: () => {
        for (const { id, replica } of world.members.values())
          this.print(replica === undefined ? `${id} is down` : this.status(world, id));
      },
    };
  }

  protected print(...lines: readonly string[]): void {
    for (const line of lines) this.#lines.push(`  ${line}`);
  }

  protected printRefusal(id: NodeId, outcome: { readonly accepted: boolean; readonly reason?: string } | undefined): void {
    if (outcome?.accepted === false) this.print(`${id} refuses: ${outcome.reason}`);
  }

  #execute([name = '', ...words]: readonly string[]): void {
    const command = name === 'new' ? () => (this.world = this.create(words)) : this.commands(this.world!)[name];
    if (command === undefined) throw new Error(`no command ${name}`);
    command(...(words as NodeId[]));
  }
}
