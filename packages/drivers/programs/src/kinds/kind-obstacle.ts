import { messageOf, ownValue } from '@reknit/base';
import { isReplicatedKind } from '@reknit/databases';
import type { ProcessInstance } from '@reknit/launch';
import { prepareLaunch } from '@reknit/launch';
import { KINDS } from './built-in.js';

/** Returns why the kind of a database could not run this instance on this machine now. */
export const kindObstacle = (instance: ProcessInstance): string | undefined => failureOf('requireRunnable', instance);

/** Returns why the declared backup of this instance could not work on this machine now. */
export const backupObstacle = (instance: ProcessInstance): string | undefined => failureOf('requireBackup', instance);

/** Returns why this instance would start, and then never be set up. */
export const setUpObstacle = (instance: ProcessInstance): string | undefined => failureOf('requireSetUp', instance);

function failureOf(check: 'requireRunnable' | 'requireBackup' | 'requireSetUp', instance: ProcessInstance): string | undefined {
  const { target, hooks } = instance;
  const kind = ownValue(KINDS, target?.driver ?? '');
  // The hook may be what writes the env files, or installs the programs.
  if (!isReplicatedKind(kind) || hooks?.['before-start'] !== undefined) return undefined;
  try {
    kind.replication[check]?.(target?.settings, prepareLaunch(instance).options);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}
