// One instance as the driver holds it: what is declared, what it was started with, and how far its present life has come.
import type { TailPosition } from '@reknit/recovery';
import type { ProcessIdentity } from '@reknit/runtime';
import type { Changes } from './changes.js';
import type { ProcessComponent } from './component.js';
import { instantiate, type Place, type ProcessInstance } from './instantiate.js';
import type { Places } from './places.js';

export interface Member {
  /** The newest declaration. Shared by all instances of a component, as the places are. */
  changes: Changes;
  places: Places;
  /** The declaration of its present or last life. It may be older than that of `changes`, until the next start. */
  component: ProcessComponent;
  place: Place;
  /** `component` at `place`. */
  instance: ProcessInstance;
  /** It is declared no more, and keeps its last declaration until it is forgotten. */
  isSurplus: boolean;
  /** Its latest process, and the digests of the `config` files as that process has read them, by path. */
  started?: {
    readonly process: ProcessIdentity;
    readonly files: Readonly<Record<string, string>>;
    /** Likewise of its env files, which a reload does not read again. */
    readonly envFiles?: Readonly<Record<string, string>> | undefined;
  };
  /** Whose boot the detectors look after. */
  watched: string | undefined;
  /** Where the present life's output begins. */
  outputFrom: TailPosition | undefined;
  /** Why the present life was last found not ready. */
  notReady?: string | undefined;
  /** The sockets that listened on its port before the present life began. */
  earlierListeners?: readonly string[];
  /** The last life exited with code 0 and left processes behind, as a program does that turns itself into a daemon. */
  hasDaemonised?: boolean;
}

export type Declaration = Pick<Member, 'component' | 'place' | 'instance'>;

export const declarationAt = (component: ProcessComponent, place: Place): Declaration => ({
  component,
  place,
  instance: instantiate(component, place),
});

/** What its next start will run. */
export function nextDeclaration(member: Member): Declaration {
  const { component, place, instance, changes, places } = member;
  return member.isSurplus ? { component, place, instance } : declarationAt(changes.component, places.of(instance.subject));
}

export function takeNextDeclaration(member: Member): void {
  Object.assign(member, nextDeclaration(member));
}
