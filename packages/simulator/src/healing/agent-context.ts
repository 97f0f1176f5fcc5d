// The context of an agent: the members that it can reach, and its own lifetime.
import type { Millis } from '@reknit/base';
import type { Prng, World } from '@reknit/runtime/simulated';
import type { AgentLifetime } from './agent-lifetime.js';
import type { SupervisedMember } from './supervised-member.js';

export interface AgentContext {
  readonly world: World;
  readonly prng: Prng;
  /** These are all members, because an agent also asks those that other agents supervise. */
  readonly supervisedMembers: readonly SupervisedMember[];
  readonly life: AgentLifetime;
  readonly onActivity: () => void;
}

export const endpointOf = (name: string): string => `http://${name}:2379`;
export const nameAt = (endpoint: string): string => /^http:\/\/([^:/]+)/.exec(endpoint)?.[1] ?? '';

/** The one-way latency between an agent and a member. */
export const latency = (prng: Prng): Millis => 0.05 + prng.tail(0.1);
