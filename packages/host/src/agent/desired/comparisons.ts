// `agent/comparisons.json`, with which the next agent goes on comparing after a change. An agent works without it.
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { attempt, readJson } from '@reknit/base';
import type { ComparisonMemory, ComparisonRecords } from '@reknit/engine';
import { replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';
import { noteRegression } from './history.js';

const byName = <Entry extends v.GenericSchema>(entry: Entry): v.RecordSchema<v.StringSchema<undefined>, Entry, undefined> =>
  v.record(v.string(), entry);

const CHANGE = v.looseObject({ component: v.string(), revision: v.number(), fields: v.array(v.string()), from: v.number() });
const BASELINE = v.object({
  spanMs: v.number(),
  probes: byName(v.looseObject({ tookMs: v.number() })),
  errors: byName(v.number()),
  exits: v.number(),
  load: v.number(),
});
const FINDING = v.looseObject({
  change: CHANGE,
  since: v.number(),
  isLasting: v.boolean(),
  summary: v.looseObject({ text: v.string() }),
});
const MEMORY = v.object({
  format: v.literal(1),
  comparisons: byName(v.looseObject({ change: CHANGE, baseline: BASELINE, endsAt: v.number(), findings: byName(FINDING) })),
  usual: byName(v.object({ at: v.number(), baseline: BASELINE })),
});

/** @param host the name of this host */
export function comparisonRecords(configPath: string, host: string): ComparisonRecords {
  const path = join(dirname(configPath), 'comparisons.json');
  const noted = new Set<string>();
  return {
    read: (): ComparisonMemory | undefined => readJson(MEMORY, () => readFileSync(path, 'utf8')),
    write: (memory) => void attempt(() => replaceNodeFile(path, `${JSON.stringify({ format: 1, ...memory })}\n`)),
    noteRegression(component, { change, summary, code, values }) {
      const key = `${component} ${change?.revision}`;
      // Another host's own revision is not in this history.
      if (change === undefined || (change.host ?? host) !== host || noted.has(key)) return;
      noted.add(key);
      noteRegression(configPath, change.revision, { component, summary, code, values });
    },
  };
}
