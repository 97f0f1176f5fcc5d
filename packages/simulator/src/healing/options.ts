import type { Millis } from '@reknit/base';
import type { ProtocolName } from '@reknit/consensus';
import type { Incident } from '@reknit/recovery';
import type { Diagnosed } from '../checkers/handling.js';
import type { Deed } from './deeds.js';
import type { HealingFaultKind } from './faults/catalogue.js';
import type { Doom } from './simulated-agent.js';

/** 'power-loss' takes the machine with the agent on it: only where each machine has one. */
export type StruckKind = HealingFaultKind | 'power-loss';

export interface HealingOptions {
  readonly seed: number;
  /** Default 'raft'. */
  readonly protocol?: ProtocolName;
  /**
   * Default 'each': one on each machine, for the member there. 'one': all members are in the care of one agent, as when they share a
   * host; only it sees both ends of a link.
   */
  readonly agents?: 'each' | 'one';
  /** Whether declared components run beside the members, in the first agent's care. Default: where a fault is theirs. */
  readonly company?: boolean;
  /** How those components are probed: five times a second (the default here), or as reknit.yaml does by default. */
  readonly probes?: 'quick' | 'default';
  /** Strike one after another, each once the one before is mended. */
  readonly faults: readonly Strike[];
  /** Without faults: how long nothing is to happen. Default none. */
  readonly quietFor?: Millis;
  /** Of the life of the patient's agent that begins with the first fault. */
  readonly doom?: Doom;
  readonly onEvent?: (at: Millis, agent: string, text: string) => void;
  /** Default 10 a second from two clients. */
  readonly operationsPerSecond?: number;
}

export interface Strike {
  readonly kind: StruckKind;
  /** 'controller': the member on the machine of the elected agent; 'leader': of the clients' keyspace. */
  readonly whom: 'controller' | 'other' | 'leader' | 'follower';
}

export interface HealingReport {
  readonly seed: number;
  /** Empty when all is well. */
  readonly violations: readonly string[];
  /** Of each fault, what the engine took it for. */
  readonly diagnosed: readonly Diagnosed[];
  /** Of the patient's agent, from the first fault until everything was mended: where it could have been killed. */
  readonly effects: number;
  readonly incidents: readonly Incident[];
  readonly deeds: readonly Deed[];
  readonly operations: number;
  readonly virtualMs: Millis;
  readonly digest: string;
}
