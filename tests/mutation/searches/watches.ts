import { memoryPagesHome } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { runWatchHistory, watchHistory } from '../../../packages/store/mvcc/test/support/watch-run.js';
import { messageOf, serveSearch } from '../worker.js';

serveSearch<'watches'>(async (_search, seed) => {
  const [steps] = await fc.sample(watchHistory, { seed, numRuns: 1 });
  try {
    await runWatchHistory(memoryPagesHome(), steps!);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
});
