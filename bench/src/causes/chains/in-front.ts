// Finds the sound programs in front of the root of a scenario. A restart of one of them cures nothing.
import type { Scenario, Service } from './scenario.js';

/** A database ends a chain, so the program that calls it gets a trial restart by design. */
const isDatabase = ({ program }: Service): boolean =>
  typeof program === 'string' || /^(?:redis-server|postgres)\b/.test(String(program.command));

/** Returns the services that call another program on their way to the root. */
export function servicesInFront({ services, root }: Pick<Scenario, 'services' | 'root'>): readonly string[] {
  const names = Object.keys(services);
  const calleesOf = (name: string): readonly string[] =>
    names.filter((other) => other !== name && new RegExp(`%${other}[%.]`).test(JSON.stringify(services[name])));
  const leadsToRoot = (name: string, trail: readonly string[]): boolean =>
    name === root || calleesOf(name).some((callee) => !trail.includes(callee) && leadsToRoot(callee, [...trail, name]));
  const isInFront = (name: string): boolean =>
    calleesOf(name).some((callee) => !isDatabase(services[callee]!) && leadsToRoot(callee, [name]));
  return names.filter((name) => name !== root && !services[name]!.isJob && isInFront(name));
}
