// A host may have tried a version alone when a revision of the fleet was made. A rollback must not bring that difference back.

import { markOf } from '@reknit/health';
import type { ProcessComponent } from '@reknit/kinds';
import { nameOfRelease } from '../desired/releases.js';
import type { Share } from './shares.js';

type State = { readonly shares: readonly Share[] };

const versionOf = (each: ProcessComponent): string =>
  `${markOf(each)} ${nameOfRelease({ component: each.name, path: each.release ?? '' }, [])}`;

const declaredIn = ({ shares }: State, name: string): readonly ProcessComponent[] =>
  shares.flatMap(({ components }) => components.filter((each) => each.name === name));

function agreedIn(states: readonly State[], name: string): readonly ProcessComponent[] {
  return states.map((state) => declaredIn(state, name)).flatMap((all) => (new Set(all.map(versionOf)).size === 1 ? all[0]! : []));
}

/**
 * Where hosts differed, all get the version that they had last agreed on, or else the one that this host has known longest.
 * @param states of the fleet, the oldest first
 * @param seen what this host has declared, the oldest first
 */
export function withCommonVersions<Each extends State>(
  states: readonly Each[],
  seen: readonly ProcessComponent[],
): readonly Each[] {
  return states.map((state, at) => {
    const common = (own: ProcessComponent, host: string): ProcessComponent => {
      const { name, firstInstance } = own;
      // A database has another instance on each host, and hosts that have never agreed may each name their releases.
      if (firstInstance !== undefined || agreedIn(states, name).length === 0) return own;
      const candidates = declaredIn(state, name).filter(({ policy }) => policy.hosts?.includes(host));
      const preferred = [
        ...agreedIn(states.slice(0, at), name).slice(-1),
        ...seen.filter((each) => each.name === name),
        ...candidates,
      ];
      const [chosen = own] = preferred.flatMap((each) => candidates.find((other) => versionOf(other) === versionOf(each)) ?? []);
      return versionOf(chosen) === versionOf(own) ? own : chosen;
    };
    const shares = state.shares.map((share) => ({
      ...share,
      components: share.components.map((each) => common(each, share.host)),
    }));
    return { ...state, shares };
  });
}
