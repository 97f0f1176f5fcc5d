import * as fc from 'fast-check';
import { describe, test } from 'vitest';
import { backEnds } from '../../suite/back-ends.js';
import { historyOf, runHistory } from '../../support/model-run.js';

describe.each(backEnds())('against the model, on $name', ({ name, newHome }) => {
  test('every read at every revision and every hash agree, whatever is flushed, compacted or restarted when', async () => {
    await fc.assert(
      fc.property(historyOf(5, 60), (steps) => runHistory(newHome(), steps)),
      { numRuns: name === 'memory' ? 150 : 40 },
    );
  });
});
