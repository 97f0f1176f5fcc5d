// The repair actions for a store member, apart from starting and stopping it. They use the store's own calls and never
// delete anything. Each action first checks the current state, so that a repeated order is carried out once.
//
// A rebuilt member is a new member. Its data directory is set aside and kept, the old member leaves the configuration,
// and the process that starts with the empty directory joins as a learner with a new identity.

import { type Millis, messageOf } from '@reknit/base';
import { means } from '@reknit/base/codes';
import type { Client, ClusterConfiguration, ConfiguredMember } from '@reknit/client';
import { EtcdError } from '@reknit/client';
import type { Action, ActOutcome, Foresight, Order } from '@reknit/model';
import type { Disk } from '@reknit/runtime';
import type { MemberAddress, WithClient } from './clients.js';
import { readMemberId, readRemoval } from './exit-files.js';
import { compactForSpace, disarmNoSpace, type SpaceRepair } from './free-space.js';
import type { GroupLocks } from './group-locks.js';
import { notedRequests, withNotedRequest } from './removal-requests.js';
import { asidePath, setAside, wasSetAside } from './set-aside-data.js';
import type { UnsafeRecovery } from './unsafe-recovery.js';

export interface ActingNode extends MemberAddress {
  readonly dataDir: string;
  readonly args: readonly string[];
}

export interface NodeActionsOptions {
  readonly disk: Disk;
  readonly wall: () => number;
  /** All members of the cluster that this agent knows. */
  readonly members: readonly MemberAddress[];
  readonly isGone: (process: Order['process']) => boolean;
  readonly withClient: WithClient;
  readonly keyspaces: () => readonly string[];
  readonly lacksDiskSpace: (member: string) => boolean;
  readonly locks: GroupLocks;
  readonly unsafeRecovery: UnsafeRecovery | undefined;
}

/** A leadership transfer takes a round trip or two. */
const CALL_TIMEOUT_MS: Millis = 5000;
/** A membership change is answered once it is in force in both keyspaces, one after the other. */
const CHANGE_TIMEOUT_MS: Millis = 30_000;

/** The store itself chooses the leaders of shards, and would undo a hand-over. */
const KEYSPACES = ['_system', 'default'] as const;
/** A single member has no peer that could take over the lead or supply data. */
const ACTIONS_ALONE: ReadonlySet<Action> = new Set<Action>(['compact', 'alarm', 'revoke-lock']);
const ACTIONS: ReadonlySet<Action> = new Set<Action>([...ACTIONS_ALONE, 'step-down', 'hand-over', 'rebuild', 'replace']);
const ACTIONS_WITH_UNSAFE_RECOVERY: ReadonlySet<Action> = new Set<Action>([...ACTIONS, 'unsafe-recover']);

const done = (detail: string): ActOutcome => ({ kind: 'done', detail });

export class NodeActions {
  readonly #options: NodeActionsOptions;

  constructor(options: NodeActionsOptions) {
    this.#options = options;
  }

  actions(): ReadonlySet<Action> {
    const { members, unsafeRecovery } = this.#options;
    if (members.length === 1) return ACTIONS_ALONE;
    return unsafeRecovery === undefined ? ACTIONS : ACTIONS_WITH_UNSAFE_RECOVERY;
  }

  async act(node: ActingNode, action: Action, order: Order): Promise<ActOutcome> {
    try {
      switch (action) {
        case 'step-down':
        case 'hand-over':
          return await this.#handOver(node);
        case 'compact':
          return done(await compactForSpace(this.#spaceRepair(), this.#options.lacksDiskSpace(node.name) ? 'disk' : 'quota'));
        case 'alarm':
          await disarmNoSpace(this.#spaceRepair());
          return done('writes are accepted again');
        // Without spares both actions mean the same: a new replica starts at the old address.
        case 'rebuild':
        case 'replace':
          return await this.#rebuild(node, order);
        case 'revoke-lock':
          return await this.#revokeLocks(order);
        case 'unsafe-recover':
          return await this.#unsafeRecover(node, order);
        default:
          return { kind: 'nowhere', detail: `a member of the store cannot ${action}` };
      }
    } catch (error) {
      const detail = messageOf(error);
      const code = error instanceof EtcdError ? error.detailCode : undefined;
      return { kind: means({ text: detail, code }, 'store.change-under-way') ? 'busy' : 'retry', detail };
    }
  }

  /** Returns the flags that make a rebuilt member join the running cluster. */
  joining(dataDir: string): readonly string[] {
    return wasSetAside(this.#options.disk, dataDir) ? ['--initial-cluster-state=existing'] : [];
  }

  async #handOver({ clientUrl }: ActingNode): Promise<ActOutcome> {
    const given: string[] = [];
    for (const keyspace of KEYSPACES)
      await this.#options.withClient(keyspace, async (client) => {
        const own = await client.maintenance.status(clientUrl, { timeoutMs: CALL_TIMEOUT_MS });
        const id = own.header?.memberId ?? 0n;
        if (own.leader !== id || id === 0n) return;
        const heir = await this.#transferTarget(client, clientUrl);
        if (heir === undefined) throw new Error(`no other member that could lead ${keyspace} answers`);
        await client.maintenance.moveLeader(heir.id, clientUrl, { timeoutMs: CALL_TIMEOUT_MS });
        given.push(`${keyspace} to ${heir.name}`);
      });
    return done(given.length === 0 ? 'it leads nothing' : `it transferred the leadership of ${given.join(', ')}`);
  }

  async foresee(node: ActingNode, action: Action): Promise<Foresight | undefined> {
    if (action === 'revoke-lock') return await this.#options.locks.foresee();
    return action === 'unsafe-recover' ? await this.#options.unsafeRecovery?.foresee(node) : undefined;
  }

  async #revokeLocks({ grounds = '' }: Order): Promise<ActOutcome> {
    const taken = await this.#options.locks.revoke(grounds);
    return done(taken.length === 0 ? 'no lock has a holder that is gone' : `taken: ${taken.join(', ')}`);
  }

  async #unsafeRecover(node: ActingNode, order: Order): Promise<ActOutcome> {
    const { unsafeRecovery, isGone } = this.#options;
    if (unsafeRecovery === undefined) return { kind: 'nowhere', detail: 'this driver does not support unsafe recovery' };
    return unsafeRecovery.carryOut(node, order, isGone(order.process));
  }

  /** Returns the member that has applied the most, among those that answer. */
  async #transferTarget(client: Client, from: string): Promise<{ readonly id: bigint; readonly name: string } | undefined> {
    const others = this.#options.members.filter(({ clientUrl }) => clientUrl !== from);
    const answers = await Promise.all(
      others.map(async ({ name, clientUrl }) => {
        const status = await client.maintenance.status(clientUrl, { timeoutMs: CALL_TIMEOUT_MS }).catch(() => undefined);
        const isLearner = status?.isLearner === true;
        return status === undefined || isLearner
          ? undefined
          : { name, id: status.header?.memberId ?? 0n, applied: status.raftAppliedIndex };
      }),
    );
    return answers.filter((answer) => answer !== undefined).sort((a, b) => b.applied - a.applied)[0];
  }

  #spaceRepair(): SpaceRepair {
    return { withClient: this.#options.withClient, keyspaces: this.#options.keyspaces() };
  }

  async #rebuild(node: ActingNode, order: Order): Promise<ActOutcome> {
    const { incident, step, attempt, expiresAt } = order;
    const peerUrl = flagOf(node, 'initial-advertise-peer-urls');
    if (peerUrl === undefined) return { kind: 'nowhere', detail: 'its peer URL is not among its flags' };
    const aside = asidePath(node.dataDir, order);
    const key = `${incident}/${step}/${attempt}`;
    const { disk, wall, withClient } = this.#options;
    if (!disk.exists(aside)) {
      if (wall() > expiresAt) return { kind: 'retry', detail: 'the order is too old: the situation may have changed' };
      const renew = order.isRequested === true ? 'always' : 'if-vouched';
      const outcome = await withClient('_system', (client) => replaceMember(client, disk, { node, peerUrl, key, renew }));
      if (outcome === 'unwanted')
        return {
          kind: 'nowhere',
          detail: `its successor was removed from the cluster; to add one, run  reknit repair ${node.name}`,
        };
      setAside(disk, node.dataDir, aside);
    }
    return done(`its data was moved to ${aside}; it rejoins and fetches the data from its peers`);
  }
}

interface Announcement {
  readonly node: ActingNode;
  readonly peerUrl: string;
  /** The idempotency key of the order. A change that is repeated with the same key is applied once. */
  readonly key: string;
  readonly renew: 'if-vouched' | 'always';
}

/**
 * Asks for the change by which a self-healing member is replaced too. The successor needs an announcement of its own if the member was
 * removed before. Each change is applied once, even if it is repeated.
 */
async function replaceMember(
  client: Client,
  disk: Disk,
  { node, peerUrl, key, renew }: Announcement,
): Promise<'announced' | 'unwanted'> {
  const { name, dataDir } = node;
  const isIt = (member: ConfiguredMember): boolean => member.peerUrls.includes(peerUrl);
  const now = (await client.configuration.show({ timeoutMs: CALL_TIMEOUT_MS })).members;
  const before = now.find((member) => isIt(member) && member.started);
  // The engine completes an earlier rebuild only while its successor is announced, which an operator may have removed meanwhile.
  const isUnfinished = readRemoval(disk, dataDir) !== undefined && notedRequests(disk, dataDir).length > 0;
  if (isUnfinished && renew === 'if-vouched' && !now.some(isIt)) return 'unwanted';
  const remove = (member: string): Promise<ClusterConfiguration> => {
    const id = `${key}/out`;
    const send = () => client.configuration.change({ kind: 'remove', member, renew }, { id, timeoutMs: CHANGE_TIMEOUT_MS });
    // An empty or foreign directory is left as it is.
    return readMemberId(disk, dataDir) === BigInt(`0x${member}`) ? withNotedRequest(disk, { dataDir, id }, send) : send();
  };
  // Use the answer to the change, because the member that is asked next may not have heard of it yet.
  const { members } = before === undefined ? { members: now } : await remove(before.id);
  if (members.some((member) => isIt(member) && member.started)) throw new Error(`${name} has not left the configuration yet`);
  if (!members.some(isIt))
    await client.configuration.change({ kind: 'add', peerUrls: [peerUrl] }, { id: `${key}/in`, timeoutMs: CHANGE_TIMEOUT_MS });
  return 'announced';
}

export function flagOf({ args }: ActingNode, flag: string): string | undefined {
  const at = args.indexOf(`--${flag}`);
  const joined = args.find((arg) => arg.startsWith(`--${flag}=`));
  return joined?.slice(flag.length + 3) ?? (at < 0 ? undefined : args[at + 1]);
}
