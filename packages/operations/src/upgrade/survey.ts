// Looks at a cluster between two steps of an upgrade: which versions run on which host, and whether one host may be stopped.
// It uses only calls that the first release answers too, so that every version gets the right refusal.
import { FIRST_RELEASED_LEVEL, utf8Decode } from '@reknit/base';
import type { Client } from '@reknit/client';
import { isLoopback } from '@reknit/config';
import { createEtcdStoreClient } from '@reknit/members';
import { agentKey, FLEET_KEY } from '@reknit/model';
import { compareReplicas } from '@reknit/repair';
import { createNodeClock } from '@reknit/runtime/node';
import { connectionOptions, getFrom } from '../cluster/deployment/connections.js';
import type { FoundCluster } from '../cluster/deployment/find-cluster.js';
import { readLayout } from '../cluster/layout/layout.js';
import { compareAllShards } from '../cluster/store/shards.js';
import { reasonOf } from '../common/operation-error.js';
import type { Host, HostMember, ProgramVersion } from './order.js';

export interface UpgradeAccess {
  readonly cluster: FoundCluster;
  readonly client: Client;
  /** A client of the keyspace `_system`. */
  readonly system: Client;
}

export interface Survey {
  readonly hosts: readonly Host[];
  /** The level of formats that the cluster uses. */
  readonly level: number;
  /** The members will raise the level without `upgrade finish`, by the rule in packages/store/store/src/configuration/upgrade.ts. */
  readonly finishesByItself: boolean;
}

interface Agent {
  readonly host: string | undefined;
  readonly isOfFleet: boolean;
  readonly level: number;
  readonly subjects: readonly unknown[];
}

type SeenMember = HostMember & { readonly level: number };
type Listed = Awaited<ReturnType<Client['cluster']['memberList']>>['members'][number];

export const CALL_TIMEOUT_MS = 5000;

/** A member, or the store as a whole, gives no answer. */
export class NotServing extends Error {}

/** Rejects, with the reason, unless every member serves linearizable reads and no change of members is under way. */
export async function survey(access: UpgradeAccess): Promise<Survey> {
  const options = { timeoutMs: CALL_TIMEOUT_MS };
  const [{ members }, { plan }, { kvs }, fleet] = await Promise.all([
    access.client.cluster.memberList(options),
    access.client.configuration.show(options),
    access.system.kv.range({ key: agentKey(''), prefix: true }, options),
    access.system.kv.range({ key: FLEET_KEY }, options),
  ]).catch((cause: unknown) => {
    throw new NotServing(reasonOf(cause), { cause });
  });
  if (plan !== undefined) throw new Error(`a change is under way: ${plan.what}`);
  const seen = await Promise.all(
    members.map((member) =>
      inspect(access, member).catch((cause: unknown) => {
        throw new NotServing(`member ${member.name || member.ID.toString(16)} does not serve (${reasonOf(cause)})`, { cause });
      }),
    ),
  );
  const agents = kvs.map(({ value }) => agentOf(utf8Decode(value)));
  const isFleet = fleet.count > 0 || agents.some(({ isOfFleet }) => isOfFleet);
  return {
    hosts: groupByHost(access.cluster, seen, agents),
    level: Math.max(...seen.map(({ level }) => level)),
    finishesByItself:
      !isFleet && members.flatMap(({ peerURLs }) => peerURLs).every((url) => isLoopback(url.replace(/^https?:\/\//, ''))),
  };
}

async function inspect({ cluster, client, system }: UpgradeAccess, listed: Listed): Promise<SeenMember> {
  const [endpoint] = listed.clientURLs;
  if (endpoint === undefined) throw new Error('it has never been started');
  const options = { endpoint, timeoutMs: CALL_TIMEOUT_MS };
  const leads: string[] = [];
  for (const [keyspace, { kv, maintenance }] of Object.entries({ default: client, _system: system })) {
    // A member answers a linearizable read only when it has caught up with the leader. A learner answers none.
    if (!listed.isLearner) await kv.range({ key: 'reknit/upgrade', countOnly: true }, options);
    if ((await maintenance.status(endpoint, options)).leader === listed.ID) leads.push(keyspace);
  }
  const answer = await getFrom(cluster, `${endpoint}/version`, CALL_TIMEOUT_MS);
  const { reknit }: { readonly reknit?: ProgramVersion & { readonly level: number } } =
    answer.kind === 'answered' ? JSON.parse(answer.body) : {};
  if (reknit === undefined) throw new Error('it names no version of Reknit');
  const { level, knows, release } = reknit;
  return { name: listed.name, id: listed.ID, endpoint, votes: !listed.isLearner, version: { knows, release }, leads, level };
}

function agentOf(text: string): Agent {
  const { host, observer, level, subjects }: Readonly<Record<string, unknown>> = Object(JSON.parse(text));
  return {
    // An agent of the first release has its host only in its name.
    host: typeof host === 'string' ? host : /^agent of (\S+)$/.exec(String(observer))?.[1],
    isOfFleet: typeof host === 'string',
    level: typeof level === 'number' ? level : FIRST_RELEASED_LEVEL,
    subjects: Array.isArray(subjects) ? subjects : [],
  };
}

const bare = (address: string): string => address.replace(/^\[|\]$/g, '');

/** Members at one address share a host. Its name comes from the layout, or from the agent that supervises exactly these members. */
function groupByHost({ dataDir }: FoundCluster, members: readonly HostMember[], agents: readonly Agent[]): readonly Host[] {
  const homes = (dataDir === undefined ? undefined : readLayout(dataDir))?.nodes.flatMap(({ home }) => home ?? []) ?? [];
  const addressOf = ({ endpoint }: HostMember): string => bare(new URL(endpoint).hostname);
  const withMembers = [...new Set(members.map(addressOf))].map((address) => {
    const here = members.filter((member) => addressOf(member) === address);
    const isHere = ({ subjects }: Agent): boolean =>
      members.every((each) => subjects.includes(each.name) === here.includes(each));
    const name = homes.find((home) => bare(home.address) === address)?.host ?? agents.find(isHere)?.host ?? address;
    const own = agents.filter((agent) => (agent.host === undefined ? isHere(agent) : agent.host === name));
    return { name, address, members: here, agentLevels: own.map(({ level }) => level) };
  });
  const others = new Set(agents.flatMap(({ host }) => (withMembers.some(({ name }) => name === host) ? [] : (host ?? []))));
  const levelsOn = (name: string): readonly number[] => agents.filter(({ host }) => host === name).map(({ level }) => level);
  return [...withMembers, ...[...others].map((name) => ({ name, address: name, members: [], agentLevels: levelsOn(name) }))];
}

/** Rejects, with the reason, unless all voters have the same hash at one revision in both keyspaces, and every shard has all its replicas with the same hash. */
export async function requireEqualData({ cluster }: UpgradeAccess, { hosts }: Survey): Promise<void> {
  const endpoints = hosts.flatMap(({ members }) => members.filter(({ votes }) => votes).map(({ endpoint }) => endpoint));
  const store = createEtcdStoreClient(endpoints, connectionOptions(cluster));
  try {
    const comparisons = await compareReplicas({ store, clock: createNodeClock(), endpoints, timeoutMs: CALL_TIMEOUT_MS });
    // A shard that lacks its majority although all voters answer is lost, and its recovery may need this very upgrade.
    const shards = await compareAllShards({ ...cluster, endpoints }, CALL_TIMEOUT_MS, 'left out');
    const wrong = [...comparisons, ...shards].find(({ verdict }) => verdict !== 'equal');
    if (wrong === undefined) return;
    const what = wrong.verdict === 'different' ? 'differ' : 'cannot all be compared';
    throw new Error(`the members ${what} in keyspace ${wrong.keyspace}, as  reknit check  shows`);
  } finally {
    store.close();
  }
}
