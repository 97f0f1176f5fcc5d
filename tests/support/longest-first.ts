// Orders the queue of test files, so that no long file starts when the other workers are about to finish.
import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { CORE } from '../../scripts/testing/core.mjs';

/** The tests of these folders start whole deployments, and take minutes. */
const LONG = /^tests\/(release|e2e|owners)\//;

export class LongestFirst extends BaseSequencer {
  /** The core goes first, so that a time limit never leaves it out. Within a rank, vitest goes by the last run or the file's size. */
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rankOf = ({ moduleId }: TestSpecification): number => {
      const path = relative(this.ctx.config.root, moduleId);
      if (CORE.includes(path)) return 0;
      return LONG.test(path) ? 1 : 2;
    };
    return (await super.sort(files)).sort((left, right) => rankOf(left) - rankOf(right));
  }
}
