// The pure decisions of a self-healing member: which failures it heals, and what it does once it has asked its peers.
import type { StartError, StartErrorCode } from '../../start-error.js';
import type { Genesis } from '../../storage/data-directory.js';
import type { Contents } from './directory.js';
import type { AskedPeer, Heard } from './inquiry.js';
import { mustReturn } from './return.js';

const NEEDS_NEW_DATA: readonly StartErrorCode[] = [
  'log-damaged',
  'lost-write',
  'history-forked',
  'data-directory-damaged',
  'member-removed',
];
const FAILED_GENESIS: readonly StartErrorCode[] = ['cluster-already-initialised', 'genesis-incomplete'];
const KEEPS_DATA: readonly StartErrorCode[] = ['state-rebuild', 'unsafe-recovery'];

/** Any other failure needs a person, and ends the member as it does without self-healing. */
export const mayHeal = ({ code }: StartError): boolean =>
  KEEPS_DATA.includes(code) || NEEDS_NEW_DATA.includes(code) || FAILED_GENESIS.includes(code);

/** @param failure what ended the last attempt in this process */
export function firstStep(
  { held, identity, genesis }: Contents,
  failure: StartError | undefined,
  peers: number,
): 'resume' | 'ask' | 'fail' {
  if (held === undefined) return 'ask';
  const hasLostIdentity = identity === undefined && genesis !== undefined;
  if (failure === undefined || KEEPS_DATA.includes(failure.code) || failure.code === 'genesis-incomplete')
    return hasLostIdentity && peers > 0 ? 'ask' : 'resume';
  return NEEDS_NEW_DATA.includes(failure.code) && peers > 0 ? 'ask' : 'fail';
}

export interface Situation {
  readonly contents: Contents;
  /** The cluster that the configured members would found. */
  readonly clusterId: bigint;
  /** All other members that are configured now. */
  readonly peers: readonly AskedPeer[];
  /** The settings say so, or a peer has shown it to this process. */
  readonly clusterExists: boolean;
}

export type NextStep =
  | { readonly kind: 'found' | 'resume' | 'return' | 'drop-genesis' }
  | { readonly kind: 'apply'; readonly at: readonly AskedPeer[] }
  | { readonly kind: 'wait'; readonly why: string };

export const heardFrom = (peers: readonly AskedPeer[]): readonly Heard[] =>
  peers.flatMap(({ answer }) => (typeof answer === 'string' ? [] : answer));

/** A directory that has lost its genesis is of the branch on which a peer knows its incarnation. */
export function withBranch(contents: Contents, peers: readonly AskedPeer[]): Contents {
  const { held, identity } = contents;
  if (held === undefined || held.branch !== undefined || identity === undefined) return contents;
  const branch = heardFrom(peers).find(({ incarnations }) => incarnations.includes(identity.incarnation))?.genesis?.branch;
  return { ...contents, held: { ...held, branch } };
}

export function nextStep(situation: Situation): NextStep {
  const { contents, peers, clusterExists } = situation;
  const { held, genesis } = contents;
  // The others may need this founder for their first majority, so it cannot wait for an admission.
  const hasBegun = (peer: Heard): boolean => peer.genesis?.started === true && peer.genesis.branch === genesis?.branch;
  if (held === undefined && heardFrom(peers).some(hasBegun)) return { kind: 'resume' };
  if (mustReturn(contents, peers)) return { kind: 'return' };
  const used = peers.filter(({ answer }) => typeof answer !== 'string' && !answer.isEmpty);
  if (used.length > 0) return { kind: 'apply', at: used };
  if (held === undefined && !clusterExists) return foundingStep(situation);
  return wait(
    'the cluster exists, but no member in --initial-cluster answers with its data: list and start them, or restore a backup',
  );
}

function foundingStep({ contents: { identity, genesis }, clusterId, peers }: Situation): NextStep {
  for (const { name, nodeId, address, answer } of peers) {
    if (typeof answer === 'string')
      return wait(
        `${name} at ${address}: ${answer}; no peer has shown that a cluster exists, and one is founded only when all its members answer`,
      );
    if (answer.clusterId !== clusterId) return wait(`${name} has another --initial-cluster or token: give all members the same`);
    if (answer.nodeId !== nodeId) return wait(`${address} leads to another member than ${name}`);
  }
  const heard = heardFrom(peers);
  const present = [identity?.incarnation, ...heard.map(({ incarnation }) => incarnation)];
  const lostBy = ({ voters }: Genesis): number => Object.values(voters).filter((voter) => !present.includes(voter)).length;
  const sizeOf = ({ voters }: Genesis): number => Object.keys(voters).length;
  const isOutdated = (each: Genesis | undefined): each is Genesis =>
    each !== undefined && (lostBy(each) > 0 || sizeOf(each) !== present.length);
  // A genesis has decided nothing if those of its voters that may have started are no majority.
  if (isOutdated(genesis) && lostBy(genesis) * 2 <= sizeOf(genesis)) return { kind: 'drop-genesis' };
  if ([genesis, ...heard.map((peer) => peer.genesis)].some(isOutdated))
    return wait(
      'an earlier first start was interrupted, and some of its directories are gone; if this lasts, bring them back or empty all',
    );
  return { kind: 'found' };
}

const wait = (why: string): NextStep => ({ kind: 'wait', why });
