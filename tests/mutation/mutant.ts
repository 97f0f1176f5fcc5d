// A mutant is a known bug, written as a small patch to the sources. The runner applies it in a bundle of its own, so the sources
// need no switch for it and the tree stays unchanged.
import type { ProtocolName } from '@reknit/consensus';
import type { FaultKind, WorkloadKind } from '@reknit/simulator';
import type { SCENARIOS as FAILOVER_SCENARIOS } from '../../packages/simulator/test/failover/scenarios.js';
import type { SCENARIOS } from '../../packages/store/store/test/shards/rules.js';
import type { Round } from '../truth/rounds.js';
import type { Deployment } from '../truth/world.js';

export interface Edit {
  /** The path from the root of the repository. */
  readonly file: string;
  /** This text must occur in the file exactly once. */
  readonly find: string;
  readonly replace: string;
}

/** The randomised test that finds the bug soonest: that of its component, or the whole cluster if only clients can see it. */
export type Search =
  /** Short runs of pure replicas, with spontaneous campaigns, crashes and reordered messages. */
  | { readonly kind: 'walks'; readonly protocol: ProtocolName }
  /** Groups of pure replicas that change their voters and their protocol under the same faults. */
  | { readonly kind: 'reconfiguration' }
  /** Whole members on simulated machines, with checked clients. */
  | {
      readonly kind: 'simulator';
      readonly protocol: ProtocolName;
      /** The workloads that run beside the registers, for bugs that nothing else can find. */
      readonly workloads: readonly WorkloadKind[];
      /** The faults to inject. By default each seed draws its own. */
      readonly faults?: readonly FaultKind[];
    }
  /** Whole members go through one scripted scenario, for races that random faults need too long to meet. */
  | { readonly kind: 'shards'; readonly scenario: keyof typeof SCENARIOS }
  /** The role machines of a database go through one scripted failure. */
  | { readonly kind: 'failover'; readonly scenario: keyof typeof FAILOVER_SCENARIOS }
  /** The agents of a fleet go through stalls of the store, cuts and restarts. */
  | { readonly kind: 'stalls' }
  /** The truth checker makes one round on a single host, and looks for harm. */
  | { readonly kind: 'truth'; readonly workload: Deployment['workload']; readonly round: Round }
  /** The truth checker makes edits of reknit.yaml, and looks for harm. */
  | { readonly kind: 'edits' }
  /** Three agents drain or stop a host through a random fault. */
  | { readonly kind: 'moves' }
  /** An agent, a host, a link or the store fails in the rollout of a fleet. */
  | { readonly kind: 'rollouts' }
  /** The log alone, against a model, through crashes and rot. */
  | { readonly kind: 'log' }
  /** The key space alone, against a model, through flushes, compactions and crashes. */
  | { readonly kind: 'key space' }
  /** Watchers over a key space, against a history that is kept beside it. */
  | { readonly kind: 'watches' };

export interface Mutant {
  readonly name: string;
  /** One or two sentences on what the bug does. */
  readonly why: string;
  /** The public issue or paper that describes the bug. */
  readonly reference: { readonly text: string; readonly url: string };
  readonly part: 'Raft' | 'Multi-Paxos' | 'Zab' | 'reconfiguration' | 'the log' | 'mvcc' | 'the store' | 'shards' | 'failover';
  readonly search: Search;
  readonly edits: readonly Edit[];
}

export const describeSearch = (search: Search): string => {
  switch (search.kind) {
    case 'walks':
      return `walks (${search.protocol})`;
    case 'simulator':
      return `simulator (${[search.protocol, ...search.workloads, ...(search.faults ?? [])].join(', ')})`;
    case 'shards':
    case 'failover':
      return `${search.kind} (${search.scenario})`;
    case 'truth':
      return `truth (${search.workload}, ${Object.values(search.round).join(', ')})`;
    default:
      return search.kind;
  }
};

/** @param name that of the mutant @throws unless the edit fits in exactly one place */
export function applyEdit(name: string, code: string, { file, find, replace }: Edit): string {
  const places = code.split(find).length - 1;
  if (places !== 1) throw new Error(`${name} must fit ${file} in one place, and does in ${places}`);
  return code.replace(find, () => replace);
}
