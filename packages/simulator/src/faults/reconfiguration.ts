// These faults change the configuration during all other faults. A plan may be refused, overtaken or abandoned, and may take
// effect much later. Clients must notice nothing except delay.
import { utf8Encode } from '@reknit/base';
import {
  createMemberAddRequest,
  createMemberPromoteRequest,
  createMemberRemoveRequest,
  encodeMemberAddRequest,
  encodeMemberPromoteRequest,
  encodeMemberRemoveRequest,
} from '@reknit/etcd-api';
import type { ProtocolName } from '@reknit/store';
import type { SimulatedMember } from '../cluster/simulated-member.js';
import type { Fault, FaultContext } from './fault-context.js';

const PROTOCOLS: readonly ProtocolName[] = ['raft', 'paxos', 'zab'];
const PATIENCE_MS = 5000;
const LOOK_EVERY_MS = 100;
/** If the newcomer does not vote after this many checks, the member that it should replace stays. */
const LOOKS_MAX = 80;
const REMOVALS_MAX = 30;

/** The request goes to any member that is up. */
export const protocolSwitch: Fault = (context) => {
  const { victim, prng, world, environment } = context;
  const protocol = PROTOCOLS[prng.below(PROTOCOLS.length)]!;
  const { member } = victim;
  if (member === undefined) return 'missed';
  const waiter = { done: () => environment.onChanged('protocolSwitches'), failed: () => undefined };
  const request = { id: `switch at ${world.now}`, epoch: undefined, change: { kind: 'switch', protocol } } as const;
  victim.machine.arrive(() => member.reconfiguration.request(request, PATIENCE_MS, waiter));
  return undefined;
};

/**
 * A new member is added, joins and becomes a voter; then the victim is removed, alive or not. Each step may fail or go
 * unanswered.
 */
export const memberReplace: Fault = (context) => {
  const asked = context.anyOtherThan(context.victim);
  const newcomer = asked.up && !context.victim.lost ? context.environment.recruit() : undefined;
  if (newcomer === undefined) return 'missed';
  // The newcomer is not admitted if the request to add it is lost.
  newcomer.excuseRemoval();
  const request = encodeMemberAddRequest(createMemberAddRequest({ peerURLs: [`http://${newcomer.name}:2380`] }));
  asked.call('/etcdserverpb.Cluster/MemberAdd', request, 'default', ignore, ignore);
  context.after(LOOK_EVERY_MS, () => {
    newcomer.start();
    whenItVotes(context, newcomer, LOOKS_MAX, () => {
      context.environment.onChanged('membersAdded');
      remove(context, context.victim, newcomer, REMOVALS_MAX);
    });
  });
  return undefined;
};

function whenItVotes(context: FaultContext, newcomer: SimulatedMember, looks: number, votes: () => void): void {
  const { member } = newcomer;
  if (member?.group('_system')?.stage.voters.includes(member.self.nodeId)) return votes();
  if (looks > 0) context.after(LOOK_EVERY_MS, () => whenItVotes(context, newcomer, looks - 1, votes));
}

/** The addition may have to finish first, so the removal is retried. */
function remove(context: FaultContext, gone: SimulatedMember, asked: SimulatedMember, attempts: number): void {
  const { environment } = context;
  if (gone.id === undefined || attempts === 0) return;
  gone.excuseRemoval();
  const request = encodeMemberRemoveRequest(createMemberRemoveRequest({ ID: gone.id }));
  const again = (): void => context.after(LOOK_EVERY_MS, () => remove(context, gone, asked, attempts - 1));
  const answered = (answer: unknown): void => (answer instanceof Uint8Array ? environment.onChanged('membersRemoved') : again());
  asked.call('/etcdserverpb.Cluster/MemberRemove', request, 'default', answered, again);
}

/** A learner is added and joins. It is promoted, with retries, or removed again while it catches up. */
export const learner: Fault = (context) => {
  const { victim: asked, environment, prng } = context;
  const newcomer = asked.up ? environment.recruit() : undefined;
  if (newcomer === undefined) return 'missed';
  newcomer.excuseRemoval();
  const peerURLs = [`http://${newcomer.name}:2380`];
  const request = encodeMemberAddRequest(createMemberAddRequest({ peerURLs, isLearner: true }));
  asked.call('/etcdserverpb.Cluster/MemberAdd', request, 'default', ignore, ignore);
  const stays = prng.chance(0.7);
  context.after(LOOK_EVERY_MS, () => {
    newcomer.start();
    if (stays) promote(context, newcomer, LOOKS_MAX);
    else context.after(prng.tail(1000), () => remove(context, newcomer, asked, REMOVALS_MAX));
  });
  return undefined;
};

function promote(context: FaultContext, newcomer: SimulatedMember, looks: number): void {
  if (looks === 0) return;
  const again = (): void => context.after(LOOK_EVERY_MS, () => promote(context, newcomer, looks - 1));
  const { id } = newcomer;
  const asked = context.anyOtherThan(newcomer);
  if (id === undefined || !asked.up) return again();
  const request = encodeMemberPromoteRequest(createMemberPromoteRequest({ ID: id }));
  const answered = (answer: unknown): void =>
    answer instanceof Uint8Array ? context.environment.onChanged('learnersPromoted') : again();
  asked.call('/etcdserverpb.Cluster/MemberPromote', request, 'default', answered, again);
}

/** A new member replaces the victim, alive or not, in a single change of the voters. */
export const oneStepReplace: Fault = (context) => {
  const { victim, environment, world } = context;
  const asked = context.anyOtherThan(victim);
  if (!asked.up || victim.lost || victim.id === undefined) return 'missed';
  const newcomer = environment.recruit();
  if (newcomer === undefined) return 'missed';
  for (const member of [victim, newcomer]) member.excuseRemoval();
  const change = { kind: 'replace', member: victim.nodeId, peerUrls: [`http://${newcomer.name}:2380`] };
  ask(asked, { id: `replace at ${world.now}`, change }, ignore);
  context.after(LOOK_EVERY_MS, () => {
    newcomer.start();
    whenItVotes(context, newcomer, LOOKS_MAX, () => environment.onChanged('membersReplaced'));
  });
  return undefined;
};

/**
 * One member is asked for a change and another to cancel it, after a random time. The change either takes effect or never
 * does.
 */
export const planCancelled: Fault = (context) => {
  const { victim: asked, prng, world } = context;
  if (!asked.up) return 'missed';
  const plan = `change at ${world.now}`;
  const switched = { kind: 'switch', protocol: PROTOCOLS[prng.below(PROTOCOLS.length)]! };
  // A voter that never comes holds its plan up until it is cancelled.
  const added = { kind: 'add', peerUrls: [`http://nobody-${Math.floor(world.now)}:2380`] };
  const change = prng.chance(0.5) ? switched : added;
  ask(asked, { id: plan, change }, ignore);
  context.after(prng.tail(change === added ? 1000 : 60), () => cancel(context, plan, REMOVALS_MAX));
  return undefined;
};

/** A retry keeps the request's id, so it counts as the same request. */
function cancel(context: FaultContext, plan: string, attempts: number): void {
  const { victim, environment } = context;
  if (attempts === 0) return;
  const again = (): void => context.after(LOOK_EVERY_MS, () => cancel(context, plan, attempts - 1));
  const asked = context.anyOtherThan(victim);
  if (!asked.up) return again();
  ask(asked, { id: `cancel of ${plan}`, change: { kind: 'cancel', plan } }, (outcome) => {
    if (outcome !== 'done') return again();
    environment.onCancelled(plan);
    environment.onChanged('plansCancelled');
  });
}

function ask(asked: SimulatedMember, request: object, answered: (outcome: 'done' | 'failed') => void): void {
  const answer = (response: unknown): void => answered(response instanceof Uint8Array ? 'done' : 'failed');
  const bytes = utf8Encode(JSON.stringify(request));
  asked.call('/reknit.v1.Configuration/Change', bytes, 'default', answer, () => answered('failed'));
}

const ignore = (): void => undefined;
