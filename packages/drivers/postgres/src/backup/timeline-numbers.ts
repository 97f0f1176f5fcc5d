// Keeps two timelines from getting one number, which would mix their WAL in the repository.
//
// A promotion must not wait for the repository, and the last primary may have archived a timeline of which no replica has heard. So the
// instances take turns: with three of them, each has every third number. Each also stays above the highest that it has used or seen.
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import { ensureFile, guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { Layout } from '../layout.js';
import type { Site } from '../site.js';
import { historyFile } from '../timelines.js';

const fileOf = (layout: Layout): string => layout.inOwn('highest-timeline');

const highestTimeline = (layout: Layout): number => Number(/^\d{1,6}$/m.exec(layout.readText(fileOf(layout)))?.[0] ?? 0);

/** A full disk must not prevent a promotion. */
export function noteTimeline(layout: Layout, number: number): void {
  if (number > highestTimeline(layout)) attempt(() => layout.write(fileOf(layout), `${number}\n`));
}

/** PostgreSQL takes the first number without a history file, so each skipped one gets an empty file. Replicas ask for those too. */
export function reserveNextTimeline({ layout, instance }: Site, wal: string, current: number): void {
  const names = instance.peers.map(({ name }) => name).toSorted();
  const turn = Math.max(0, names.indexOf(instance.self.name));
  const highest = highestTimeline(layout);
  const pathOf = (number: number): string => join(wal, historyFile(number));
  let next = current + 1;
  for (; next <= highest || next % names.length !== turn || fs.existsSync(pathOf(next)); next++)
    ensureFile(pathOf(next), layout.ids);
  noteTimeline(layout, next);
}
