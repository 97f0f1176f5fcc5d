// Passes `cluster.placement` of reknit.yaml to the members, as flags of `reknit node`.
import { isDeepStrictEqual } from 'node:util';
import type { AgentConfig } from '@reknit/host/agent';
import type { ClusterSettings } from '@reknit/host/components';

/** The keys are the hosts of a fleet, so that a node that moves to a spare takes that host's domain. Otherwise they are nodes. */
export type PlacementFlags = ReadonlyMap<string, readonly string[]>;

const PLACEMENT_FLAG = /^--(weight|failure-domain)=/;

export const placementFlagsOf = ({ placement }: ClusterSettings): PlacementFlags =>
  new Map(
    Array.from(placement ?? [], ([name, { weight, failureDomain }]) => [
      name,
      [
        ...(weight === undefined ? [] : [`--weight=${weight}`]),
        ...(failureDomain === undefined ? [] : [`--failure-domain=${failureDomain}`]),
      ],
    ]),
  );

export const configuredPlacementFlags = (config: AgentConfig | undefined): PlacementFlags =>
  new Map(config?.nodes.map(({ name, args }) => [config.gossip?.host ?? name, args.filter((arg) => PLACEMENT_FLAG.test(arg))]));

/** Only the members of this host count. */
export const changesPlacementFlags = (config: AgentConfig | undefined, flags: PlacementFlags | undefined): boolean =>
  flags !== undefined &&
  [...configuredPlacementFlags(config)].some(([name, own]) => !isDeepStrictEqual(own, flags.get(name) ?? []));
