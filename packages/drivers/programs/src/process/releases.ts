// Records where a link in `cwd` points, so that a new target is a change of the component, and a rollback knows the old one.
import { resolve } from 'node:path';
import { attempt } from '@reknit/base';
import { isStartedByAgent, type ProcessComponent } from '@reknit/kinds';
import { guardedFs } from '@reknit/linux/guarded-fs';

/** A database does not run from its `cwd`, and must not restart with each release that reknit.yaml lies in. */
export const withReleases = (components: readonly ProcessComponent[]): readonly ProcessComponent[] =>
  components.map(({ release: _, ...component }) => {
    const { cwd, replication } = component;
    const release =
      replication === undefined && isStartedByAgent(component) ? attempt(() => guardedFs.realpathSync(cwd)) : undefined;
    return release === undefined || release === resolve(cwd) ? component : { ...component, release };
  });
