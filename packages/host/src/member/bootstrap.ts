// Decides with which members and which token the store is opened.
import { type InitialMember, MEMBER_DEFAULTS } from '@reknit/store';
import { FlagError } from './flags/flag-values.js';
import type { FlagWarning } from './flags/given-flags.js';
import { wildcardWarnings } from './flags/network-settings.js';
import type { MemberSettings } from './flags/settings.js';

export interface Bootstrap {
  readonly initialCluster: readonly InitialMember[];
  readonly token: string;
}

/** Throws FlagError if the `--initial-*` flags contradict each other. */
export function chooseBootstrap({ name, membership }: MemberSettings, warnings: FlagWarning[]): Bootstrap {
  const { cluster, advertisePeerUrls, token = MEMBER_DEFAULTS.token } = membership.initial;
  const initialCluster = cluster ?? [{ name, peerUrls: advertisePeerUrls ?? membership.listenPeerUrls }];
  const own = initialCluster.find((member) => member.name === name);
  if (own === undefined) {
    const names = initialCluster.map((member) => member.name).join(', ');
    throw new FlagError(`--name ${name} is not in --initial-cluster (${names}): use one of those names, or add this member`);
  }
  if (advertisePeerUrls !== undefined && advertisePeerUrls.toSorted().join() !== own.peerUrls.toSorted().join()) {
    throw new FlagError(
      `--initial-cluster has ${name} at ${own.peerUrls.join()}, but --initial-advertise-peer-urls says ${advertisePeerUrls.join()}: make them equal`,
    );
  }
  warnings.push(...wildcardWarnings(own.peerUrls, '--initial-advertise-peer-urls'));
  return { initialCluster, token };
}
