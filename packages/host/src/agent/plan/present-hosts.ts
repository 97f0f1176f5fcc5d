// A rollback restores programs and settings. It does not bring a removed host back, nor take a new one's instances away.

import type { ProcessComponent } from '@reknit/kinds';
import { isFront } from '@reknit/proxy';

/** Returns the earlier version of a component, on the hosts of the present one. */
export function onPresentHosts(earlier: ProcessComponent, present: ProcessComponent): ProcessComponent {
  if (isFront(present)) return present;
  const {
    firstInstance,
    ports,
    replication,
    policy: { hosts },
  } = present;
  const upstreams = earlier.upstreams?.map((old) => present.upstreams?.find(({ file }) => file === old.file) ?? old);
  return {
    ...earlier,
    policy: { ...earlier.policy, ...(hosts && { hosts }) },
    ...(upstreams && { upstreams }),
    ...(replication && firstInstance !== undefined && { firstInstance, ports, replication }),
  };
}
