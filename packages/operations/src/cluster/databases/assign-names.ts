// Decides the number and the port of the instance that each host has of a database, a proxy or a sentinel. It does no I/O.
//
// The number is in the instance's name, and through `${subject}` in its directory. So a host keeps it wherever it stands in the list.
import type { InstanceName, KnownNames } from '@reknit/host/agent';
import { invalidError, type OperationError } from '../../common/operation-error.js';

/** @param listed the names that the positions in the file would give @throws OperationError */
export function assignNames(listed: readonly InstanceName[], known: readonly KnownNames[]): readonly InstanceName[] {
  // A host knows best what it runs itself, and what runs counts for more than what is remembered.
  const running = known.flatMap(({ host, declared }) => declared.filter((name) => name.host === host));
  const declared = [...running, ...known.flatMap((each) => each.declared)];
  if (!known.some(({ isUpgraded }) => isUpgraded)) {
    const shift = findShift(listed, declared);
    if (shift !== undefined) throw shift;
    return listed;
  }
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

/** Returns the error for a file whose positions give an instance another name than it has. */
export function findShift(listed: readonly InstanceName[], present: readonly InstanceName[]): OperationError | undefined {
  const shifted = present.find(({ component, host, number }) =>
    listed.some((each) => each.component === component && each.host === host && each.number !== number),
  );
  return shifted && shiftRefusal(shifted);
}

const shiftRefusal = ({ component, host, number, port }: InstanceName): OperationError =>
  invalidError(
    `the file moves host ${host} from position ${number} of ${port === undefined ? 'fleet' : `components.${component}`}.hosts, and an older agent would then rename ${component}-${number}`,
    'keep every host in its position until all hosts run this version and  reknit upgrade finish  has been run',
  );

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
