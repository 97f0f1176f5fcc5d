// What the process driver tells the examiner about one instance.

import type { Instruments, ProbeRecord, ProbeSpec } from '@reknit/diagnosis';
import type { CauseFacts, RecentChange } from '@reknit/diagnosis/causes';
import type { ProcessComponent } from '@reknit/kinds';
import type { Variable } from '@reknit/launch';
import { type Mount, readMounts } from '@reknit/linux';
import type { ExaminedInstance } from './examined-instance.js';
import type { NameSource } from './host-names.js';

/** The network of a container. */
export interface OwnNetwork {
  /** A process in it, while one lives. */
  readonly pid: number | undefined;
  readonly addresses: readonly string[];
  /** The ports that it exposes, and the one behind each port of this machine. */
  readonly ports: readonly number[];
  readonly publishedPorts: ReadonlyMap<number, number>;
  /** The address of this machine at which each of those is published. */
  readonly published: readonly { readonly inner: number; readonly host: string; readonly port: number }[];
  /** Returns the addresses at which one of its listeners is reached from outside. */
  reachedAt(listener: string): readonly string[];
}

/** What its owner declares about the way to it and from it. It is known even if the service has never been seen to run. */
export interface Wiring {
  readonly kind: 'unit' | 'container';
  /** Its name at its owner, and those of the services that it requires. */
  readonly name: string;
  readonly requires: readonly string[];
  /** The containers in these networks reach it by these aliases. */
  readonly networks: readonly string[];
  readonly aliases: readonly string[];
  /** The ports of this machine that lead to it. */
  readonly publishedPorts: readonly number[];
}

/** What differs for a service that an owner runs. Its `logFile` is only a copy, which includes the log files that it writes. */
export interface OwnedView {
  readonly network: OwnNetwork | undefined;
  readonly wiring: Wiring;
  /** It is present if this machine's accounts do not tell its user. */
  readonly account?: { readonly uid: number; readonly gid?: number | undefined } | undefined;
  /** By its owner's records, it had run for a while before an exit that came before the first look. */
  readonly hasRunUnseen?: boolean;
  readonly binding?: CauseFacts['binding'];
  readonly setup?: CauseFacts['setup'];
  readonly hasTimedOut?: boolean;
  /** Returns the mounts that it sees. */
  mounts(): readonly Mount[];
  /** The logs that it holds open, and that the copy leaves out. */
  readonly otherLogs: readonly string[];
  /** The restarts and the new containers that others have asked its owner for. */
  readonly changes: readonly RecentChange[];
  /** It is present if its owner checks its health. */
  readonly healthCheck: (() => AskedProbe | undefined) | undefined;
}

export interface SubjectView {
  readonly owned?: OwnedView | undefined;
  readonly managed: ExaminedInstance;
  readonly logFile: string;
  /** Its living processes, the leader first. */
  pids(): readonly number[];
  /** Its variables, with the values that they have and had. */
  secrets(): readonly Variable[];
}

export const mountsOf = ({ owned }: SubjectView, own: () => readonly Mount[] = readMounts): readonly Mount[] =>
  owned?.mounts() ?? own();

/** Returns its log, if it writes to that itself. */
export const outputOf = ({ owned, logFile }: SubjectView): readonly string[] => (owned === undefined ? [logFile] : []);

export interface AskedProbe extends ProbeRecord {
  readonly probe: ProbeSpec;
}

/** Returns the record of each declared probe with its times as stamps, or undefined for one that was not asked since then. */
export function probesOf(
  { managed, owned }: SubjectView,
  instruments: Instruments,
  since: number,
  now: number,
): readonly (AskedProbe | undefined)[] {
  const shift = now - performance.now();
  const declared = managed.instance.detect
    .filter((spec) => spec.kind === 'probe')
    .map(({ probe }) => {
      const record = instruments.recordOf?.(probe);
      if (record === undefined || record.askedAt + shift < since - 1) return undefined;
      const { askedAt, good, pendingSince } = record;
      const isOfThisRun = good !== undefined && good.to + shift >= since - 1;
      return {
        ...record,
        probe,
        askedAt: askedAt + shift,
        pendingSince: pendingSince && pendingSince + shift,
        good: isOfThisRun ? { from: Math.max(since, good.from + shift), to: good.to + shift } : undefined,
      };
    });
  return owned?.healthCheck === undefined ? declared : [...declared, owned.healthCheck()];
}

/** The user has declared no detector for this unit or container, so nothing is sent to its peers or to a name server. */
export const isOnlyWatched = ({ policy, detect }: ProcessComponent): boolean => policy.isOwned === true && detect.length === 0;

export const nameSourceOf = ({ managed }: SubjectView): NameSource =>
  isOnlyWatched(managed.component) ? 'hosts-file' : 'resolver';
