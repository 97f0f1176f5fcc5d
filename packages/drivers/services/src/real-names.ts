// Finds the component behind the name that systemd or Docker has for a service, which is the one that its user knows.

import { subjectsOf } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';
import { createOwners, nameOf } from '@reknit/owners';

/** Compose joins the project, the service and a number with `_`, or from version 2 with `-`. */
function namesOfContainer(name: string): readonly string[] {
  const [project, service, number = '1'] = name.split('/');
  return [name, ...(service === undefined ? [] : ['/', '_', '-'].map((joint) => [project, service, number].join(joint)))];
}

/** Returns the name as it is if Reknit knows it, or if it does not stand for exactly one component. */
export async function componentCalled(name: string, components: readonly ProcessComponent[]): Promise<string> {
  if (components.some((each) => each.name === name || subjectsOf(each).includes(name))) return name;
  const declared = components.filter(
    ({ unit, container }) => unit === nameOf(name) || (container !== undefined && namesOfContainer(container).includes(name)),
  );
  const [only, second] = declared.length > 0 ? declared : await knownToOwner(name, components);
  return only !== undefined && second === undefined ? only.name : name;
}

/** Only the owners know a `container_name`, an id, or the instance behind a shell such as `postgresql`. */
async function knownToOwner(name: string, components: readonly ProcessComponent[]): Promise<readonly ProcessComponent[]> {
  const owners = createOwners();
  const instancesOf = async (unit: string): Promise<readonly string[]> => (await owners.unit.declaration(unit))?.instances ?? [];
  const isMeant = async ({ unit, container }: ProcessComponent): Promise<boolean> => {
    if (container !== undefined) {
      const [declaration, state] = await Promise.all([owners.container.declaration(container), owners.container.read(container)]);
      return declaration?.aliases.includes(name) === true || (name.length >= 12 && state.invocation?.startsWith(name) === true);
    }
    if (unit === undefined || unit.split('@')[0] !== nameOf(name).split('@')[0]) return false;
    return unit.includes('@') ? (await instancesOf(name)).includes(unit) : (await instancesOf(unit)).includes(nameOf(name));
  };
  const areMeant = await Promise.all(components.map((each) => isMeant(each).catch(() => false)));
  for (const owner of Object.values(owners)) owner.close();
  return components.filter((_, at) => areMeant[at]);
}
