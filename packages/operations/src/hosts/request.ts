// Reads the arguments of `reknit host add`, `replace` and `remove`, and derives the files that the fleet passes through.
import { ownValue } from '@reknit/base';
import { valuesOf, withHost, withoutHost } from '@reknit/config/read';
import type { Roster, RosterHost } from '@reknit/host/agent';
import { portIn } from '../cluster/layout/layout.js';
import { invalidError } from '../common/operation-error.js';
import { hostPort, parseMachine } from '../machines/settings.js';

export interface HostRequest {
  readonly old?: string | undefined;
  /** `NAME=ADDRESS`, perhaps with the agent's port, or a name that the file has. */
  readonly added?: string | undefined;
}

export interface HostChange {
  readonly old?: RosterHost | undefined;
  readonly added?: RosterHost | undefined;
}

export const hostsInText = (text: string): Readonly<Record<string, string>> => Object(valuesOf(text)).fleet?.hosts ?? {};

/** @param text reknit.yaml @throws OperationError */
export function resolveRequest(request: HostRequest, { hosts, removed }: Roster, text: string): HostChange {
  const found = [...removed, ...hosts].findLast(({ name }) => name === request.old);
  if (request.old !== undefined && found === undefined)
    throw invalidError(`there is no host "${request.old}" in the fleet`, `there are ${hosts.map(({ name }) => name).join(', ')}`);
  const old = found && { name: found.name, address: found.address };
  if (request.added === undefined) return { old };
  const added = parseAdded(request.added, hostsInText(text), portIn((old ?? hosts[0]!).address));
  if (added.name === old?.name || added.address === old?.address)
    throw invalidError(
      `the new host has the ${added.name === old.name ? 'name' : 'address'} of ${old.name}`,
      `give it a name and an address of its own; an emptied machine that keeps both needs only  reknit install  or  reknit up`,
    );
  const known = hosts.find(({ name, address }) => name === added.name || address === added.address);
  if (known !== undefined && (known.name !== added.name || known.address !== added.address))
    throw invalidError(
      `the fleet has host ${known.name} at ${known.address}`,
      `choose another name and address, or run  reknit host remove ${known.name}  first`,
    );
  if (known === undefined && found !== undefined && !hosts.includes(found))
    throw invalidError(`host ${found.name} was removed already`, `use  reknit host add ${request.added}`);
  return { old, added };
}

function parseAdded(given: string, inFile: Readonly<Record<string, string>>, usualPort: number): RosterHost {
  const listed = ownValue(inFile, given);
  if (listed !== undefined) return { name: given, address: listed };
  if (!given.includes('=')) throw invalidError(`the address of host ${given} is unknown`, `write ${given}=ADDRESS`);
  const [, item = given, port] = /^([^:]+|.*\]):(\d+)$/.exec(given) ?? [];
  const machine = parseMachine(item, 'the new host is');
  const written = ownValue(inFile, machine.name);
  return {
    name: machine.name,
    address: hostPort(machine, Number(port ?? (written === undefined ? usualPort : portIn(written)))),
  };
}

/**
 * Returns the file with both hosts, and that without the old one. They are the same whichever of the three files is given, so a change
 * can be continued, and the operator may have edited the file beforehand.
 */
export function stagesOf(text: string, { old, added }: HostChange): Readonly<Record<'both' | 'final', string>> {
  const grown = added === undefined ? text : withHost(text, { ...added, beside: old?.name });
  if (old === undefined) return { both: grown, final: grown };
  const isSwapped = added !== undefined && !Object.hasOwn(hostsInText(text), old.name);
  return { both: isSwapped ? withHost(grown, { ...old, beside: added.name }) : grown, final: withoutHost(grown, old.name) };
}
