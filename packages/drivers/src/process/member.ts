// The driver's state for one instance: what is declared, what it was started with, and how far its current incarnation
// has come.
import type { TailPosition } from '@reknit/recovery';
import type { ProcessIdentity } from '@reknit/runtime';
import type { Changes } from './changes.js';
import type { ProcessComponent } from './component.js';
import { instantiate, type Place, type ProcessInstance } from './instantiate.js';
import type { Places } from './places.js';

export interface Member {
  /** The newest declaration. Like the port assignments, it is shared by all instances of a component. */
  changes: Changes;
  places: Places;
  /** The declaration of its current or last incarnation. It may be older than that of `changes`, until the next start. */
  component: ProcessComponent;
  place: Place;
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
  };
  /** The boot id that the detectors are watching. */
  watched: string | undefined;
  /** The position at which the current incarnation's output begins. */
  outputFrom: TailPosition | undefined;
  /** Why the current incarnation was last found not ready. */
  notReady?: string | undefined;
  /** The sockets that listened on its port before the current incarnation began. */
  earlierListeners?: readonly string[];
  /** The last incarnation exited with code 0 and left processes behind, as a program does that turns itself into a daemon. */
  hasDaemonised?: boolean;
}

export type Declaration = Pick<Member, 'component' | 'place' | 'instance'>;

export const declarationAt = (component: ProcessComponent, place: Place): Declaration => ({
  component,
  place,
  instance: instantiate(component, place),
});

/** Returns the declaration that its next start will run. */
export function nextDeclaration(member: Member): Declaration {
  const { component, place, instance, changes, places } = member;
  return member.isSurplus ? { component, place, instance } : declarationAt(changes.component, places.of(instance.subject));
}

export function takeNextDeclaration(member: Member): void {
  Object.assign(member, nextDeclaration(member));
}
