// The types of a rollout, narrowed to the declarations of this agent.

import type { BackupSettings, PageSpec, Watch } from '@reknit/config';
import { subjectsOf } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';
import { changedFields } from '@reknit/programs';
import type { ApplyRequest as AnyApplyRequest, ComponentRules } from '@reknit/rollout';

export { type ApplyAnswer, leavingSubjects, type Rollout } from '@reknit/rollout';

/** The part of reknit.yaml that can change while the agent runs. */
export interface Declaration {
  readonly components: readonly ProcessComponent[];
  readonly pages: readonly PageSpec[];
  readonly backup?: BackupSettings | undefined;
  readonly watch?: Watch<ProcessComponent> | undefined;
}

export type ApplyRequest = AnyApplyRequest<Declaration>;

export const COMPONENT_RULES: ComponentRules = {
  changedFields,
  subjectsOf,
  isProgramField: (name) => /^(command|cwd|env\..*)$/.test(name),
};
