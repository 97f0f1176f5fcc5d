import { say } from '@reknit/base/codes';
import { EVERYTHING } from '@reknit/model';
import type { Restraint, SwitchReading } from '@reknit/repair';
import { type Asker, DEFAULT_POLICY, type HostView, type Intent, type Reason, whyNot } from '@reknit/repair';
import { type Declarations, mismatchOf } from './declarations.js';
import { PLACEMENT_PREFIX, type Place } from './place.js';
import { whyStaysOnLostHost } from './staying.js';

/** Exactly one of `restraint`, `killSwitch`, `plannedStop` and `closure` is there. */
export interface HostRestraint {
  readonly host: string;
  readonly scope: string;
  /** The end is in the stamp of its host, so only that host may read it. */
  readonly until?: number | undefined;
  readonly restraint?: Omit<Restraint, 'scope' | 'until'>;
  readonly killSwitch?: SwitchReading;
  readonly plannedStop?: { readonly by: string };
  /** The host takes no instances. This comes from a record of another kind. */
  readonly closure?: Readonly<Record<'host' | 'text' | 'next', string>>;
}

export const RESTRAINTS_PREFIX: string = `${PLACEMENT_PREFIX}restraints/`;

export function restraintKey({ host, scope, restraint, killSwitch }: HostRestraint): string {
  const kind = restraint?.command ?? (killSwitch === undefined ? 'planned-stop' : 'kill-switch');
  return `${RESTRAINTS_PREFIX}${host}/${kind}/${scope}`;
}

interface Question {
  readonly subject: string;
  readonly asker: Asker;
  readonly host: string;
  /** The facts that the placement record and the host's declaration add to its restraints. */
  readonly facts?: Pick<HostView, 'mismatch' | 'movesOnlyWhenAsked'>;
}

/** The store's records about all hosts. */
export interface Hosts {
  readonly restraints: readonly HostRestraint[];
  readonly declarations: Declarations;
}

/** Returns what the agent of that host would answer, as far as the store knows. */
function whyNotOn(action: Intent, { subject, asker, host, facts }: Question, all: readonly HostRestraint[]): readonly Reason[] {
  const records = all.filter((each) => each.host === host && (each.scope === subject || each.scope === EVERYTHING));
  const view: HostView = {
    ...facts,
    at: 0,
    policy: DEFAULT_POLICY,
    condition: 'down',
    restraints: records.flatMap(({ scope, restraint }) => (restraint === undefined ? [] : [{ ...restraint, scope }])),
    killSwitch: records.find(({ killSwitch }) => killSwitch !== undefined)?.killSwitch,
    plannedStop: records.find(({ plannedStop }) => plannedStop !== undefined)?.plannedStop,
  };
  return whyNot(action, { subject, asker, view }).map((reason) => ({ ...reason, ...say('restraint.on-host', { host, reason }) }));
}

/**
 * Returns why this host would not start the instance. The controller asks before it orders, and the host before it takes
 * the order.
 */
export function whyNotTake(place: Place, { host, asker }: Pick<Question, 'host' | 'asker'>, hosts: Hosts): readonly Reason[] {
  const facts = { mismatch: mismatchOf(place, hosts.declarations.get(host)) };
  const closures = hosts.restraints.flatMap(({ closure }): readonly Reason[] =>
    closure?.host === host
      ? [{ kind: 'place', ...say('restraint.host-closed', { reason: closure.text }), next: closure.next }]
      : [],
  );
  return [...closures, ...whyNotOn('start', { subject: place.subject, asker, host, facts }, hosts.restraints)];
}

/** The result is empty if one of the hosts would take it. */
export function whyNobodyTakes(place: Place, hosts: Hosts & { hasAgent(host: string): boolean }): readonly Reason[] {
  const ofTargets = place.hosts
    .filter((host) => hosts.hasAgent(host))
    .map((host) => whyNotTake(place, { host, asker: askerOf(place) }, hosts));
  return ofTargets.some(({ length }) => length === 0) ? [] : ofTargets.flat();
}

/**
 * Returns why the controller must not take an instance from its lost host. One that is on its way already is down, and
 * must arrive.
 */
export function whyNotLeave(place: Place, all: readonly HostRestraint[]): readonly Reason[] {
  const { subject, where, moves } = place;
  if (where.kind !== 'at' || where.resumedBy !== undefined) return [];
  const ofFiles = whyStaysOnLostHost(place);
  if (ofFiles !== undefined) return [ofFiles];
  const binding = all.filter(({ host, scope }) => host === where.host || scope === subject);
  const factsOf = (host: string): Pick<HostView, 'movesOnlyWhenAsked'> => ({
    movesOnlyWhenAsked: host === where.host && moves === 'when asked',
  });
  return [...new Set([where.host, ...binding.map(({ host }) => host)])]
    .flatMap((host) => whyNotOn('relocate', { subject, asker: 'controller', host, facts: factsOf(host) }, binding))
    .map((reason) => ({ ...reason, next: `reknit resume ${subject}` }));
}

/** Returns on whose behalf this instance moves next. */
export const askerOf = ({ where, order }: Place): Asker =>
  where.kind !== 'at' && order?.isRequested === true ? 'operator' : 'controller';
