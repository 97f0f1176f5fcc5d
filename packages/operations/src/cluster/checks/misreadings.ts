// Decides about values that would not arrive as they were typed. They are refused, unless the deployment has them already: its
// data may lie in the folder `~`, and its clients may know no password, so there they keep their meaning and get a warning.
import type { ReknitFile } from '@reknit/host/components';
import { invalidError } from '../../common/operation-error.js';
import { warnings } from '../../common/progress.js';
import { readAgentConfig } from '../agent/agent-config.js';
import { describeProblems, lineOf, type Misreading, type ReadSettings } from '../start/settings.js';

/** A fleet gets only warnings, because one host does not know what the others run, and a new host must be able to join them. */
export function newMisreadings(file: ReknitFile, misreadings: readonly Misreading[], dataDir: string): readonly Misreading[] {
  if (file.fleet !== undefined || misreadings.length === 0) return [];
  const { components, pages, backup, tls } = file;
  const wanted = JSON.stringify([dataDir, components, pages, backup, tls]);
  const present = JSON.stringify(readAgentConfig(dataDir) ?? {});
  return misreadings.filter(({ stored }) => wanted.includes(stored) && !present.includes(stored));
}

/** Publishes a warning for each one that stays. @throws OperationError */
export function refuseMisreadings({ path, file, misreadings }: ReadSettings, dataDir: string, consequence: string): void {
  const refused = newMisreadings(file, misreadings, dataDir);
  if (refused.length > 0) throw invalidError(describeProblems(path, refused), consequence);
  for (const each of misreadings) warnings.publish(`warning: ${lineOf(path, each)}`);
}
