// Finds the services of this machine that are worth watching: the units that listen or have failed, and the containers. It only reads.
import { componentNameOf } from './component-names.js';
import { keepsContainer, newContainers } from './find-containers.js';
import { keepsUnit, newUnits } from './find-units.js';
import type { Owner, OwnerKind, Owners } from './owner.js';

export interface FoundService {
  readonly kind: OwnerKind;
  /** Its name at its owner. */
  readonly name: string;
  /** Its name in `reknit.yaml`. */
  readonly component: string;
}

export interface Discovery {
  /** The units come first, and the containers of one Compose project stand together. */
  readonly services: readonly FoundService[];
  /** The owners that have answered. */
  readonly answered: readonly OwnerKind[];
  /** True if some units are listed only because their sockets could not be read. */
  readonly hasUnreadSockets: boolean;
}

/** As many as a file may declare. */
const SERVICES_MAX = 1000;

/** @param known what was found before. Each keeps its name, also while it is stopped, until it no longer exists or is dismissed. */
export async function discover(owners: Owners, known: readonly FoundService[] = []): Promise<Discovery> {
  let hasUnreadSockets = false;
  const noteUnread = (): void => {
    hasUnreadSockets = true;
  };
  const namesAt = async (owner: Owner): Promise<readonly string[]> => {
    const all = await owner.list();
    const before = new Set(known.filter(({ kind }) => kind === owner.kind).map(({ name }) => name));
    const listed = new Map(all.map((each) => [each.name, each]));
    const keeps = owner.kind === 'unit' ? keepsUnit : keepsContainer;
    const exists = async (name: string): Promise<string[]> => ((await keeps(owner, name, listed.get(name))) ? [name] : []);
    const others = all.filter(({ name }) => !before.has(name));
    const added = owner.kind === 'unit' ? newUnits(owner, others, noteUnread) : newContainers(owner, others, all);
    return (await Promise.all([added, ...[...before].map(exists)])).flat();
  };
  const kinds = ['unit', 'container'] as const;
  const answers = await Promise.all(kinds.map((kind) => namesAt(owners[kind]).catch(() => undefined)));
  const taken = new Set(known.map(({ component }) => component));
  const services = kinds.flatMap((kind, index) => {
    const before = new Map(known.filter((each) => each.kind === kind).map((each) => [each.name, each]));
    const names = (answers[index] ?? [...before.keys()]).toSorted();
    return names.map((name) => {
      const component = before.get(name)?.component ?? componentNameOf({ kind, name }, names, taken);
      taken.add(component);
      return { kind, name, component };
    });
  });
  return {
    services: services.slice(0, SERVICES_MAX),
    answered: kinds.filter((_, index) => answers[index] !== undefined),
    hasUnreadSockets,
  };
}
