// These types hold the options of a run and its report.

import type { Millis } from '@reknit/base';
import type { ProtocolName } from '@reknit/consensus';
import type { Logger } from '@reknit/runtime';
import type { TraceListener } from '@reknit/runtime/simulated';
import type { Judgement } from '../checkers/judge.js';
import type { FaultEvent } from '../faults/nemesis.js';
import type { Operation } from '../history/operation.js';
import type { Coverage } from './coverage.js';
import type { FaultKind, FaultPlan, WorkloadKind } from './plan.js';
import type { Violation } from './violation.js';

export interface SimulationOptions {
  readonly seed: number;
  /** The default is 'raft'. */
  readonly protocol?: ProtocolName;
  /** The default is 3, or 5 with `shards`. */
  readonly members?: number;
  /** The clients use sharded keyspaces, whose replicas move all the time. One of them has this many shards. */
  readonly shards?: number;
  /** The default is 16, which is enough for writers to contend at every member. With `shards` it is 8 for each keyspace. */
  readonly clients?: number;
  /** The default is 12. */
  readonly keys?: number;
  /** The virtual time under faults, 15 s by default. In a longer run clients pause up to ten times as long between operations. */
  readonly duration?: Millis;
  /** The mean pause between a client's operations. By default it follows from the seed and the duration. */
  readonly thinkTime?: Millis;
  /** The kinds of fault to inject. By default the seed draws them. */
  readonly faults?: readonly FaultKind[];
  /** The numbers of the fault events to skip. */
  readonly without?: readonly number[];
  /** The workloads to run beside the registers. By default the seed draws them. */
  readonly workloads?: readonly WorkloadKind[];
  readonly trace?: TraceListener;
  readonly observer?: RunObserver;
  /** Returns the logger of a member. */
  readonly log?: (member: string) => Logger;
}

export interface SimulationReport {
  readonly seed: number;
  readonly protocol: ProtocolName;
  /** The list is empty if nothing was violated. */
  readonly violations: readonly Violation[];
  readonly plan: FaultPlan;
  /** The number of events of each kind of fault. For continuous faults it is the number of affected frames or writes. */
  readonly fired: Readonly<Record<string, number>>;
  /** The fault events in their order. */
  readonly faults: readonly FaultEvent[];
  readonly coverage: Readonly<Coverage>;
  readonly operations: number;
  readonly acknowledged: number;
  readonly unknown: number;
  readonly virtualMs: Millis;
  /** Two runs have the same digest exactly if the same happened in both. */
  readonly digest: string;
  readonly judgement: Judgement | undefined;
}

export interface SeenMessage {
  readonly from: string;
  readonly to: string;
  readonly sentAt: Millis;
  readonly at: Millis;
  readonly bytes: number;
}

export interface RunObserver {
  /** Gets the names of all members before anything happens. */
  begins(members: readonly string[]): void;
  fault(event: FaultEvent): void;
  /** A frame arrived. */
  message(message: SeenMessage): void;
  /** A process began or ended. */
  life(at: Millis, member: string, state: 'up' | 'down'): void;
  leads(at: Millis, member: string, keyspace: string, round: number): void;
  violation(at: Millis, violation: Violation): void;
  /** Gets the clients' operations at the end of the run. */
  ends(at: Millis, operations: readonly Operation[]): void;
}
