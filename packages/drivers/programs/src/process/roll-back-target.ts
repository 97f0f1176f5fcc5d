// Records the declaration with which an instance has become ready, so that a repair can go back to it.
import { DiskError, type Runtime } from '@reknit/runtime';
import type { Incarnation } from './instance-processes.js';
import type { ManagedInstance } from './managed-instance.js';

/** A full disk must not make a component seem ill, so the target is recorded once there is room. */
export function noteRollBackTarget(
  log: Runtime['log'],
  { changes, isSurplus, instance }: ManagedInstance,
  { way }: Incarnation,
): void {
  const { subject } = instance;
  try {
    if (!isSurplus) changes.ready(way);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    log.log('warn', `the working declaration of ${subject} cannot be saved: ${error.message}`, { subject });
  }
}
