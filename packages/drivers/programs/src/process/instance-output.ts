// What the last process of an instance has written, without its secrets.
import { shownLines, tellingLine } from './last-output.js';
import type { ManagedInstance } from './managed-instance.js';
import type { Spawner } from './spawn-instance.js';

type Sources = Pick<Spawner, 'logs' | 'secrets'>;

const DAEMONISED = 'reknit: it exited and left processes in the background, which were ended; make it stay in the foreground';

const readLines = ({ logs, secrets }: Sources, { instance, outputFrom, earlierOutputFrom }: ManagedInstance): readonly string[] =>
  logs.lastLines(instance, outputFrom ?? earlierOutputFrom, secrets.redactorOf(instance));

export const lastWordsOf = (sources: Sources, managed: ManagedInstance): string | undefined =>
  managed.hasDaemonised ? DAEMONISED : tellingLine(readLines(sources, managed));

export function lastLinesOf(sources: Sources, managed: ManagedInstance): readonly string[] {
  const lines = shownLines(readLines(sources, managed));
  return managed.hasDaemonised ? [...lines, DAEMONISED] : lines;
}
