// One round on an agent's journal: what is read after the damage was written, in that order, and a loss is reported.
import { deepStrictEqual, equal, ok } from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Journal } from '@reknit/model';
import { createNodeRuntime } from '@reknit/runtime/node';
import { damageFile } from './damage-file.mjs';

const LINES = 60;

/** @returns {string} the outcome */
export function journalRound({ prng, directory, say }) {
  const reports = [];
  const runtime = createNodeRuntime({ log: { log: (_level, message) => reports.push(message) } });
  const reopen = (added) => {
    const journal = Journal.open(runtime, directory);
    const found = [...journal.memory.decisions];
    for (const decision of added) journal.note({ kind: 'decision', decision });
    journal.close();
    return found;
  };
  const written = Array.from({ length: LINES }, (_, at) => ({ at, text: `decision ${at}`.padEnd(prng.below(300), '.') }));
  reopen(written);
  const file = readdirSync(directory).find((name) => name.endsWith('.jsonl'));
  say(`${file}: ${damageFile(join(directory, file), prng)}`);
  const found = reopen([{ at: LINES, text: 'later' }]);
  const kept = written.filter(({ at }) => found.some((decision) => decision.at === at));
  deepStrictEqual(found, kept, 'lines are changed, repeated or out of order');
  ok(found.length === LINES || reports.length > 0, `${LINES - found.length} lines are missing without a report`);
  equal(reopen([]).at(-1).text, 'later');
  return reports.length > 0 ? 'reported' : 'harmless';
}
