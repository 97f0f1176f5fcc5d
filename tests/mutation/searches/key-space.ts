import { memoryPagesHome } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { scrubWithHiddenRow } from '../../../packages/store/mvcc/test/support/hidden-row.js';
import { historyOf, runHistory } from '../../../packages/store/mvcc/test/support/model-run.js';
import { messageOf, serveSearch } from '../worker.js';

/** The histories are long enough to read compacted revisions again. */
const history = historyOf(100, 300);

serveSearch<'key space'>(async (_search, seed) => {
  const [steps] = await fc.sample(history, { seed, numRuns: 1 });
  try {
    await runHistory(memoryPagesHome({ schedule: setImmediate }), steps!);
    const table = seed % 2 === 0 ? 'records' : 'index';
    const reports = await scrubWithHiddenRow(table, seed);
    return reports.length > 0 ? undefined : `the scrubber does not notice a row that has vanished from ${table}`;
  } catch (error) {
    return messageOf(error);
  }
});
