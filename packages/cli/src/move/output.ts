// What a move prints, as text or as lines of JSON.
import type { MoveEvent, MoveResult } from '@reknit/backup';
import { formatBytes, formatCount, formatElapsed, plural } from '@reknit/operations/common';
import { jsonLine } from '../output/json.js';
import { type Terminal, terminalFor } from '../output/terminal.js';

type Shown =
  | MoveEvent
  | { readonly event: 'start-target'; readonly steps: readonly string[] }
  | { readonly event: 'refused'; readonly message: string }
  | ({ readonly event: 'done' } & MoveResult);

/** These events come in quick succession, so JSON has at most one of them a second. */
const FREQUENT: ReadonlySet<Shown['event']> = new Set(['saving', 'waiting', 'comparing']);
const FREQUENT_EVERY_MS = 1000;

export class MoveOutput {
  readonly terminal: Terminal;
  readonly #isJson: boolean;
  readonly #switchCommand: string;
  #lastFrequentAt = Number.NEGATIVE_INFINITY;
  #hasFollowed = false;

  constructor(format: 'text' | 'json', switchCommand: string) {
    this.#isJson = format === 'json';
    this.#switchCommand = switchCommand;
    this.terminal = terminalFor({ json: this.#isJson });
  }

  show(shown: Shown): void {
    if (!this.#isJson) return this.#print(shown);
    if (FREQUENT.has(shown.event)) {
      if (performance.now() - this.#lastFrequentAt < FREQUENT_EVERY_MS) return;
      this.#lastFrequentAt = performance.now();
    }
    jsonLine({ format: 1, ...shown });
  }

  #print(shown: Shown): void {
    const { terminal } = this;
    const say = (...lines: readonly string[]): void => {
      terminal.endProgress();
      for (const line of lines) terminal.line(line);
    };
    switch (shown.event) {
      case 'saving':
        return terminal.progress(`saving the source's snapshot: ${formatBytes(shown.bytes)}`);
      case 'saved':
        return say(`The source's snapshot of revision ${shown.revision} is in ${shown.file}.`);
      case 'start-target':
        return say(...shown.steps);
      case 'waiting':
        return terminal.progress(`waiting for the target: ${shown.cause}`);
      case 'comparing':
        return terminal.progress(`comparing both sides: ${plural(shown.keys, 'key')}`);
      case 'following':
        say(`The target follows the source from revision ${shown.revision}.`);
        if (!this.#hasFollowed) say(`To end the move, stop the source's clients and run:  ${this.#switchCommand}`);
        this.#hasFollowed = true;
        return;
      case 'lag': {
        const behind = shown.sourceRevision - shown.revision;
        const lag = `${plural(behind, 'revision')} and at most ${formatElapsed(shown.behindMs)} behind`;
        return terminal.progress(`at revision ${shown.revision}: ${shown.behindMs === 0 ? 'caught up' : lag}`);
      }
      case 'notice':
        return say(`Note: ${shown.message}.`);
      case 'switching':
        return say('Switching over: checking that the source is no longer written to.');
      case 'refused':
        return say(`The switch-over is refused, and the move continues: ${shown.message}.`);
      default:
        return say(...describeResult(shown));
    }
  }
}

function describeResult({
  sourceRevision,
  targetRevision,
  keys,
  leases,
  shortestTtl,
  users,
  warnings,
}: MoveResult): readonly string[] {
  const counts = `${plural(keys, 'key')}, ${plural(leases, 'lease')} and ${plural(users, 'user')}`;
  return [
    `Switched over at revision ${sourceRevision} of the source: ${counts} were compared.`,
    ...(targetRevision === sourceRevision ? ['Every key has the same revisions and version on both sides.'] : []),
    ...warnings.map((warning) => `Warning: ${warning}.`),
    ...(shortestTtl === undefined
      ? []
      : [`Leases now run at the target. The shortest lasts ${formatCount(shortestTtl)} s without its holder.`]),
    'Point the clients at the target, and stop the source: later writes there are not copied.',
  ];
}
