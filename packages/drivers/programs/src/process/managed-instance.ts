// The driver's state for one instance: what is declared, what it was started with, and how far its current incarnation
// has come.

import type { ExaminedInstance } from '@reknit/examine';
import type { ProcessComponent } from '@reknit/kinds';
import { type InstanceSlot, instantiate, type ProcessInstance } from '@reknit/launch';
import type { ProcessIdentity } from '@reknit/runtime';
import type { ChangeHistory } from './change-history.js';
import type { TakenVariables } from './database-passwords.js';
import type { PortAssignments } from './port-assignments.js';

export interface ManagedInstance extends ExaminedInstance {
  /** The newest declaration. Like the port assignments, it is shared by all instances of a component. */
  changes: ChangeHistory;
  assignments: PortAssignments;
  /** The declaration of its current or last incarnation. It may be older than that of `changes`, until the next start. */
  component: ProcessComponent;
  place: InstanceSlot;
  /** The result of instantiating `component` for `place`. */
  instance: ProcessInstance;
  /** It is declared no more, and keeps its last declaration until it is forgotten. */
  isSurplus: boolean;
  /** Its latest process, and the digests of the `config` files as that process has read them, by path. */
  started?: {
    readonly process: ProcessIdentity;
    readonly files: Readonly<Record<string, string>>;
    /** The digests of its env files, which a reload does not read again. */
    readonly envFiles?: Readonly<Record<string, string>> | undefined;
    /** For a database, what its server has taken from these files. */
    readonly taken?: TakenVariables | undefined;
  };
  /** The boot id that the detectors are watching. */
  watched: string | undefined;
  /** Why the current incarnation was last found not ready. */
  notReady?: string | undefined;
  /** It was last found not ready although it accepts HTTP requests. */
  isAnsweringBadly?: boolean;
  /** The sockets that listened on its port before the current incarnation began. */
  earlierListeners?: readonly string[];
}

export type Declaration = Pick<ManagedInstance, 'component' | 'place' | 'instance'>;

export const declarationAt = (component: ProcessComponent, place: InstanceSlot): Declaration => ({
  component,
  place,
  instance: instantiate(component, place),
});

/** Returns the declaration that its next start will run. */
export function nextDeclaration(managed: ManagedInstance): Declaration {
  const { component, place, instance, changes, assignments } = managed;
  return managed.isSurplus ? { component, place, instance } : declarationAt(changes.component, assignments.of(instance.subject));
}

export function takeNextDeclaration(managed: ManagedInstance): void {
  Object.assign(managed, nextDeclaration(managed));
}
