// The addresses of services that declare none to Reknit, and the names by which containers call each other.

import { hostOf, portOf } from '@reknit/diagnosis/causes';
import type { Traffic } from '@reknit/model';
import type { Habits } from './habits.js';
import type { OwnNetwork, SubjectView } from './subject-view.js';

interface Service {
  readonly view: SubjectView;
  readonly recorder: { readonly habits: Pick<Habits, 'ports'> } | undefined;
}

/** Returns where a caller finds an owned service. @param from the caller's network, if it has one of its own */
export function learntAddressesOf({ view: { owned }, recorder }: Service, from: OwnNetwork | undefined): readonly string[] {
  if (owned === undefined) return [];
  const { network } = owned;
  const ports = [...(recorder?.habits.ports ?? []), ...(network?.ports ?? [])];
  const onLoopback = from !== undefined ? [] : network === undefined ? ports : [...network.publishedPorts.keys()];
  const hosts = [...(network?.addresses ?? []), ...(network !== undefined && network.name === from?.name ? network.aliases : [])];
  return [...onLoopback.map((port) => `127.0.0.1:${port}`), ...hosts.flatMap((host) => ports.map((port) => `${host}:${port}`))];
}

/** Only Docker's own resolver knows these names. */
export function resolveAliases(
  addresses: readonly string[],
  from: OwnNetwork,
  services: readonly Service[],
): Readonly<Record<string, string>> {
  const networks = services.flatMap(({ view }) => (view.owned?.network?.name === from.name ? view.owned.network : []));
  return Object.fromEntries(
    addresses.flatMap((address) => {
      const [found] = networks.find(({ aliases }) => aliases.includes(hostOf(address)))?.addresses ?? [];
      return found === undefined ? [] : [[address, `${found}:${portOf(address)}`]];
    }),
  );
}

/** Its loopback and its Unix sockets lead to no other instance. */
export function containerTraffic(
  network: OwnNetwork,
  listens: readonly string[],
  calls: readonly string[],
  services: () => readonly Service[],
): Traffic {
  const outside = calls.filter((address) => !/^(?:127\.|\/)/.test(address));
  const resolved = outside.some((address) => /^[a-z]/.test(address)) ? resolveAliases(outside, network, services()) : {};
  return {
    listens: listens.length > 0 ? listens : network.ports.flatMap((port) => network.reachedAt(`0.0.0.0:${port}`)),
    calls: outside.map((address) => resolved[address] ?? address),
  };
}
