// Orders the queue of test files, so that no long file starts when the other workers are about to finish.
import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { readWeights } from '../../scripts/testing/weights.mjs';

const WEIGHTS: Readonly<Record<string, number>> = readWeights();

/** The order of lighter files does not matter. */
const WEIGHT_MIN = 100;

export class LongestFirst extends BaseSequencer {
  /** Light files stay with their project, because vitest keeps a worker only if the next file is of the same one. */
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const weight = ({ moduleId }: TestSpecification): number =>
      Math.max(WEIGHT_MIN, WEIGHTS[relative(this.ctx.config.root, moduleId)] ?? 0);
    const name = ({ moduleId, project }: TestSpecification): string => `${project.name} ${moduleId}`;
    return files.toSorted((left, right) => weight(right) - weight(left) || (name(left) < name(right) ? -1 : 1));
  }
}
