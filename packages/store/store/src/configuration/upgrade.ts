// Decides when the cluster's level rises. Every member and agent must speak the higher level. On several hosts an operator must
// also declare the upgrade finished, because there is no way back to the older version.
//
// Below the floor only members of one version link (cluster/level.ts). A leader then proves that a majority has left the older version
// behind, so the level rises without an operator and without the other members, which it shuts out until they are new too.

import { FLOOR_LEVEL } from '@reknit/base';
import type { MessageCode } from '@reknit/base/codes';
import { type Failure, Status } from '@reknit/grpc';
import type { Configuration } from './record.js';

/** A member or agent that reads what the cluster writes. */
export interface UpgradeParticipant {
  readonly kind: 'member' | 'agent';
  readonly name: string;
  /** It is undefined if the participant cannot be reached. */
  readonly level: number | undefined;
  /** This is set for an agent of a deployment on several hosts. */
  readonly host?: string | undefined;
}

/** Stands for all agents while their records are damaged. Its level is unknown, so the cluster's does not rise. */
export const UNREADABLE_AGENTS: UpgradeParticipant = {
  kind: 'agent',
  name: 'agents whose records are damaged',
  level: undefined,
};

/** An upgrade that is not finished. */
export interface Upgrade {
  /** The highest level that any participant speaks. */
  readonly to: number;
  /** The participants that do not speak it, or cannot be reached. */
  readonly waitsFor: readonly UpgradeParticipant[];
}

/** Returns undefined if nobody speaks a higher level than the cluster uses. */
export function upgradeOf(now: Configuration, participants: readonly UpgradeParticipant[]): Upgrade | undefined {
  const to = Math.max(...participants.map(({ level = 0 }) => level));
  return now.level === undefined || to <= now.level
    ? undefined
    : { to, waitsFor: participants.filter(({ level }) => level !== to) };
}

interface Situation {
  /** The level that the leader speaks. */
  readonly own: number;
  readonly participants: readonly UpgradeParticipant[];
  readonly isFleet: boolean;
}

/** Returns the level to which the cluster may now rise without an operator, if any. */
export function risesTo(now: Configuration, { own, participants, isFleet }: Situation): number | undefined {
  if (now.level === undefined) return own;
  if (now.level < FLOOR_LEVEL)
    return participants.every(({ kind, level = 0 }) => kind === 'member' || level >= own) ? own : undefined;
  if (now.plan !== undefined || isFleet || !isOnOneHost(now, participants)) return undefined;
  const spoken = Math.min(...participants.map(({ level = 0 }) => level));
  return spoken > now.level ? spoken : undefined;
}

/** Only loopback addresses prove a single host. Anything else counts as several hosts. */
const isOnOneHost = ({ members }: Configuration, participants: readonly UpgradeParticipant[]): boolean =>
  members.every(({ peerUrls }) => peerUrls.every((url) => LOOPBACK.test(url))) &&
  participants.every(({ host }) => host === undefined);

const LOOPBACK = /^https?:\/\/(localhost|127\.\d+\.\d+\.\d+|\[::1\]):\d+/;

export function unfinished({ waitsFor }: Upgrade): Failure {
  if (waitsFor.includes(UNREADABLE_AGENTS)) {
    const message =
      'reknit: the upgrade cannot be finished: the records of the agents are damaged on this member; ask another member, or try again when this one is repaired';
    return { code: Status.failedPrecondition, message };
  }
  const [silent, old] = [true, false].map((isSilent) => waitsFor.filter(({ level }) => (level === undefined) === isSilent));
  const causes = [
    ...(old!.length === 0 ? [] : [`${namesOf(old!)} still ${old!.length === 1 ? 'runs' : 'run'} an older version`]),
    ...(silent!.length === 0 ? [] : [`${namesOf(silent!)} cannot be reached`]),
  ];
  const cures = [
    ...(old!.length === 0 ? [] : ['start the new version there']),
    ...(silent!.length === 0 ? [] : ['bring back the members that cannot be reached, or remove them with  reknit member remove']),
  ];
  const message = `reknit: the upgrade cannot be finished: ${causes.join(', and ')}; ${cures.join(', and ')}`;
  const detailCode: MessageCode = 'store.upgrade-unreachable';
  return { code: Status.failedPrecondition, message, ...(silent!.length > 0 && { detailCode }) };
}

const namesOf = (participants: readonly UpgradeParticipant[]): string =>
  participants
    .map(({ kind, name }) => (kind === 'member' ? `member ${name}` : name))
    .sort()
    .join(', ');
