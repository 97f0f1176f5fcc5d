// Orders the queue of test files, so that no long file starts when the other workers are about to finish.
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** `npm run test:durations` writes this from the last run of the gate. It only affects the order. */
const SECONDS: Readonly<Record<string, number>> = JSON.parse(readFileSync(new URL('../durations.json', import.meta.url), 'utf8'));

/** The estimate for a file with whole agents that is not listed. */
const AGENTS_SECONDS = 20;

export class LongestFirst extends BaseSequencer {
  /** Short files stay with their project, because vitest keeps a worker only if the next file is of the same one. */
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const seconds = ({ moduleId, project }: TestSpecification): number =>
      SECONDS[relative(this.ctx.config.root, moduleId)] ?? (['real', 'virtual'].includes(project.name) ? AGENTS_SECONDS : 0);
    const name = ({ moduleId, project }: TestSpecification): string => `${project.name} ${moduleId}`;
    return files.toSorted((left, right) => seconds(right) - seconds(left) || (name(left) < name(right) ? -1 : 1));
  }
}
