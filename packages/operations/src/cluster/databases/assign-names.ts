// Decides the number and the port of the instance that each host has of a database, a proxy or a sentinel. It does no I/O.
//
// The number is in the instance's name, and through `${subject}` in its directory. So a host keeps it wherever it stands in the list.
import type { InstanceName, KnownNames } from '@reknit/host/agent';
import { invalidError } from '../../common/operation-error.js';

/** @param listed the names that the positions in the file would give @throws OperationError */
export function assignNames(listed: readonly InstanceName[], known: readonly KnownNames[]): readonly InstanceName[] {
  // A host knows best what it runs itself, and what runs counts for more than what is remembered.
  const running = known.flatMap(({ host, declared }) => declared.filter((name) => name.host === host));
  const declared = [...running, ...known.flatMap((each) => each.declared)];
  const claims = [...declared, ...known.flatMap(({ names }) => names)];
  return [...new Set(listed.map(({ component }) => component))].flatMap((component) => {
    const own = listed.filter((name) => name.component === component);
    const isListed = (claim: InstanceName): boolean =>
      claim.component === component && own.some(({ host }) => host === claim.host);
    refuseSharedName(running.filter(isListed));
    return assign(own, claims.filter(isListed));
  });
}

/** A new host gets the number of its position if that is free, and otherwise the lowest free one. */
function assign(listed: readonly InstanceName[], claims: readonly InstanceName[]): readonly InstanceName[] {
  const kept: InstanceName[] = [];
  for (const claim of claims)
    if (kept.every(({ host, number }) => host !== claim.host && number !== claim.number)) kept.push(claim);
  const recorded = listed.map(({ host }) => kept.find((claim) => claim.host === host));
  const valuesOf = <Field extends 'number' | 'port'>(field: Field) =>
    complete(
      recorded.map((claim) => claim?.[field]),
      listed.map((name) => name[field]),
    );
  const [numbers, ports] = [valuesOf('number'), valuesOf('port')];
  // A list that lacks a recorded port asks for other ports, and gives them by position.
  const keepsPorts =
    ports.toSorted().join() ===
    listed
      .map(({ port }) => port)
      .toSorted()
      .join();
  return listed.map((name, at) => ({ ...name, number: numbers[at]!, ...(keepsPorts && ports[at] && { port: ports[at] }) }));
}

/** Fills each gap with the value of its position, or else with the first that is not taken. */
function complete<Value>(recorded: readonly (Value | undefined)[], positional: readonly Value[]): readonly (Value | undefined)[] {
  const placed = recorded.map((value, at) => value ?? (recorded.includes(positional[at]) ? undefined : positional[at]));
  const free = positional.filter((value) => !placed.includes(value));
  return placed.map((value) => value ?? free.shift());
}

/** This happens if a new host was started while it reached no other. A proxy has no data, so it is simply renamed. */
function refuseSharedName(running: readonly InstanceName[]): void {
  for (const { component, host, number, port } of running) {
    const other = running.find((each) => each.number === number && each.host !== host);
    if (other !== undefined && port !== undefined)
      throw invalidError(
        `hosts ${host} and ${other.host} both have an instance named ${component}-${number}`,
        `take the one that came last out of components.${component}.hosts, apply that, and add it again`,
      );
  }
}
