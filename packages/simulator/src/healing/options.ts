import type { Millis } from '@reknit/base';
import type { ProtocolName } from '@reknit/consensus';
import type { Incident } from '@reknit/model';
import type { Diagnosed } from '../checkers/incident-outcome.js';
import type { AgentAction } from './action-log.js';
import type { HealingFaultKind } from './faults/catalogue.js';
import type { PlannedDeath } from './simulated-agent.js';

/** 'power-loss' also ends the agent on that machine, so it needs one agent per machine. */
export type StruckKind = HealingFaultKind | 'power-loss';

export interface HealingOptions {
  readonly seed: number;
  /** The default is 'raft'. */
  readonly protocol?: ProtocolName;
  /**
   * With 'each', the default, every machine has an agent for its member. With 'one' a single agent supervises all members, as
   * on a shared host; only such an agent sees both ends of a link.
   */
  readonly agents?: 'each' | 'one';
  /** Whether the first agent also supervises sample services. By default it does if one of the faults hits them. */
  readonly sampleServices?: boolean;
  /** The sample services are probed five times a second ('quick', the default here), or at reknit.yaml's default rate. */
  readonly probes?: 'quick' | 'default';
  /** Each fault is injected after the previous one was repaired. */
  readonly faults: readonly Strike[];
  /** The length of a period without faults, in which the engine must do nothing. By default there is none. */
  readonly quietFor?: Millis;
  /** The planned death of the victim's agent, with effects counted from the first fault. */
  readonly doom?: PlannedDeath;
  readonly onEvent?: (at: Millis, agent: string, text: string) => void;
  /** The default is 10 a second, from two clients. */
  readonly operationsPerSecond?: number;
}

export interface Strike {
  readonly kind: StruckKind;
  /** 'controller' is the member on the elected agent's machine, and 'leader' is the leader of the clients' keyspace. */
  readonly whom: 'controller' | 'other' | 'leader' | 'follower';
}

export interface HealingReport {
  readonly seed: number;
  /** The list is empty if nothing was violated. */
  readonly violations: readonly string[];
  /** The engine's diagnosis of each fault. */
  readonly diagnosed: readonly Diagnosed[];
  /** The number of effects of the victim's agent from the first fault to the last repair. It could be killed at each of them. */
  readonly effects: number;
  readonly incidents: readonly Incident[];
  readonly actions: readonly AgentAction[];
  readonly operations: number;
  readonly virtualMs: Millis;
  readonly digest: string;
}
