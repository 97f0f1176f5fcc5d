// This observer passes a member's events to the protocol invariants, and counts them for the run's coverage.
import { assert, crc32c } from '@reknit/base';
import type { GroupName, MemberObserver } from '@reknit/store';
import type { LogEntry } from '@reknit/wal';
import type { ProtocolInvariants } from '../checkers/protocol-invariants.js';
import type { Coverage } from './coverage.js';

export interface InvariantObserverOptions {
  readonly node: string;
  readonly invariants: ProtocolInvariants;
  readonly coverage: Coverage;
  readonly onLeader: (node: string, keyspace: GroupName, round: number, term: number) => void;
  readonly onLeaseAge?: (keyspace: GroupName, lease: { readonly id: bigint; readonly age: number }, term: number) => void;
  readonly onDecided: (keyspace: GroupName, entry: LogEntry) => void;
}

export function createInvariantObserver({
  node,
  invariants,
  coverage,
  onLeader,
  onLeaseAge,
  onDecided,
}: InvariantObserverOptions): MemberObserver {
  const lastStored = new Map<string, number>();
  const event = (group: string, entry: LogEntry, epoch?: number) => ({
    node,
    group,
    epoch,
    index: entry.index,
    round: entry.round,
    ballot: entry.ballot,
    hash: hashOf(entry),
  });
  return {
    started: (group, applied) => void invariants.onStarted({ node, group, applied }),
    installed: (group, applied) => void invariants.onInstalled({ node, group, applied }),
    forked: (group, index) => assert(false, 'no fork is reported while the protocol holds', () => ({ node, group, index })),
    leads: (group, round, log, epoch) => {
      coverage.elections++;
      // Every founded cluster begins in the first epoch, whereas an unsafe recovery continues the epochs on a new branch.
      invariants.onLeader({ node, group, term: termOf(epoch, round), log, ...(epoch === 1 && { branch: log.identity.branch }) });
      onLeader(node, group, round, termOf(epoch, round));
    },
    serves: (group, round, commit, epoch) => invariants.onServing({ group, epoch, round, commit }),
    stores: (group, entries, previousRound, epoch) => {
      const first = entries[0]!.index;
      coverage.overwritten += Math.max(0, (lastStored.get(group) ?? 0) - first + 1);
      lastStored.set(group, entries.at(-1)!.index);
      let previous = previousRound;
      for (const entry of entries) {
        // In Paxos the preceding slot says nothing about this one.
        const follows = entry.ballot === undefined ? previous : undefined;
        invariants.onStored({ previousRound: follows, ...event(group, entry, epoch) });
        previous = entry.round;
      }
    },
    decided: (group, entry) => {
      invariants.onCommitted({ endsStage: entry.kind === 'stop-sign', ...event(group, entry) });
      onDecided(group, entry);
    },
    applied: (group, entry) => void invariants.onApplied(event(group, entry)),
    leaseAge: (group, lease, round, epoch) => onLeaseAge?.(group, lease, termOf(epoch, round)),
  };
}

/** Returns an observer that hears nothing of some groups. */
export const ignoring = (observer: MemberObserver, isIgnored: (group: GroupName) => boolean): MemberObserver => ({
  started: (group, ...rest) => isIgnored(group) || observer.started(group, ...rest),
  installed: (group, ...rest) => isIgnored(group) || observer.installed(group, ...rest),
  leads: (group, ...rest) => isIgnored(group) || observer.leads(group, ...rest),
  serves: (group, ...rest) => isIgnored(group) || observer.serves(group, ...rest),
  stores: (group, ...rest) => isIgnored(group) || observer.stores(group, ...rest),
  decided: (group, ...rest) => isIgnored(group) || observer.decided(group, ...rest),
  applied: (group, ...rest) => isIgnored(group) || observer.applied(group, ...rest),
  leaseAge: (group, ...rest) => isIgnored(group) || observer.leaseAge?.(group, ...rest),
});

/** Rounds start again in each configuration epoch, but this number always rises. */
const termOf = (epoch: number, round: number): number => epoch * TWO_32 + round;

const TWO_32 = 2 ** 32;

const hashOf = ({ kind, payload }: LogEntry): number => crc32c(payload, KIND_SEEDS[kind]);

const KIND_SEEDS: Readonly<Record<LogEntry['kind'], number>> = { normal: 1, noop: 2, 'stop-sign': 3 };
