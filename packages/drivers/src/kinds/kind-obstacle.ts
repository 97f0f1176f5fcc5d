import { messageOf, ownValue } from '@reknit/base';
import type { ProcessInstance } from '../process/instantiate.js';
import { prepareLaunch } from '../process/launch.js';
import { KINDS } from './built-in.js';
import { isReplicatedKind } from './replicated-kind.js';

/** Returns why the kind of a database could not run this instance on this machine now. */
export function kindObstacle(instance: ProcessInstance): string | undefined {
  const { target, hooks } = instance;
  const kind = ownValue(KINDS, target?.driver ?? '');
  // The hook may be what writes the env files, or installs the programs.
  if (!isReplicatedKind(kind) || hooks?.['before-start'] !== undefined) return undefined;
  try {
    kind.replication.requireRunnable?.(target?.settings, prepareLaunch(instance).options);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}
