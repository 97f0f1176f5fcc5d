// Lists the declared limits that this machine would not enforce. The programs run all the same.

import type { ProcessComponent } from '@reknit/kinds';
import { limitWarnings } from '@reknit/launch';

export const unenforcedLimits = (components: readonly ProcessComponent[]): readonly string[] =>
  components.flatMap(({ name, limits }) => limitWarnings(limits).map((warning) => `${name}: ${warning}`));
